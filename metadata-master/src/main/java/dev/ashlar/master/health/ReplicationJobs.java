package dev.ashlar.master.health;

import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.tree.ReplicaStates;
import dev.ashlar.protocol.internal.JobRunner;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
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
    for (ReplicaState side : ReplicaStates.all(t)) {
      if (side.role() == Role.DEMOTED) {
        problems.add(demoted(side));
      } else if (side.role() != Role.PROMOTED && isOverdue(side, wallMs)) {
        problems.add(overdue(side));
      }
    }
    return problems.stream().limit(MAX_REPORTED).toList();
  }

  /** A copy is overdue once two rounds have been missed, or one by six hours. */
  private static boolean isOverdue(ReplicaState side, long wallMs) {
    long delayMs = Math.min(2 * side.everyMs(), MAX_DELAY.toMillis()) + MARGIN.toMillis();
    return side.everyMs() > 0 && wallMs - side.takenMs() > side.everyMs() + delayMs;
  }

  private static Problem overdue(ReplicaState side) {
    boolean isCopy = side.role() == Role.COPY;
    String path = JobRunner.printable(side.path());
    String peer = JobRunner.printable(side.peer());
    return Problem.warn(
            "COPY_OVERDUE",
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
    return Problem.warn(
            "SOURCE_DEMOTED",
            JobRunner.printable(side.title())
                + " is read-only, because its copy "
                + JobRunner.printable(side.peer())
                + " has taken over",
            "Use the copy, or fail back with 'ashlar replication back'. '"
                + JobRunner.printable(side.listingCommand())
                + "' lists the writes that the copy lacks, which a failback keeps in a snapshot")
        .about(side.path() + " " + side.job());
  }
}
