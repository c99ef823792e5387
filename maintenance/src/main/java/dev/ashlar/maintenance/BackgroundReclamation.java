package dev.ashlar.maintenance;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.internal.storage.WriteTuning;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorRequest.VolumeBacklog;
import dev.ashlar.protocol.message.WorkShare;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Maintains stores and detached volumes, and passes the sizes of all volumes and the work that is
 * left on to the leader's health check.
 */
public final class BackgroundReclamation implements Job {
  private final ClusterAdmin admin;
  private final Supplier<WorkShare> shares;
  private final VolumeReclaimer reclaimer;
  private Duration pause = Duration.ofSeconds(2);
  private volatile List<VolumeBacklog> backlogs = List.of();

  public BackgroundReclamation(AshlarFileSystem files, Supplier<WorkShare> shares) {
    this.shares = shares;
    admin = files.admin();
    reclaimer = new VolumeReclaimer(files, RealWorld.INSTANCE);
  }

  @Override
  public void run() throws AshlarException {
    WorkShare share = shares.get();
    pause = reclaimer.roundOf(share);
    backlogs = reclaimer.backlogs();
    var _ = admin.monitor(reclaimer.report(share), MasterReply.Done.class);
  }

  @Override
  public List<JobStatus.Count> progress() {
    return List.of(
        new JobStatus.Count("bytes_defragmented", WriteTuning.DEFRAGMENTATION.bytes()),
        new JobStatus.Count(
            "snapshots_left",
            backlogs.stream().mapToLong(VolumeBacklog::unabsorbedSnapshots).sum()),
        new JobStatus.Count(
            "volumes_slowed", backlogs.stream().filter(backlog -> backlog.slowedMs() > 0).count()));
  }

  @Override
  public Duration pause() {
    return pause;
  }

  @Override
  public Map<String, Exception> failures() {
    return reclaimer.failures();
  }
}
