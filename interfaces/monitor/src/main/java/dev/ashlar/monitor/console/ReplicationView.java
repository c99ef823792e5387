package dev.ashlar.monitor.console;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.job.JobNotes;
import dev.ashlar.replication.job.JobSettings;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * One item in the JSON of {@code /api/replication}: a job that has its source or its copy in this
 * cluster.
 *
 * @param volume empty for a directory
 * @param incoming whether this cluster has the copy
 * @param ageMs that of the newest snapshot which the copy has
 * @param role of this side; empty if it has none
 * @param job the name of the job for a site that it belongs to, or empty
 */
record ReplicationView(
    String path,
    String volume,
    boolean incoming,
    String peer,
    long ageMs,
    int keep,
    String retain,
    long lockMs,
    String role,
    String job,
    boolean receiving) {
  /** The oldest copy comes first. */
  static Page<ReplicationView> read(AshlarFileSystem fs, long nowMs, long offset)
      throws AshlarException {
    List<TreeReply.Protection> protections = fs.snapshots().protections();
    Map<Long, String> paths = new HashMap<>();
    if (!protections.isEmpty()) {
      fs.snapshots().list(0).forEach(snapshot -> paths.put(snapshot.directory(), snapshot.path()));
    }
    List<ReplicationView> jobs = new ArrayList<>();
    List<SiteJob> sites = fs.snapshots().siteJobs();
    List<ReplicaState> sides = fs.snapshots().replicas(0, "");
    for (TreeReply.Protection base : protections) {
      String volume = base.name().substring(0, Math.max(0, base.name().indexOf('@')));
      String path = volume.isEmpty() ? paths.getOrDefault(base.directory(), "") : "";
      for (TreeReply.Hold hold : base.holds()) {
        boolean incoming = hold.holder().equals(CopyHolds.COPY);
        if (incoming || hold.holder().startsWith(CopyHolds.SOURCE)) {
          JobNotes.read(hold)
              .ifPresent(note ->
                  jobs.add(of(path, volume, incoming, note, nowMs).with(sides, sites, nowMs)));
        }
      }
    }
    jobs.sort(Comparator.comparingLong(ReplicationView::ageMs).reversed());
    return Page.of(jobs, offset);
  }

  private static ReplicationView of(
      String path, String volume, boolean incoming, JobNote note, long nowMs) {
    JobSettings settings = JobSettings.of(note.job());
    return new ReplicationView(
        path,
        volume,
        incoming,
        note.peer(),
        Math.max(0, nowMs - note.takenMs()),
        settings.keep(),
        settings.retain().isEmpty() ? "" : settings.retain().toString(),
        settings.lock().toMillis(),
        "",
        "",
        false);
  }

  /** Adds what the masters record. */
  private ReplicationView with(List<ReplicaState> sides, List<SiteJob> sites, long nowMs) {
    ReplicaState side =
        sides.stream()
            .filter(each -> each.name().equals(path + volume) && each.peer().equals(peer))
            .findFirst()
            .orElse(null);
    if (side == null) {
      return this;
    }
    Optional<SiteJob> site = sites.stream().filter(each -> each.covers(side)).findFirst();
    return new ReplicationView(
        path,
        volume,
        incoming,
        peer,
        site.map(each -> Math.max(0, nowMs - each.takenMs(side))).orElse(ageMs),
        keep,
        retain,
        lockMs,
        side.role().label(),
        site.map(SiteJob::name).orElse(""),
        side.receiving());
  }
}
