package dev.ashlar.volume.internal.keeper;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.Deadline;
import dev.ashlar.volume.engine.FreeSpace;
import dev.ashlar.volume.internal.files.BaseNotice;
import dev.ashlar.volume.internal.files.StoreName;
import dev.ashlar.volume.internal.store.Store;
import dev.ashlar.volume.internal.store.SweepPolicy;
import dev.ashlar.volume.log.Blocks;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The work on one store, which serves a volume with its snapshots and clones. Each round derives
 * what to do from the files, so nothing is lost with this object. For one thread.
 */
final class Family {

  /** The errors for which a log is to blame, so that the others need not wait for it. */
  private static final Set<ErrorCode> BAD_LOG =
      Set.of(
          ErrorCode.CORRUPT,
          ErrorCode.DATA_LOST,
          ErrorCode.INVALID,
          ErrorCode.TOO_LARGE,
          ErrorCode.UNSUPPORTED_VERSION,
          ErrorCode.VERSION_GONE);

  private static final Duration TURN = Duration.ofSeconds(1);

  private final long id;
  private final Inventory inventory;
  private final StoreKeeper.Cluster cluster;
  private final Sweeper sweeper;
  private final PendingDeletions deletions;
  private final LossRepair losses;
  private final StoreHandle handle;
  private final Tidier tidier;
  private final Map<Inventory.Log, Head> heads = new LinkedHashMap<>();
  private @Nullable LogImport running;

  Family(long id, Inventory inventory, StoreKeeper.Cluster cluster, PendingDeletions deletions) {
    this.deletions = deletions;
    this.id = id;
    this.inventory = inventory;
    this.cluster = cluster;
    sweeper = new Sweeper(inventory.directory().world()::nanoTime, deletions);
    losses = new LossRepair(id, inventory, sweeper);
    handle = new StoreHandle(id, inventory, sweeper);
    tidier = new Tidier(id, inventory, handle, sweeper);
  }

  /** What the writers of the volumes are told now. */
  BaseNotice.Pressure currentPressure() throws AshlarException {
    return heads.isEmpty() || inventory.links(id).isEmpty() ? BaseNotice.Pressure.NONE : pressure();
  }

  long storedBytes() {
    return handle.root().storedBytes();
  }

  boolean isSweeping() {
    return sweeper.isRunning();
  }

  /** The data of the base of a volume, as of the last round. */
  long mappedBytes(Inventory.Log volume) {
    return handle.root().state(volume.base().epoch()).mappedBlocks() * BLOCK_BYTES;
  }

  /**
   * Works for a few seconds at most, and returns whether there is more to do soon.
   *
   * @param maySweep whether the process has the memory to keep one more store open
   */
  boolean round(boolean maySweep) throws AshlarException {
    Needs needs = survey();
    SweepPolicy.Conditions conditions = conditions();
    Tidier.Result tidied = running == null ? tidier.run(announcedEpochs()) : Tidier.Result.DONE;
    if (tidied == Tidier.Result.LINKS_REMOVED) {
      return true;
    }
    boolean postponed = tidied == Tidier.Result.POSTPONED;
    if (inventory.logs().stream().noneMatch(needs::covers)) {
      return postponed;
    }
    if (running == null && losses.run(needs, cluster.lostChunks())) {
      return true;
    }
    World world = inventory.directory().world();
    long beganNs = world.nanoTime();
    boolean more = absorb(conditions, new Deadline(world, TURN));
    // Absorbing makes the garbage, so it must not take the time that removes it.
    Deadline deadline = new Deadline(world, TURN.plusNanos(2 * (world.nanoTime() - beganNs)));
    if (running == null && (sweeper.isRunning() || (maySweep && sweeper.mayHaveWork(conditions)))) {
      handle
          .open()
          .store
          .setCurrent(
              heads.keySet().stream().map(log -> log.base().epoch()).collect(Collectors.toSet()));
      more |= sweep(conditions, deadline);
    }
    setPressure(pressure());
    more |= heads.values().stream().anyMatch(Head::isAwaited);
    if (running == null && !sweeper.isRunning()) {
      handle.close();
      new StorePolicies(inventory, id).follow();
    }
    return more || postponed;
  }

  /** Returns whether the sweep has more to do. */
  private boolean sweep(SweepPolicy.Conditions conditions, Deadline deadline)
      throws AshlarException {
    try {
      boolean proceed;
      do {
        proceed = losses.sweep(() -> sweeper.step(handle.open(), conditions));
      } while (proceed && !deadline.expired());
      return proceed || sweeper.isRunning();
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.DATA_LOST) {
        setPressure(BaseNotice.Pressure.NONE); // writers must not wait for a sweep that cannot end
      }
      throw e;
    }
  }

  private void setPressure(BaseNotice.Pressure pressure) throws AshlarException {
    for (Head head : heads.values()) {
      Calls.unlessMissing(head.log.file.inode(), () -> head.setPressure(pressure));
    }
  }

  /** Reads the root and the bases, and lets the volumes catch up with their notices. */
  private Needs survey() throws AshlarException {
    handle.refresh(running != null);
    Needs needs = handle.needs();
    Set<Inventory.Log> present = new HashSet<>();
    for (String volume : needs.members()) {
      inventory.readBases(inventory.logsOf(volume));
      Inventory.Log log = inventory.head(volume);
      if (log != null && needs.covers(log) && inventory.storesOf(volume).contains(id)) {
        present.add(log);
        Calls.unlessMissing(log.file.inode(), () -> follow(log));
      }
    }
    heads.keySet().retainAll(present);
    return needs;
  }

  private void follow(Inventory.Log log) throws AshlarException {
    Head head = heads.get(log);
    if (head == null) {
      head = new Head(inventory, log);
      heads.put(log, head);
    }
    if (inventory.logsOf(log.volume).stream().anyMatch(Inventory.Log::isUnabsorbedSnapshot)) {
      head.prepare(id);
    }
    try {
      head.follow(cluster, handle.root());
    } catch (AshlarException e) {
      if (!BAD_LOG.contains(e.code())) {
        throw e;
      }
      if (e.code() != ErrorCode.DATA_LOST) { // health reports that, with its remedy
        inventory.fail(log, e);
      }
    }
  }

  private Policy policy() {
    return Policy.parse(inventory.links(id).getFirst().file().policy());
  }

  private SweepPolicy.Conditions conditions() throws AshlarException {
    Policy policy = policy();
    FreeSpace space = cluster.space(policy);
    return new SweepPolicy.Conditions(
        (double) (space.freeBytes() + deletions.bytes()) / Math.max(1, space.capacityBytes()),
        space.freeWithReserveBytes(),
        Blocks.segmentFill(Store.SEGMENT_BLOCKS, cluster.reserveBytes(policy)),
        cluster.isDegraded(),
        heads.values().stream().allMatch(Head::isIdle));
  }

  private Set<Long> announcedEpochs() {
    return heads.values().stream().map(Head::announcedEpoch).collect(Collectors.toSet());
  }

  /** Absorbs the waiting snapshots, shortest first, and then the volumes that are due. */
  private boolean absorb(SweepPolicy.Conditions conditions, Deadline deadline)
      throws AshlarException {
    Deque<Inventory.Log> waiting = new ArrayDeque<>();
    if (running == null) {
      waiting.addAll(dueLogs(conditions));
    }
    boolean worked = running != null || !waiting.isEmpty();
    while (running != null || !waiting.isEmpty()) {
      LogImport current =
          running != null
              ? running
              : new LogImport(inventory, handle.open(), waiting.removeFirst());
      running = current;
      step(current);
      if (deadline.expired()) {
        break;
      }
    }
    return worked;
  }

  private List<Inventory.Log> dueLogs(SweepPolicy.Conditions conditions) {
    Needs needs = handle.needs();
    Set<String> compared =
        needs.neededLogs().values().stream().map(StoreName::volume).collect(Collectors.toSet());
    List<Inventory.Log> due = new ArrayList<>();
    for (String volume : needs.members()) {
      Inventory.Log own = inventory.head(volume);
      if (own == null || !inventory.storesOf(volume).contains(id)) {
        continue;
      }
      Head head = heads.get(own);
      boolean prepared = head != null && head.isPrepared(id);
      List<Inventory.Log> snapshots =
          inventory.logsOf(volume).stream()
              .filter(log ->
                  log.isUnabsorbedSnapshot() && needs.covers(log) && !inventory.isFailing(log))
              .filter(log -> prepared || log.base().hasData() || own.base().hasData())
              .sorted(Comparator.comparingLong(log -> log.file.size()))
              .toList();
      due.addAll(snapshots);
      if (head != null
          && prepared
          && !head.isBehind()
          && !inventory.isFailing(own)
          && (!snapshots.isEmpty()
              || compared.contains(volume)
              || head.hasBacklog(handle.root().storedBytes(), conditions.freeShare()))) {
        due.add(own);
      }
    }
    return due;
  }

  private void step(LogImport current) throws AshlarException {
    Inventory.Log log = current.source;
    Optional<BaseNotice> result;
    try {
      result = current.step();
    } catch (AshlarException | RuntimeException e) {
      if (!(e instanceof AshlarException known) || BAD_LOG.contains(known.code())) {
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
    Head head = heads.get(log);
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

  private BaseNotice.Pressure pressure() throws AshlarException {
    FreeSpace space = cluster.space(policy());
    boolean shortOfSpace = space.freeBytes() < SweepPolicy.AMPLE_FREE_SHARE * space.capacityBytes();
    if (sweeper.isOverloaded()) {
      return BaseNotice.Pressure.OVERLOADED;
    }
    boolean reclaims =
        sweeper.isFreeingSpace()
            || running != null
            || heads.values().stream().anyMatch(Head::isBehind);
    return (reclaims || deletions.bytes() > 0) && shortOfSpace
        ? BaseNotice.Pressure.RECLAIMING
        : BaseNotice.Pressure.NONE;
  }

  /** Whether a failure may only mean that a command, a writer or a deletion was not in step. */
  static boolean isRace(AshlarException e) {
    return switch (e.code()) {
      case NOT_FOUND, EXISTS, CONFLICT, LEASE_LOST, NO_SPACE -> true;
      default -> false;
    };
  }

  /** Drops what has not been committed. */
  void abort() {
    if (running != null) {
      running.close();
      running = null;
    }
    handle.forget();
  }
}
