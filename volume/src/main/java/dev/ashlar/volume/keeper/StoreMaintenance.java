package dev.ashlar.volume.keeper;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeUse;
import dev.ashlar.volume.catalog.StorePolicies;
import dev.ashlar.volume.engine.FreeSpace;
import dev.ashlar.volume.engine.Headroom;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.store.Store;
import dev.ashlar.volume.store.SweepPolicy;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Maintains one store, which holds the blocks of a volume, its snapshots and its clones. Their
 * recent writes are in <i>logs</i>, one file for each. In each round it <i>absorbs</i> new logs,
 * which adds their content to the store. It also reclaims space, and removes unneeded files. It
 * derives this work from the rows, so a restart loses nothing. For one thread.
 */
final class StoreMaintenance {

  private static final Duration TURN = Duration.ofSeconds(1);
  private static final long MAX_SWEEP_CREDIT_NS = Duration.ofSeconds(4).toNanos();

  private final long id;
  private final Inventory inventory;
  private final StoreKeeper.Cluster cluster;
  private final Sweeper sweeper;
  private final PendingDeletions deletions;
  private final Headroom headroom;
  private final LossRepair losses;
  private final StoreHandle handle;
  private final GarbageCollector collector;
  private final Map<Inventory.Log, WritableLog> heads = new LinkedHashMap<>();
  private final Absorber absorber;

  /** The time that absorbing has taken since the last turn of the sweep. */
  private long absorbedNs;

  private long capacityBytes = 1;

  StoreMaintenance(
      long id, Inventory inventory, StoreKeeper.Cluster cluster, PendingDeletions deletions) {
    this.deletions = deletions;
    headroom = new Headroom(inventory.catalog.world::nanoTime);
    this.id = id;
    this.inventory = inventory;
    this.cluster = cluster;
    sweeper = new Sweeper(inventory.catalog.world::nanoTime, deletions);
    handle = new StoreHandle(id, inventory, sweeper);
    losses = new LossRepair(inventory.catalog, handle, sweeper);
    collector = new GarbageCollector(handle, sweeper);
    absorber = new Absorber(id, inventory, handle, sweeper, heads);
  }

  /** What the writers of the volumes are told now. */
  VolumeUse.Pressure currentPressure() throws AshlarException {
    return heads.isEmpty() ? VolumeUse.Pressure.NONE : pressure();
  }

  long storedBytes() {
    return handle.root().storedBytes();
  }

  double garbageShare() {
    return (double) sweeper.garbageBytes() / capacityBytes;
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
   * @param alone whether no other store of the process is being swept, whose copies would need the
   *     same room
   * @param processes how many run this job
   */
  boolean round(boolean maySweep, boolean alone, int processes) throws AshlarException {
    survey();
    absorber.followVolumes();
    SweepPolicy.Conditions conditions = conditions(processes);
    if (!absorber.isRunning()) {
      if (handle.listed().grantees().stream().anyMatch(grantee -> !grantee.complete())) {
        handle.close(); // a guest is waiting, so a sweep gives up what it has not committed
        handle.open().grantAll();
      }
      losses.run(cluster.lostChunks(), absorber.waitingFiles());
      collector.run(absorber.waitingFiles());
    }

    World world = inventory.catalog.world;
    long beganNs = world.nanoTime();
    boolean more = absorber.run(conditions.freeShare(), new Deadline(world, TURN));
    absorbedNs += world.nanoTime() - beganNs;
    if (!absorber.isRunning()) {
      // Absorbing makes the garbage, so it must not take the time that removes it.
      Duration turn = TURN.plusNanos(Math.min(2 * absorbedNs, MAX_SWEEP_CREDIT_NS));
      absorbedNs = 0;
      if (sweeper.isRunning()
          || (maySweep
              && (alone || conditions.freeShare() >= 2 * SweepPolicy.AMPLE_FREE_SHARE)
              && sweeper.mayHaveWork(conditions))) {
        more |= sweep(conditions, new Deadline(world, turn));
      }
    }
    setPressure(pressure());
    more |= heads.values().stream().anyMatch(WritableLog::isAwaited);
    if (!absorber.isRunning() && !sweeper.isRunning()) {
      handle.close();
      VolumeReply.Store store = handle.listed();
      new StorePolicies(inventory.catalog)
          .follow(
              store, inventory.members(store.row().id()).stream().map(log -> log.volume).toList());
    }
    return more;
  }

  /** Returns whether the sweep has more to do. */
  private boolean sweep(SweepPolicy.Conditions conditions, Deadline deadline)
      throws AshlarException {
    Set<Epoch> current =
        heads.keySet().stream().map(log -> log.base().epoch()).collect(Collectors.toSet());
    handle.open().store.setCurrent(current);
    try {
      boolean proceed;
      do {
        proceed = losses.sweep(() -> sweeper.step(handle.open(), conditions));
      } while (proceed && !deadline.expired());
      return proceed || sweeper.isRunning();
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.DATA_LOST) {
        setPressure(VolumeUse.Pressure.NONE); // writers must not wait for a sweep that cannot end
      }
      throw e;
    }
  }

  private void setPressure(VolumeUse.Pressure pressure) throws AshlarException {
    for (WritableLog head : heads.values()) {
      head.setPressure(pressure);
    }
  }

  /** Reads the root, and lets the volumes catch up with the bases that were announced. */
  private void survey() throws AshlarException {
    handle.refresh();
    List<Inventory.Log> present =
        inventory.logsOf(id).stream()
            .filter(log -> !log.isSnapshot && log.volume.row().state() == VolumeRow.State.LIVE)
            .toList();
    heads.keySet().retainAll(Set.copyOf(present));
    for (Inventory.Log log : present) {
      WritableLog head = heads.computeIfAbsent(log, _ -> new WritableLog(inventory.catalog, log));
      var _ =
          inventory
              .catalog
              .fs
              .guard()
              .attempt(() -> Calls.unlessMissing(log.file.inode(), () -> follow(head)));
    }
  }

  private void follow(WritableLog head) throws AshlarException {
    try {
      head.follow(cluster);
    } catch (AshlarException e) {
      if (!Failures.isBadLog(e) || e.isMissing(head.log.file.inode())) {
        throw e;
      }
      if (e.code() != ErrorCode.DATA_LOST) { // health reports that, with its remedy
        inventory.fail(head.log, e);
      }
    }
  }

  private Policy policy() {
    return Policy.parse(handle.listed().files().getFirst().file().policy());
  }

  private SweepPolicy.Conditions conditions(int processes) throws AshlarException {
    Policy policy = policy();
    FreeSpace space = cluster.space(policy);
    int segmentFill = Blocks.segmentFill(Store.SEGMENT_BLOCKS, cluster.reserveBytes(policy));
    long segmentBytes = (long) segmentFill * BLOCK_BYTES;
    long kept = headroom.update(space);
    capacityBytes = Math.max(1, space.capacityBytes());
    // Copies may take half of the headroom, and one segment whenever no earlier ones are about to
    // be freed.
    long room =
        kept == 0
            ? Long.MAX_VALUE
            : Math.max(
                (space.freeBytes() - kept / 2 - deletions.newBytes()) / processes,
                deletions.bytes() < segmentBytes / 2 ? segmentBytes : 0);
    return new SweepPolicy.Conditions(
        (double) (space.freeBytes() + deletions.bytes()) / capacityBytes,
        Math.min(space.freeWithReserveBytes() / 2, room),
        segmentFill,
        cluster.isDegraded(),
        heads.values().stream().allMatch(WritableLog::isIdle));
  }

  private VolumeUse.Pressure pressure() throws AshlarException {
    FreeSpace space = cluster.space(policy());
    boolean shortOfSpace = space.freeBytes() < SweepPolicy.AMPLE_FREE_SHARE * space.capacityBytes();
    if (sweeper.isOverloaded()) {
      return VolumeUse.Pressure.OVERLOADED;
    }
    boolean reclaims =
        sweeper.isFreeingSpace()
            || absorber.isRunning()
            || absorber.hasWaitingVolumes()
            || heads.values().stream().anyMatch(WritableLog::isBehind);
    return (reclaims || deletions.bytes() > 0) && shortOfSpace
        ? VolumeUse.Pressure.RECLAIMING
        : VolumeUse.Pressure.NONE;
  }

  /** Drops what has not been committed. */
  void abort() {
    absorber.abort();
    handle.forget();
  }
}
