package dev.ashlar.master.leader;

import dev.ashlar.master.health.JobBoard;
import dev.ashlar.master.placement.SpacePressure;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.raft.Replicator.Member;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.state.content.Parts;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.JobStatus;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The periodic work of a leader. Only the duty thread may run it. */
record LeaderDuties(Leader leader, Leader.Parts parts) {
  private static final Logger LOG = LoggerFactory.getLogger(LeaderDuties.class);

  /** Runs each periodic duty once. */
  void run() {
    Topology topology = parts.metadata().reload();
    leader.liveness().topology(topology);
    List<String> masters = masters();
    leader.masterAddresses(masters);
    parts.tokenIssuer().update(topology, parts.metadata().world().nanoTime());
    compensateForPause();
    JobBoard jobs = leader.jobs();
    jobs.runDuty("clock", leader.clock()::run);
    jobs.runDuty(
        "master-clocks",
        Job.measured(
            () -> parts.askClocks().accept(masters),
            () ->
                List.of(new JobStatus.Count("clocks_known", leader.clock().offsets().getCount()))));
    jobs.runDuty(
        "event-log",
        () -> {
          leader.ledger().review(topology);
          leader.healthMonitor().run(topology);
        });
    jobs.runDuty("traffic", leader.history()::run);
    jobs.runDuty("task-expiry", parts.dispatcher()::expire);
    jobs.runDuty(
        "silent-servers",
        () -> parts.dispatcher().failUnlessLive(leader.liveness().freeSlots().keySet()));
    jobs.runDuty("history", leader.rollback()::run);
    jobs.runDuty(
        "backup",
        Job.measured(
            () -> leader.archive().run(() -> isShortOfSpace(topology)),
            leader.archive()::progress));

    if (leader.rollback().held()) {
      jobs.runDuty("redundancy-survey", () -> leader.healing().survey(topology));
      return; // the remaining duties move or delete data
    }
    jobs.runDuty("extents", parts.contentMaintenance()::run);
    jobs.runDuty("large-commands", parts.metadata().continuations()::run);
    jobs.runDuty(
        "leases",
        () -> leader.leases().run(() -> isShortOfSpace(topology), leader.clock().trustedMs()));
    jobs.runDuty(
        "backup-pins",
        () -> {
          leader.backups().run(() -> isShortOfSpace(topology));
          leader.backups().dropReplaced(leader.archive().baseIndex());
        });
    jobs.runDuty("snapshot-locks", leader.locks()::run);
    jobs.runDuty("journals", () -> leader.journals().run(topology));
    jobs.runDuty(
        "housekeeping",
        () -> {
          parts.housekeeping().run(topology, leader.liveness().snapshot());
          leader.credentials().run();
          parts.safetySnapshots().run(() -> leader.isShortOfSpace(topology, 0));
          long[] abandoned =
              parts
                  .metadata()
                  .read(t ->
                      Parts.abandoned(
                          t, leader.clock().trustedMs(), () -> isShortOfSpace(topology)));
          if (abandoned.length > 0) {
            var _ = parts.metadata().propose(new ContentLogCommand.DropParts(abandoned));
          }
        });
    jobs.runDuty("drains", () -> leader.lifecycle().run(topology));
    jobs.runDuty("digest-audit", () -> parts.digestAudit().run(topology));
    jobs.runDuty(
        "healing", Job.measured(() -> leader.healing().run(topology), this::healingProgress));
    jobs.runDuty(
        "deletion",
        Job.measured(
            () -> parts.deleter().run(topology),
            () -> List.of(new JobStatus.Count("chunks_left", topology.cluster().deletions()))));
  }

  private List<JobStatus.Count> healingProgress() {
    ClusterStatus.Rebuild rebuild = leader.healing().status(0);
    return List.of(
        new JobStatus.Count("blocks_done", rebuild.doneBlocks()),
        new JobStatus.Count("blocks_left", rebuild.pendingBlocks()));
  }

  private boolean isShortOfSpace(Topology topology) {
    return new SpacePressure(topology, leader.liveness()).isShort();
  }

  /** Extends leases and heartbeat deadlines by the time for which this process was paused. */
  private void compensateForPause() {
    long pausedNs = parts.pauseDetector().takePausedNs();
    if (pausedNs > 0) {
      LOG.warn("The leader stood still for {} ms", pausedNs / 1_000_000);
      leader.leases().paused(pausedNs);
      leader.liveness().paused(pausedNs);
    }
  }

  private List<String> masters() {
    List<String> members =
        parts.metadata().replicator().members().stream().map(Member::name).toList();
    return parts
        .metadata()
        .read(t ->
            Roster.all(t).stream()
                .filter(m -> members.contains(m.name()))
                .map(Roster.MasterRow::clientAddress)
                .toList());
  }
}
