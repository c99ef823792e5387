package dev.ashlar.monitor.metrics;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.SiteJob;
import java.util.List;

/** The role, the last round and the progress of the replication jobs for a site. */
final class SiteJobMetrics {
  private SiteJobMetrics() {}

  static void collect(Samples out, AshlarFileSystem fs) throws AshlarException {
    List<SiteJob> jobs = fs.snapshots().siteJobs();
    List<ReplicaState> sides = jobs.isEmpty() ? List.of() : fs.snapshots().replicas(0, "");
    for (SiteJob job : jobs) {
      Samples each = out.with("name", job.name());
      each.with("role", job.role().label())
          .gauge("site_job_role", "This site's role in the job.", 1);
      if (job.takenMs() > 0) {
        each.gauge(
            "site_job_round_timestamp_seconds",
            "The moment of the last complete round.",
            job.takenMs() / 1e3);
      }
      each.gauge("site_job_members", "Directories and volumes in that round.", job.size());
      each.gauge(
          "site_job_members_ahead",
          "Those that the next round has already sent.",
          job.ahead(sides));
    }
  }
}
