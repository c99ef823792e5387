package dev.ashlar.cli.status;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.internal.session.LeaderSearch;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.capacity.Absorption;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.health.Cause;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.HealthReport.Tolerance;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.RecoveryReply;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The cluster's health as {@code health} and {@code status} show it. The components are the JSON
 * fields.
 *
 * @param name the name of the cluster; empty if it has none
 * @param causes the same problems as {@code reasons}, grouped
 * @param mayFail null if no leader reported it
 * @param absorbs the answers for each disk and each server; empty if no leader reported them
 * @param volumes null until the leader has counted them
 * @param protection null if no leader reported it
 */
record HealthView(
    HealthReason.Severity verdict,
    String name,
    List<Cause> causes,
    List<HealthReason> reasons,
    @Nullable Tolerance mayFail,
    List<Absorption> absorbs,
    HealthReport.@Nullable Provisioning volumes,
    @Nullable Protection protection,
    List<Acknowledgement> acknowledged) {
  private static final String NO_LEADER_REMEDY =
      "Check --cluster, and start the masters that are stopped. If a majority runs, check the firewalls: their client and Raft ports must take incoming connections. 'ashlar doctor' tests the ports. If a majority is lost for good, run 'ashlar recover'";

  /**
   * The backups and snapshots. Sizes are before encoding.
   *
   * @param lastBackup the time of the newest metadata backup on the disks; null if there is none
   * @param pinnedBytes deleted data that is kept for metadata backups
   * @param snapshotBytes data that only directory snapshots have
   * @param archiveBehindMs the age of the oldest change that the archive lacks; null if there is to
   *     be none
   * @param lastRestoreTest when the archive was last restored successfully as a test
   */
  record Protection(
      @Nullable String lastBackup,
      long pinnedBytes,
      long snapshots,
      long snapshotBytes,
      @Nullable Long archiveBehindMs,
      @Nullable String lastRestoreTest) {
    static @Nullable Protection fetch(AshlarFileSystem fs) {
      try {
        RecoveryReply.Protection all = fs.admin().protection();
        RecoveryReply.Archive archive = fs.admin().archive();
        return new Protection(
            all.backups().isEmpty()
                ? null
                : Instant.ofEpochSecond(all.backups().getFirst().info().timeMs() / 1000).toString(),
            all.pinnedBytes(),
            all.snapshots(),
            all.snapshotBytes(),
            archive.enabled() ? archive.behindMs() : null,
            archive.testedMs() == 0
                ? null
                : Instant.ofEpochSecond(archive.testedMs() / 1000).toString());
      } catch (AshlarException e) {
        return null; // the verdict matters more
      }
    }

    void print(PrintStream out) {
      if (archiveBehindMs != null && lastBackup == null) {
        out.println("backup      the disks have no complete archive yet");
      } else if (archiveBehindMs != null) {
        out.printf(
            "backup      the archive on the disks is %s; %s%s%n",
            archiveBehindMs < 1_000 ? "current" : archiveBehindMs / 1_000 + " s behind",
            lastRestoreTest == null
                ? "no restore test yet"
                : "a restore test passed at " + lastRestoreTest,
            pinnedBytes == 0 ? "" : "; " + Sizes.human(pinnedBytes) + " of deleted data is pinned");
      } else if (lastBackup != null || pinnedBytes > 0) {
        out.printf(
            "backup      %s; %s of deleted data is pinned%n",
            lastBackup == null ? "none on the disks" : "metadata of " + lastBackup,
            Sizes.human(pinnedBytes));
      }
      if (snapshots > 0) {
        out.printf(
            "snapshots   %s, which keep up to %s of deleted or overwritten data%n",
            snapshots, Sizes.human(snapshotBytes));
      }
    }
  }

  /** Asks the leader. If that fails, returns a verdict that describes the failure. */
  static HealthView fetch(AshlarFileSystem fs) {
    try {
      MonitorReply.Diagnosis diagnosis = Diagnoses.fetch(fs.admin());
      HealthReport report = diagnosis.report();
      return new HealthView(
          report.verdict(),
          diagnosis.cluster(),
          diagnosis.causes(),
          report.reasons(),
          report.tolerance(),
          absorptions(fs),
          report.volumes(),
          Protection.fetch(fs),
          acknowledged(fs));
    } catch (AshlarException e) {
      return failed(e);
    }
  }

  /** Asks the leader, unless the status already shows that none answers. */
  static HealthView fetch(AshlarFileSystem fs, ClusterStatus status) {
    if (status.leader().isEmpty()) {
      return noLeader("The masters have no leader");
    }
    return status.answeredBy().equals(status.leader())
        ? fetch(fs)
        : noLeader(
            "The leader, " + status.leader() + ", does not answer",
            status.masters().stream()
                .filter(master -> master.leader() && !master.clientAddress().isEmpty())
                .map(master -> LeaderSearch.remedy(master.clientAddress()))
                .findAny()
                .orElse(NO_LEADER_REMEDY));
  }

  private static List<Absorption> absorptions(AshlarFileSystem fs) {
    try {
      return SpaceOutlook.absorptions(fs.admin());
    } catch (AshlarException e) {
      return List.of(); // the verdict matters more
    }
  }

  private static List<Acknowledgement> acknowledged(AshlarFileSystem fs) {
    try {
      return fs.admin()
          .monitor(new AlertRequest.ListAcknowledgements(), AlertReply.Acknowledgements.class)
          .all();
    } catch (AshlarException e) {
      return List.of(); // the verdict matters more
    }
  }

  /** The verdict when the leader could not be asked. */
  static HealthView failed(IOException failure) {
    String message = Program.explain(failure);
    if (failure instanceof AshlarException e
        && (e.code() == ErrorCode.PERMISSION || e.code() == ErrorCode.INVALID)) {
      return of(
          HealthCode.ACCESS_DENIED.reason(
              message, "Check --credentials with 'ashlar security show'"));
    }
    return LeaderSearch.Diagnosis.of(failure)
        .map(found -> noLeader(String.valueOf(found.getMessage()), found.remedy()))
        .orElseGet(() -> noLeader(message));
  }

  static HealthView noLeader(String message) {
    return noLeader(message, NO_LEADER_REMEDY);
  }

  private static HealthView noLeader(String message, String remedy) {
    return of(HealthCode.NO_LEADER.reason(message, remedy));
  }

  private static HealthView of(HealthReason reason) {
    return new HealthView(
        reason.severity(),
        "",
        List.of(Cause.of(reason)),
        List.of(reason),
        null,
        List.of(),
        null,
        null,
        List.of());
  }

  int exitCode() {
    return switch (verdict) {
      case OK -> 0;
      case WARN -> 1;
      case ERROR -> 2;
    };
  }

  /** Returns "healthy", or the verdict and its codes. */
  String headline() {
    return reasons.isEmpty()
        ? "healthy"
        : reasons.stream()
            .map(HealthReason::code)
            .distinct()
            .collect(Collectors.joining(", ", verdict + " (", ")"));
  }

  private static void print(Cause cause, PrintStream out) {
    String indent = " ".repeat(12);
    String lead = "  %-10s".formatted(cause.severity());
    if (cause.problems().size() > 1
        || !cause.summary().equals(cause.problems().getFirst().message())) {
      out.println(lead + Terminal.harmless(cause.summary()));
      lead = indent;
    }
    for (HealthReason problem : cause.problems()) {
      out.println(lead + problem.code() + ": " + Terminal.harmless(problem.message()));
      out.println(indent + "remedy: " + Terminal.harmless(problem.remedy()));
      lead = indent;
    }
    if (!cause.consequences().isEmpty()) {
      out.println(indent + "as a result:");
    }
    for (HealthReason result : cause.consequences()) {
      out.println(indent + "- " + result.code() + ": " + Terminal.harmless(result.message()));
      if (result.severity() == HealthReason.Severity.ERROR) {
        out.println(indent + "  remedy: " + Terminal.harmless(result.remedy()));
      }
    }
  }

  void print(PrintStream out) {
    out.println(
        "health      " + verdict + (name.isEmpty() ? "" : " (" + Terminal.harmless(name) + ")"));
    causes.forEach(cause -> print(cause, out));
    if (mayFail != null) {
      out.println("tolerates   " + ToleranceText.of(mayFail));
    }
    AbsorptionText.summary(absorbs)
        .forEach(line -> out.println("absorbs     the loss of " + Terminal.harmless(line)));
    acknowledged.forEach(
        known -> out.println("accepted    " + Terminal.harmless(known.describe())));
    if (volumes != null && volumes.count() > 0) {
      out.printf(
          "volumes     %s, %s in total, %s allocated (clones count in full); %s%n",
          Plural.of(volumes.count(), "volume"),
          Sizes.human(volumes.sizeBytes()),
          Sizes.human(volumes.usedBytes()),
          volumes.overcommittedBytes() == 0
              ? "not overcommitted"
              : "overcommitted by " + Sizes.human(volumes.overcommittedBytes()));
    }
    if (protection != null) {
      protection.print(out);
    }
  }
}
