package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.StoreName;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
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
  private String lastVolume = "";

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

  /** The files that the store's root does not list yet. */
  Set<StoreName> waitingFiles() {
    return frozen.values().stream().map(FrozenLog::name).collect(Collectors.toSet());
  }

  /** Drops the copies of the volumes that have left the store. */
  void followVolumes() {
    for (Inventory.Log log : List.copyOf(frozen.keySet())) {
      if (!heads.containsKey(log)) {
        Objects.requireNonNull(frozen.remove(log)).discard();
      }
    }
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
    lastVolume = log.volume;
    Attr head = Objects.requireNonNull(inventory.head(log.volume)).file;
    return new LogImport(inventory.directory(), open, log, head, frozen.remove(log));
  }

  /** Freezes the volumes that are due, and returns the logs that can be absorbed now. */
  private List<Inventory.Log> plan(double freeShare) throws AshlarException {
    StoreReferences needs = handle.needs();
    Set<String> compared =
        needs.neededLogs().values().stream().map(StoreName::volume).collect(Collectors.toSet());
    List<String> volumes = new ArrayList<>(needs.members());
    Collections.rotate(volumes, -1 - volumes.indexOf(lastVolume));
    List<Inventory.Log> due = new ArrayList<>();
    for (String volume : volumes) {
      Inventory.Log own = inventory.head(volume);
      if (own == null || !inventory.storesOf(volume).contains(id)) {
        continue;
      }
      WritableLog head = heads.get(own);
      boolean prepared = head != null && head.isPrepared(id);
      List<Inventory.Log> snapshots = waitingSnapshots(needs, own, prepared);
      FrozenLog copy = frozen.get(own);
      if (copy != null) {
        snapshots.stream().filter(log -> log.file.size() <= copy.bytes()).forEach(due::add);
        due.add(own);
        continue;
      }
      due.addAll(snapshots);
      if (head != null
          && prepared
          && !head.isBehind()
          && !inventory.isFailing(own)
          && ((!snapshots.isEmpty() && head.hasGrown())
              || compared.contains(volume)
              || head.hasBacklog(handle.root().storedBytes() / heads.size(), freeShare))) {
        freeze(own);
      }
    }
    return due;
  }

  /** The snapshots of a volume that are to be absorbed, shortest first. */
  private List<Inventory.Log> waitingSnapshots(
      StoreReferences needs, Inventory.Log own, boolean prepared) {
    return inventory.logsOf(own.volume).stream()
        .filter(log -> log.isUnabsorbedSnapshot() && needs.covers(log) && !inventory.isFailing(log))
        .filter(log -> prepared || log.base().hasData() || own.base().hasData())
        .sorted(Comparator.comparingLong(log -> log.file.size()))
        .toList();
  }

  private void freeze(Inventory.Log own) throws AshlarException {
    var _ = handle.open(); // the lease keeps a second job away
    try {
      frozen.put(own, FrozenLog.of(inventory.directory(), id, own));
    } catch (AshlarException e) {
      if (Failures.isRace(e)) {
        throw e;
      }
      inventory.fail(own, e); // its journal may be on disks that are away
    }
  }

  private void step(LogImport current) throws AshlarException {
    Inventory.Log log = current.source;
    Optional<BaseNotice> result;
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
    if (head != null) {
      head.noteAbsorbed(result.get());
    } else if (log.role == Inventory.Role.SNAPSHOT) {
      try {
        Calls.unlessMissing(log.file.inode(), () -> current.replaceSnapshot(result.get()));
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.CONFLICT && e.code() != ErrorCode.INVALID) {
          throw e;
        }
        inventory.fail(log, e); // it has a hard link or a writer
      }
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
    frozen.values().forEach(FrozenLog::discard);
    frozen.clear();
  }
}
