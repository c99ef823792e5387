package dev.ashlar.master.leader.blocks;

import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.BlockQueries;
import dev.ashlar.master.query.BlockQueries.Deletion;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.DeletionKey;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterReply.Task;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Gatherers;

/**
 * Deletes the blocks of chunks in the deletion queue. It pages through the queue, sends delete
 * tasks to the live chunk servers, and removes a row once all of them have confirmed. Unavailable
 * servers are cleaned up later through their block reports.
 *
 * <p>A new leader deletes nothing until readers have had time to renew their pins. Each deletion
 * also waits for the archive of the metadata. Only the duty thread may call {@link #run}.
 */
public final class BlockDeleter {
  private static final int PAGE = 1000;
  private static final int BLOCKS_PER_TASK = 500;

  /** The time for a chunk server to free the space of deleted blocks, and to report it. */
  private static final long REPORT_DELAY_NS = 3_000_000_000L;

  private static final DeletionKey START = new DeletionKey(0, 0, 0);

  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final TaskDispatcher dispatcher;
  private final Supplier<CompletableFuture<Boolean>> archived;
  private final LongSupplier clock;
  private final long fromNs;
  private volatile long reportedByNs;
  private DeletionKey cursor = START;
  private final Map<DeletionKey, Integer> pending = new HashMap<>();
  private final Set<DeletionKey> failedDeletions = new HashSet<>();

  /**
   * @param archived completes with whether the archive has the present metadata
   * @param waitNs how long a new leader deletes nothing
   */
  public BlockDeleter(
      Metadata metadata,
      LivenessTracker liveness,
      TaskDispatcher dispatcher,
      Supplier<CompletableFuture<Boolean>> archived,
      long waitNs,
      LongSupplier clock) {
    this.metadata = metadata;
    this.liveness = liveness;
    this.dispatcher = dispatcher;
    this.archived = archived;
    this.clock = clock;
    fromNs = clock.getAsLong() + waitNs;
    reportedByNs = clock.getAsLong();
  }

  /** Whether deletions are due, or so recent that the disks may not have reported their space. */
  public boolean isFreeingSpace() {
    return !metadata.read(t -> new BlockQueries(t).deletions(START, 1)).isEmpty()
        || clock.getAsLong() - reportedByNs < 0;
  }

  /** Processes one page of the deletion queue. */
  public void run(Topology topology) {
    if (clock.getAsLong() - fromNs < 0) {
      return;
    }
    List<Deletion> page = metadata.read(t -> new BlockQueries(t).deletions(cursor, PAGE));
    cursor = page.size() < PAGE ? START : page.getLast().key();
    Map<Long, List<Part>> perDisk = new HashMap<>();
    List<DeletionKey> withoutLiveDisks = new ArrayList<>();
    for (Deletion d : page) {
      if (!isInProgress(d.key())) {
        plan(d.key(), topology, perDisk, withoutLiveDisks);
      }
    }
    if (!withoutLiveDisks.isEmpty()) {
      var _ = metadata.propose(new LogCommand.DeletionsDone(withoutLiveDisks));
    }
    if (!perDisk.isEmpty()) {
      var _ =
          archived
              .get()
              .thenAccept(safe ->
                  perDisk.forEach(safe ? this::send : (_, parts) -> taskCompleted(parts, false)));
    }
  }

  private record Part(DeletionKey key, BlockKey block) {}

  private synchronized boolean isInProgress(DeletionKey key) {
    return pending.containsKey(key);
  }

  private void plan(
      DeletionKey key,
      Topology topology,
      Map<Long, List<Part>> perDisk,
      List<DeletionKey> withoutLiveDisks) {
    GroupRow group = topology.groups().get(key.group());
    if (group == null) {
      return; // the group is newer than this topology; retry in the next pass
    }
    ClusterView view = liveness;
    int parts = 0;
    for (int i = 0; i < group.members().length; i++) {
      for (long disk : new long[] {group.members()[i], group.replacements()[i]}) {
        if (disk != 0 && view.disk(disk).health().inService()) {
          perDisk
              .computeIfAbsent(disk, d -> new ArrayList<>())
              .add(new Part(key, new BlockKey(key.chunk(), key.version(), i)));
          parts++;
        }
      }
    }
    if (parts == 0) {
      withoutLiveDisks.add(key);
      return;
    }
    synchronized (this) {
      pending.put(key, parts);
    }
  }

  private void send(long disk, List<Part> parts) {
    for (List<Part> batch :
        parts.stream().gather(Gatherers.windowFixed(BLOCKS_PER_TASK)).toList()) {
      List<BlockKey> blocks = batch.stream().map(Part::block).toList();
      String server = liveness.liveServer(disk);
      if (server == null
          || !dispatcher.offer(
              server,
              0,
              id -> new Task.Delete(id, disk, blocks),
              (failure, bytes) -> taskCompleted(batch, failure.isEmpty()))) {
        taskCompleted(batch, false);
      }
    }
  }

  /**
   * Records the result of one delete task. After its last block, a deletion is removed from the
   * queue if every disk succeeded, and is otherwise retried.
   */
  private void taskCompleted(List<Part> parts, boolean done) {
    List<DeletionKey> finished = new ArrayList<>();
    synchronized (this) {
      for (Part p : parts) {
        if (!done) {
          failedDeletions.add(p.key);
        }
        if (pending.merge(p.key, -1, Integer::sum) <= 0) {
          if (failedDeletions.remove(p.key)) {
            pending.remove(p.key);
          } else {
            finished.add(p.key);
          }
        }
      }
    }
    if (!finished.isEmpty()) {
      reportedByNs = clock.getAsLong() + REPORT_DELAY_NS;
      var _ =
          metadata
              .propose(new LogCommand.DeletionsDone(finished))
              .whenComplete((reply, failure) -> forget(finished));
    }
  }

  private synchronized void forget(List<DeletionKey> keys) {
    keys.forEach(pending::remove);
  }
}
