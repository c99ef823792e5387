package dev.ashlar.chunkserver.tasks;

import dev.ashlar.chunkserver.heartbeat.HeartbeatOutbox;
import dev.ashlar.chunkserver.rebuild.BoundedWait;
import dev.ashlar.chunkserver.scheduling.PerDiskExecutor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.TaskResult;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the master's tasks and puts their results in the outbox. A task that is ordered repeatedly
 * runs once. Rebuilds run concurrently in a fixed number of slots; deletions and verifications run
 * serially per disk. Two rebuilds of the same block on the same disk, ordered by an old and a new
 * leader, are merged. Thread-safe.
 */
public final class TaskRunner {
  private static final Logger LOG = LoggerFactory.getLogger(TaskRunner.class);

  /** Rebuilds that may wait per slot, so that a slot need not idle until the next heartbeat. */
  private static final int AHEAD_PER_SLOT = 3;

  /** One disk may take so many slots, so that some blocks are read while others share a sync. */
  private static final int MIN_SLOTS_PER_DISK = 4;

  /** Rebuilds of small blocks that run per slot, so that they share the syncs of a hard disk. */
  private static final int SMALL_PER_SLOT = 4;

  /** Bounds their memory if there are many slots. */
  private static final int MAX_SMALL = 16;

  private static final long SMALL_BLOCK_BYTES = (2 << 20) + (64 << 10);

  /** The number of recent rebuilds that are remembered for {@link #beginDeletion}. */
  private static final int RECENT = 4_096;

  /** The polling interval for a free slot. */
  private static final long SLOT_POLL_NS = 20_000_000;

  /** The capacity of each disk's queue of deletions, verifications and reports. */
  private static final int MAINTENANCE_QUEUE = 1_024;

  private final int slots;
  private final TaskExecutor work;
  private final HeartbeatOutbox outbox;
  private final Lane large;
  private final Lane small;
  private final PerDiskExecutor maintenance;
  private final World world;
  private final Set<Long> knownTasks = new HashSet<>();
  private final SequencedMap<Target, Long> recent = new LinkedHashMap<>();
  private final Map<Target, List<Long>> targets = new HashMap<>();

  /** Blocks that are being deleted. A rebuild must not count them as present. */
  private final Set<Target> deleting = new HashSet<>();

  private long rebuildSequence;

  /** The lane of the latest rebuild, which the next ones will probably take too. */
  private Lane current;

  private volatile boolean stopping;

  /** Executes tasks. Each method blocks until its task is done and returns the bytes processed. */
  interface TaskExecutor {
    long rebuild(Task.Rebuild task) throws AshlarException;

    long delete(Task.Delete task) throws AshlarException;

    long verify(Task.Verify task) throws AshlarException;

    default long blockBytes(Task.Rebuild task) {
      return BlockLayout.BLOCK_BYTES;
    }

    /** Whether a disk is hung, so that its tasks may never finish. */
    default boolean isHung(long disk) {
      return false;
    }
  }

  private record Target(BlockKey block, long disk) {}

  /**
   * The rebuilds of large or of small blocks.
   *
   * @param running the target disk of each running rebuild
   */
  private record Lane(int limit, PerDiskExecutor threads, List<Long> running) {}

  /**
   * @param slots the number of concurrent rebuilds, not counting those on hung disks
   * @param disks the number of disks of this server
   */
  public TaskRunner(
      String server, int slots, int disks, TaskExecutor work, HeartbeatOutbox outbox, World world) {
    this.slots = slots;
    this.work = work;
    this.outbox = outbox;
    this.world = world;
    large = lane(server + "-rebuild", slots, disks);
    small =
        lane(
            server + "-rebuild-small",
            Math.min(slots * SMALL_PER_SLOT, Math.max(slots, MAX_SMALL)),
            disks);
    current = large;
    maintenance = new PerDiskExecutor(world, server + "-chores", 1, MAINTENANCE_QUEUE);
  }

  private Lane lane(String name, int limit, int disks) {
    int queue = slots * (SMALL_PER_SLOT + AHEAD_PER_SLOT) + 64;
    int threads = Math.ceilDiv(limit, Math.min(disks, Math.ceilDiv(slots, MIN_SLOTS_PER_DISK)));
    return new Lane(limit, new PerDiskExecutor(world, name, threads, queue), new ArrayList<>());
  }

  /** The number of additional rebuilds that this server would accept now. */
  public synchronized int freeSlots() {
    return Math.max(0, current.limit + slots * AHEAD_PER_SLOT - openRebuilds());
  }

  private int openRebuilds() {
    return (int) targets.keySet().stream().filter(t -> !work.isHung(t.disk())).count();
  }

  /**
   * The ids of the tasks that are queued, running, or finished but unacknowledged. A task that
   * finishes concurrently is never missed.
   */
  public long[] openTasks() {
    Set<Long> open;
    synchronized (this) {
      open = new TreeSet<>(knownTasks);
    }
    open.addAll(outbox.ended()); // read second: a result enters the outbox first
    return open.stream().mapToLong(Long::longValue).toArray();
  }

  /** Queues a task, unless it is already known or its result is unacknowledged. Does not block. */
  public void accept(Task task) {
    synchronized (this) {
      if (outbox.holds(task.id()) || !knownTasks.add(task.id())) {
        return;
      }
    }
    switch (task) {
      case Task.Rebuild r -> rebuild(r);
      case Task.Delete d -> submitMaintenance(d.disk(), d.id(), () -> work.delete(d));
      case Task.Verify v -> submitMaintenance(v.disk(), v.id(), () -> work.verify(v));
    }
  }

  private void rebuild(Task.Rebuild task) {
    Target target = new Target(task.block(), task.disk());
    Lane lane = work.blockBytes(task) <= SMALL_BLOCK_BYTES ? small : large;
    synchronized (this) {
      current = lane;
      recent.putLast(target, ++rebuildSequence);
      if (recent.size() > RECENT) {
        recent.pollFirstEntry();
      }
      List<Long> running = targets.get(target);
      if (running != null) {
        running.add(task.id());
        return;
      }
      targets.put(target, new ArrayList<>(List.of(task.id())));
    }
    Runnable job =
        () ->
            finish(
                target,
                isBeingDeleted(target) ? Outcome.BEING_DELETED : attempt(() -> inSlot(lane, task)));
    if (!lane.threads.offer(task.disk(), job)) {
      finish(target, Outcome.BUSY);
    }
  }

  private long inSlot(Lane lane, Task.Rebuild task) throws AshlarException {
    try {
      while (!tryTakeSlot(lane, task.disk())) {
        if (stopping) {
          throw BoundedWait.stopping();
        }
        world.sleep(SLOT_POLL_NS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw BoundedWait.stopping();
    }
    try {
      return work.rebuild(task);
    } finally {
      synchronized (this) {
        lane.running.remove((Long) task.disk());
      }
    }
  }

  /** Takes a slot for a rebuild onto this disk, if one is free. */
  private synchronized boolean tryTakeSlot(Lane lane, long disk) {
    boolean free = lane.running.stream().filter(d -> !work.isHung(d)).count() < lane.limit;
    if (free) {
      lane.running.add(disk);
    }
    return free;
  }

  /**
   * While enough rebuilds are queued, successes wait for the next heartbeat, because a heartbeat
   * per block would cost both sides more than a small block does.
   */
  private synchronized void finish(Target target, Outcome ended) {
    List<Long> ids = Objects.requireNonNull(targets.remove(target));
    int left = openRebuilds();
    reportResult(ids, ended, !ended.outcome().isEmpty() || left == current.limit || left == 0);
  }

  private synchronized boolean isBeingDeleted(Target target) {
    return deleting.contains(target);
  }

  /** The sequence number of the latest rebuild order, for {@link #beginDeletion}. */
  synchronized long currentSequence() {
    return rebuildSequence;
  }

  /**
   * Returns the blocks that are safe to delete: those with no queued or running rebuild, and none
   * ordered after the given sequence number. Rebuilds of them fail until {@link #endDeletion}.
   */
  synchronized List<BlockKey> beginDeletion(long disk, List<BlockKey> blocks, long sinceSequence) {
    List<BlockKey> free = new ArrayList<>();
    for (BlockKey block : blocks) {
      Target target = new Target(block, disk);
      if (!touchedSince(sinceSequence, target)) {
        deleting.add(target);
        free.add(block);
      }
    }
    return free;
  }

  /** Allows rebuilds of these blocks again, after their deletion has succeeded or failed. */
  synchronized void endDeletion(long disk, List<BlockKey> blocks) {
    blocks.forEach(b -> deleting.remove(new Target(b, disk)));
  }

  /** Also true if the sequence number is older than the remembered rebuilds. */
  private boolean touchedSince(long sinceSequence, Target target) {
    return targets.containsKey(target)
        || recent.getOrDefault(target, -1L) > sinceSequence
        || rebuildSequence - sinceSequence > RECENT;
  }

  /**
   * Queues a job that is not a master's task on a disk's maintenance thread. Returns false if the
   * queue is full.
   *
   * @param disk the disk that the job uses, or {@link PerDiskExecutor#NO_DISK}
   */
  public boolean submitMaintenance(long disk, Runnable job) {
    return maintenance.offer(disk, job);
  }

  private record Outcome(String outcome, long bytes) {
    static final Outcome BUSY = new Outcome("The chunk server has too many tasks", 0);
    static final Outcome BEING_DELETED =
        new Outcome("RETRY: An old copy of the block is being deleted", 0);
  }

  private void submitMaintenance(long disk, long id, Calls.Call<Long, AshlarException> job) {
    if (!maintenance.offer(disk, () -> reportResult(List.of(id), attempt(job), true))) {
      reportResult(List.of(id), Outcome.BUSY, true);
    }
  }

  /**
   * Turns every failure into a result, even lack of memory, so that the block and the slot are
   * released.
   */
  private static Outcome attempt(Calls.Call<Long, AshlarException> job) {
    try {
      return new Outcome("", job.run());
    } catch (AshlarException e) {
      LOG.info("A task failed: {}", e.getMessage());
      return new Outcome(e.code() + ": " + e.getMessage(), 0);
    } catch (RuntimeException | VirtualMachineError | LinkageError e) {
      LOG.error("A task failed unexpectedly", e);
      return new Outcome("INTERNAL: " + e, 0);
    }
  }

  private synchronized void reportResult(List<Long> ids, Outcome ended, boolean atOnce) {
    for (long id : ids) {
      outbox.ended(new TaskResult(id, ended.outcome(), ended.bytes()), atOnce);
      knownTasks.remove(id);
    }
  }

  /**
   * Discards queued tasks and waits a limited time for running ones. Returns whether all have
   * ended.
   */
  public boolean stop() {
    stopping = true;
    boolean rebuildsEnded = large.threads.stop();
    rebuildsEnded &= small.threads.stop();
    return maintenance.stop() && rebuildsEnded;
  }
}
