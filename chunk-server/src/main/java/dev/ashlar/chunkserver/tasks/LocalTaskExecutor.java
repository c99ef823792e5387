package dev.ashlar.chunkserver.tasks;

import dev.ashlar.chunkserver.config.ChunkServerConfig.RebuildLimits;
import dev.ashlar.chunkserver.disks.DiskSet;
import dev.ashlar.chunkserver.heartbeat.HeartbeatOutbox;
import dev.ashlar.chunkserver.rebuild.BatchSize;
import dev.ashlar.chunkserver.rebuild.BlockSalvage;
import dev.ashlar.chunkserver.rebuild.BoundedWait;
import dev.ashlar.chunkserver.rebuild.ErasureCodes;
import dev.ashlar.chunkserver.rebuild.Peers;
import dev.ashlar.chunkserver.rebuild.Rebuild;
import dev.ashlar.chunkserver.rebuild.RebuildPlan;
import dev.ashlar.chunkserver.scheduling.BackgroundWindow;
import dev.ashlar.chunkserver.scheduling.Throttle;
import dev.ashlar.chunkserver.scrub.ParityRepair;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.LossReply;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Executes the master's rebuild, delete and verify tasks on this server's disks. Thread-safe; the
 * task methods block.
 */
public final class LocalTaskExecutor implements TaskRunner.TaskExecutor {
  /**
   * Writes wait behind each operation, and their clients give up on a disk that makes them wait
   * long.
   */
  private static final int DELETIONS_PER_OPERATION = 32;

  private final DiskSet disks;
  private final Peers peers;
  private final RebuildLimits limits;
  private final BatchSize batchSize;
  private final Throttle throttle;
  private final BackgroundWindow window;
  private final Supplier<String> ownAddress;
  private final HeartbeatOutbox outbox;
  private final Consumer<BadBlock> hints;

  private final ParityRepair parity;
  private final World world;
  private final World.Signal stop;
  private final Set<BlockKey> active = ConcurrentHashMap.newKeySet();
  private volatile boolean stopping;

  /**
   * @param hints receives the sources that failed in a rebuild; must not block. The bytes may have
   *     been damaged in transit, so the leader has the source's own server verify them
   */
  public LocalTaskExecutor(
      DiskSet disks,
      Peers peers,
      RebuildLimits limits,
      Throttle throttle,
      BackgroundWindow window,
      Supplier<String> ownAddress,
      HeartbeatOutbox outbox,
      Consumer<BadBlock> hints,
      ParityRepair parity,
      World world) {
    this.world = world;
    stop = world.signal();
    this.disks = disks;
    this.peers = peers;
    this.limits = limits;
    batchSize = new BatchSize(limits.slowSource());
    this.throttle = throttle;
    this.window = window;
    this.ownAddress = ownAddress;
    this.outbox = outbox;
    this.hints = hints;

    this.parity = parity;
  }

  @Override
  public long rebuild(Task.Rebuild task) throws AshlarException {
    if (task.salvage()) {
      var _ = salvage(task.group(), task.block(), BlockSalvage.Offer.NONE);
      return 0;
    }
    return alone(task.block(), () -> rebuildWhole(task));
  }

  /**
   * Stores all that is left of a block, and has the leader record that. The leader supplies the
   * committed roots, so an offer brings nothing but its bytes.
   *
   * @return the number of slices that remain lost
   */
  public int salvage(long group, BlockKey block, BlockSalvage.Offer offer) throws AshlarException {
    return alone(
        block,
        () -> {
          ParityRepair.Leader leader = parity.leader();
          var order =
              leader.call(new LossRequest.PlanSalvage(group, block), LossReply.SalvagePlan.class);
          RebuildPlan plan = RebuildPlan.of(order.task());
          long disk = order.task().disk();
          LossRequest.SalvageResult result =
              new BlockSalvage(plan, disks.serving(disk), ErasureCodes.of(plan.policy()), server())
                  .run(order.copies(), offer);
          var _ = leader.call(new LossRequest.Salvaged(group, block, disk, result, order.gains()));
          return result.lostSlices();
        });
  }

  /** Keeps a salvage from replacing a better copy that was stored meanwhile. */
  private <T> T alone(BlockKey block, Calls.Call<T, AshlarException> work) throws AshlarException {
    if (!active.add(block)) {
      throw new AshlarException(ErrorCode.RETRY, block + " is being rebuilt already");
    }
    try {
      return work.run();
    } finally {
      active.remove(block);
    }
  }

  private long rebuildWhole(Task.Rebuild task) throws AshlarException {
    RebuildPlan plan = RebuildPlan.of(task).nearestFirst(ownAddress.get());
    try {
      return run(plan);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.CORRUPT) {
        throw e;
      }
      return rebuildDespiteWrongParity(plan, e);
    }
  }

  /**
   * Retries with other sources after verified ones decoded to a wrong block, which means that some
   * parity was written wrongly. A result that matches the committed root proves its sources right.
   */
  private long rebuildDespiteWrongParity(RebuildPlan plan, AshlarException failure)
      throws AshlarException {
    try {
      for (RebuildPlan other : plan.alternatives()) {
        Long bytes = Calls.orNull(() -> run(other), ErrorCode.CORRUPT);
        if (bytes != null) {
          return bytes;
        }
      }
      throw failure;
    } finally {
      parity.afterRebuild(plan);
    }
  }

  private long run(RebuildPlan plan) throws AshlarException {
    BlockStore disk = disks.serving(plan.task().disk());
    return new Rebuild(plan, disk, ErasureCodes.of(plan.policy()), server()).run();
  }

  private Rebuild.Server server() {
    return new Rebuild.Server(
        ownAddress.get(), peers, limits.rangeBytes(), batchSize, hints, this::pause, world);
  }

  private void damaged(BadBlock block) {
    outbox.bad(block);
    disks.damaged(block);
  }

  /** Aborts running rebuilds at their next range. */
  public void stop() {
    stopping = true;
    stop.raise();
  }

  private void pause(long bytes) throws AshlarException {
    try {
      var _ = stop.await(Math.max(throttle.take(bytes), window.delayNs(0)));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (stopping || Thread.currentThread().isInterrupted()) {
      stop.raise(); // wake the next waiting rebuild
      throw BoundedWait.stopping();
    }
  }

  @Override
  public long delete(Task.Delete task) throws AshlarException {
    BlockStore disk = disks.serving(task.disk());
    List<BlockKey> blocks = task.blocks();
    for (int from = 0; from < blocks.size(); from += DELETIONS_PER_OPERATION) {
      BlockReporter.await(
          world,
          disk.delete(
              blocks.subList(from, Math.min(blocks.size(), from + DELETIONS_PER_OPERATION))));
    }
    return 0;
  }

  @Override
  public long blockBytes(Task.Rebuild task) {
    try {
      return RebuildPlan.of(task).length();
    } catch (AshlarException e) {
      return 0; // the rebuild reports it
    }
  }

  @Override
  public boolean isHung(long disk) {
    return disks.all().stream().anyMatch(d -> d.id() == disk && d.hang().isHung());
  }

  /**
   * Reports every block that is damaged, missing or unsealed, and then fails. Bad-block reports
   * travel separately, so only the task's result can tell the master that all blocks are intact.
   */
  @Override
  public long verify(Task.Verify task) throws AshlarException {
    BlockStore disk = disks.serving(task.disk());
    // Wait for deletions that timed out on a hung disk but are still queued, so that no block
    // disappears after it was reported intact.
    BlockReporter.await(world, disk.delete(List.of()));
    long bytes = 0;
    int bad = 0;
    for (BlockKey block : task.blocks()) {
      if (stopping) {
        throw BoundedWait.stopping();
      }
      BlockInfo info = Calls.orNull(() -> disk.stat(block), ErrorCode.VERSION_GONE);
      if (info == null) {
        outbox.bad(new BadBlock(block, task.disk(), "is not on this disk"));
        bad++;
      } else if (!info.sealed()) {
        outbox.bad(new BadBlock(block, task.disk(), "was never sealed"));
        bad++;
      } else if (disk.unreadable().isConfirmed(block)) {
        bad++; // it was reported, and the scrub repeats that
      } else {
        List<BadBlock> damaged = disk.verify(List.of(block));
        damaged.forEach(this::damaged);
        bad += damaged.size();
        bytes += info.length();
      }
    }
    if (bad > 0) {
      throw new AshlarException(
          ErrorCode.CORRUPT,
          bad + " of " + task.blocks().size() + " blocks are damaged or not on this disk");
    }
    return bytes;
  }
}
