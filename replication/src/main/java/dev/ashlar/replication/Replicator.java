package dev.ashlar.replication;

import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.protocol.World;
import dev.ashlar.replication.job.JobEnd;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.job.ReplicationJob;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Replicates a directory or volume by sending snapshots to a copy. It keeps no state of its own:
 * the snapshots on both sides tell where to continue, so any interruption is harmless.
 *
 * @param target distinguishes the snapshots for this copy from those for others
 * @param keep how many of its snapshots the copy keeps
 * @param progress receives each record
 */
public record Replicator(
    World world, Replica from, Replica to, String target, int keep, Consumer<Change> progress) {
  private ReplicationJob job() {
    return new ReplicationJob(
        world,
        new ReplicationJob.Side(from, "", ""),
        new ReplicationJob.Side(to, target, target),
        progress,
        _ -> {});
  }

  /** The newest snapshot of the source that the copy has. */
  public Optional<Point> newestCommon() throws IOException {
    return job().newestCommon();
  }

  /**
   * Finishes an interrupted transfer, takes a snapshot and transfers that. Returns the snapshot.
   *
   * @param force whether to undo changes of the copy
   * @param current whether to wait for the queued operations of mounts with write-back
   */
  public Point round(boolean force, boolean current) throws IOException {
    return job()
        .round(new JobSettings.Options(Math.max(1, keep), null, null, null), force, current);
  }

  /**
   * Releases the holds of this job, and removes its snapshots from the source. The copy keeps its
   * own.
   */
  public void end() throws IOException {
    ReplicationJob job = job();
    JobEnd.end(job.from(), job.to(), null, _ -> {});
  }
}
