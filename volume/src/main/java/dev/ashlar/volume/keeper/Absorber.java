package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the next log of a volume or a snapshot for their store to <i>absorb</i>, which adds the
 * log's content to the store as a new state. The log then builds on that state, its <i>base</i>.
 * Logs are chosen in the order in which their states arose, because a state that was absorbed after
 * a later one would share nothing with it. For one thread.
 *
 * <p>A volume that is due is frozen at once, and absorbed in a later round, whose listing has all
 * earlier snapshots. Later snapshots wait for it, so that no rate of snapshots can keep the volume
 * from getting its new base.
 */
final class Absorber {

  private final long id;
  private final Inventory inventory;
  private final StoreHandle handle;
  private final Sweeper sweeper;
  private final Map<Inventory.Log, WritableLog> heads;

  /** The frozen copies of the volumes that wait for their turn. */
  private final Map<Inventory.Log, FrozenLog> frozen = new HashMap<>();

  private @Nullable LogImport running;

  /** The volume of the last log. The volumes take turns. */
  private long lastVolume;

  /**
   * @param heads the volumes of the store, which the caller keeps up to date
   */
  Absorber(
      long id,
      Inventory inventory,
      StoreHandle handle,
      Sweeper sweeper,
      Map<Inventory.Log, WritableLog> heads) {
    this.id = id;
    this.inventory = inventory;
    this.handle = handle;
    this.sweeper = sweeper;
    this.heads = heads;
  }

  /** Whether a log is half absorbed, so that nothing else may change the store. */
  boolean isRunning() {
    return running != null;
  }

  boolean hasWaitingVolumes() {
    return !frozen.isEmpty();
  }

  /** The tokens of the frozen logs that the store's root does not list yet. */
  Set<Long> waitingFiles() {
    return frozen.values().stream().map(FrozenLog::token).collect(Collectors.toSet());
  }

  /** Gives up the copies of the volumes that have left the store, which makes them garbage. */
  void followVolumes() {
    frozen.keySet().retainAll(heads.keySet());
  }

  /**
   * Works until the deadline, and returns whether it has found work. A call that continues a log
   * ends with it, which gives the sweep its turn.
   */
  boolean run(double freeShare, Deadline deadline) throws AshlarException {
    Deque<Inventory.Log> waiting = new ArrayDeque<>(running == null ? plan(freeShare) : List.of());
    boolean worked = running != null || !waiting.isEmpty() || hasWaitingVolumes();
    while (running != null || !waiting.isEmpty()) {
      LogImport current = running != null ? running : begin(waiting.removeFirst());
      running = current;
      step(current);
      if (deadline.expired()) {
        break;
      }
    }
    return worked;
  }

  private LogImport begin(Inventory.Log log) throws AshlarException {
    OpenStore open = handle.open();
    lastVolume = log.volumeId();
    return new LogImport(inventory.catalog, open, log, frozen.remove(log));
  }

  /** Freezes the volumes that are due, and returns the logs that can be absorbed now. */
  private List<Inventory.Log> plan(double freeShare) throws AshlarException {
    Set<Long> compared =
        handle.needs().neededLogs().values().stream()
            .map(StoreFileRow::volume)
            .collect(Collectors.toSet());
    Map<Long, List<Inventory.Log>> byVolume =
        inventory.logsOf(id).stream()
            .collect(
                Collectors.groupingBy(Inventory.Log::volumeId, TreeMap::new, Collectors.toList()));
    List<Long> volumes = new ArrayList<>(byVolume.keySet());
    Collections.rotate(volumes, -1 - volumes.indexOf(lastVolume));

    List<Inventory.Log> due = new ArrayList<>();
    for (long volume : volumes) {
      Inventory.Log own = Objects.requireNonNull(inventory.head(volume));
      List<Inventory.Log> snapshots = new ArrayList<>();
      for (Inventory.Log log : Objects.requireNonNull(byVolume.get(volume))) {
        if (log.isSnapshot && !inventory.isFailing(log) && !settle(log)) {
          snapshots.add(log);
        }
      }
      FrozenLog copy = frozen.get(own);
      if (copy != null) {
        snapshots.stream()
            .filter(log -> log.file.inode() < copy.inode().number())
            .forEach(due::add);
        due.add(own);
        continue;
      }
      due.addAll(snapshots);
      WritableLog head = heads.get(own);
      if (head != null
          && head.isReady()
          && !inventory.isFailing(own)
          && head.hasGrown()
          && (!snapshots.isEmpty()
              || compared.contains(volume)
              || head.hasBacklog(handle.root().storedBytes() / heads.size(), freeShare))) {
        freeze(own);
      }
    }
    return due;
  }

  /**
   * Empties the file of a snapshot that adds nothing to a state of the store. Returns false if it
   * has to be absorbed.
   */
  private boolean settle(Inventory.Log snapshot) throws AshlarException {
    LogState content = snapshot.content;
    long inode = snapshot.file.inode();
    if (snapshot.file.size() == 0) {
      var _ = tell(new StoreCommand.ConfirmBase(inode, content.newest()));
    } else if (snapshot.file.size() == content.absorbedBytes() && !content.baseUnknown()) {
      LogState.Base base =
          new LogState.Base(id, content.newest().epoch(), content.newest().floor());
      var _ =
          tell(
              new StoreCommand.AnnounceBase(
                  handle.open().files.authority(),
                  inode,
                  content.base(),
                  base,
                  content.volumeBytes(),
                  content.absorbedBytes()));
    } else {
      return false;
    }
    return true;
  }

  /** Returns false if the log has been removed or replaced. */
  private boolean tell(StoreCommand command) throws AshlarException {
    return inventory.catalog.fs.guard().attempt(() -> inventory.catalog.run(command));
  }

  private void freeze(Inventory.Log own) throws AshlarException {
    OpenStore open = handle.open();
    try {
      frozen.put(own, open.freeze(own.file.inode()));
    } catch (AshlarException e) {
      if (Failures.isRace(e)) {
        throw e;
      }
      inventory.fail(own, e); // its journal may be on disks that are away
    }
  }

  private void step(LogImport current) throws AshlarException {
    Inventory.Log log = current.source;
    Optional<StoreCommand.AnnounceBase> result;
    try {
      result = current.step();
    } catch (AshlarException | RuntimeException e) {
      if (!current.hasBegun()
          && e instanceof AshlarException gone
          && gone.isMissing(log.file.inode())) {
        running = null; // the snapshot was removed while it waited
        current.close();
        return;
      }
      if (!(e instanceof AshlarException known) || Failures.isBadLog(known)) {
        inventory.fail(log, e);
        if (current.hasBegun()) {
          throw new AshlarException(ErrorCode.CONFLICT, log.name + " cannot be absorbed", e);
        }
        running = null;
        current.close();
        return;
      }
      throw e;
    }
    if (result.isEmpty()) {
      return;
    }
    log.failure = null;
    WritableLog head = heads.get(log);
    if (tell(result.get()) && head != null) {
      head.noteAnnounced();
    }
    running = null;
    current.close();
    sweeper.noteChange();
  }

  /** Drops what has not been committed. */
  void abort() {
    if (running != null) {
      running.close();
      running = null;
    }

    frozen.clear();
  }
}
