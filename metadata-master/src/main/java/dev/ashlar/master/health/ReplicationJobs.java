package dev.ashlar.master.health;

import dev.ashlar.master.state.protection.ReplicaStates;
import dev.ashlar.master.state.protection.SiteJobTable;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Warns of copies that are overdue, and of sources that have become read-only. */
public final class ReplicationJobs {
  private static final Duration MAX_DELAY = Duration.ofHours(6);
  private static final Duration MARGIN = Duration.ofSeconds(30);
  private static final int MAX_REPORTED = 100;

  private ReplicationJobs() {}

  public static List<Problem> problems(Tables t, long wallMs) {
    List<Problem> problems = new ArrayList<>();
    List<SiteJob> jobs = SiteJobTable.all(t);
    List<ReplicaState> sides = ReplicaStates.all(t);
    for (SiteJob job : jobs) {
      if (job.role() == Role.DEMOTED) {
        problems.add(demoted(job));
      } else if (job.isHandingOver() || job.isBeingPromoted()) {
        problems.add(unfinished(job));
      } else if (job.takenMs() > 0 && isOverdue(job.everyMs(), job.takenMs(), wallMs)) {
        problems.add(overdue(job));
      } else if (job.takenMs() == 0
          && sides.stream()
              .anyMatch(
                  side -> job.covers(side) && isOverdue(job.everyMs(), side.takenMs(), wallMs))) {
        problems.add(incomplete(job));
      }
    }
    for (ReplicaState side : sides) {
      if (side.role() == Role.DEMOTED
          && jobs.stream()
              .noneMatch(job ->
                  job.isInUse()
                      ? job.member(side.name())
                          .filter(m -> m.removed() || job.received())
                          .isPresent()
                      : job.covers(side))) {
        problems.add(demoted(side));
      } else if (side.role() != Role.DEMOTED
          && side.role() != Role.PROMOTED
          && isOverdue(side.everyMs(), side.takenMs(), wallMs)) {
        problems.add(overdue(side));
      }
    }
    problems.addAll(0, UncoveredData.problems(t, jobs, sides));
    return problems.stream().limit(MAX_REPORTED).toList();
  }

  /** A copy is overdue once two rounds have been missed, or one by six hours. */
  private static boolean isOverdue(long everyMs, long takenMs, long wallMs) {
    long delayMs = Math.min(2 * everyMs, MAX_DELAY.toMillis()) + MARGIN.toMillis();
    return everyMs > 0 && wallMs - takenMs > everyMs + delayMs;
  }

  private static Problem overdue(SiteJob job) {
    String status = ShellWords.command("ashlar replication status %s", job.name());
    return Problem.of(
            HealthCode.COPY_OVERDUE,
            "The copy of job %s %s is overdue: it has the state of %s"
                .formatted(
                    job.name(),
                    job.isInUse() ? "at " + SafeText.of(job.peer()) : "at this site",
                    Instant.ofEpochSecond(job.takenMs() / 1_000)),
            job.isInUse()
                ? "See "
                    + status
                    + " and 'ashlar jobs'. After a promotion, run "
                    + ShellWords.command("ashlar replication back %s", job.name())
                    + " at the first site when that has returned"
                : "See "
                    + status
                    + " at the other site. If this site is to take over, run "
                    + ShellWords.command("ashlar replication promote %s", job.name()))
        .about(job.name());
  }

  private static Problem incomplete(SiteJob job) {
    return Problem.of(
            HealthCode.COPY_OVERDUE,
            "Job " + job.name() + " has no complete round yet, so its copy cannot take over",
            "Wait if 'ashlar jobs' at the source shows that it is sending. Otherwise correct the error there, or start the job again with 'ashlar replication add'")
        .about(job.name());
  }

  private static Problem demoted(SiteJob job) {
    return Problem.of(
            HealthCode.SOURCE_DEMOTED,
            "The directories and volumes of job %s are read-only, because the site at %s has taken over"
                .formatted(job.name(), SafeText.of(job.peer())),
            "Use that site, or fail back with %s. %s lists the writes that it lacks, which a failback keeps in snapshots"
                .formatted(
                    ShellWords.command("ashlar replication back %s", job.name()),
                    ShellWords.command("ashlar replication status %s", job.name())))
        .about(job.name());
  }

  private static Problem unfinished(SiteJob job) {
    String promote = ShellWords.command("ashlar replication promote %s", job.name());
    return Problem.of(
            HealthCode.FAILOVER_UNFINISHED,
            "The %s of job %s has not finished, so directories and volumes of that job are read-only"
                .formatted(job.isInUse() ? "promotion" : "handover", job.name()),
            "If its command no longer runs, "
                + (job.isInUse()
                    ? "run " + promote + " again"
                    : "repeat 'ashlar replication switch' or 'back'. To keep this site in use instead, run "
                        + promote
                        + " here"))
        .about(job.name());
  }

  private static Problem overdue(ReplicaState side) {
    boolean isCopy = side.role() == Role.COPY;
    String path = SafeText.of(side.path());
    String peer = SafeText.of(side.peer());
    return Problem.of(
            HealthCode.COPY_OVERDUE,
            "The copy of %s in %s is overdue: it has the state of %s"
                .formatted(
                    isCopy ? peer : path,
                    isCopy ? path : peer,
                    Instant.ofEpochSecond(side.takenMs() / 1_000)),
            isCopy
                ? "Check the source and its 'ashlar replicate'. If this site is to take over, run 'ashlar promote'. If the job is not needed, end it with 'ashlar replicate --end'"
                : "See 'ashlar jobs', and the log of 'ashlar replicate'. If the copy has taken over, fail back. If the job is not needed, end it with 'ashlar replicate --end'")
        .about(side.path() + " " + side.job());
  }

  private static Problem demoted(ReplicaState side) {
    return Problem.of(
            HealthCode.SOURCE_DEMOTED,
            SafeText.of(side.title())
                + " is read-only, because its copy "
                + SafeText.of(side.peer())
                + " has taken over",
            "Use the copy, or fail back with 'ashlar replication back'. "
                + side.listingCommand()
                + " lists the writes that the copy lacks, which a failback keeps in a snapshot")
        .about(side.path() + " " + side.job());
  }
}
