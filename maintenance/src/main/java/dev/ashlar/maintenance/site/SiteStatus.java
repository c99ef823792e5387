package dev.ashlar.maintenance.site;

import dev.ashlar.cli.Durations;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.command.JsonOutput;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Prints the role, the lag and the progress of the replication jobs of a cluster. */
public final class SiteStatus {
  /**
   * A job, or one of its directories and volumes. The field names are those of the JSON output.
   *
   * @param lagMs the age of the last complete round; null if there is none
   * @param progress for people, what is under way or must be done
   */
  private record Line(
      String name, String role, String peer, @Nullable Long lagMs, String progress) {}

  private static final List<String> COLUMNS = List.of("NAME", "ROLE", "OTHER SIDE", "LAG", "STATE");

  private final List<SiteJob> jobs;
  private final List<ReplicaState> sides;
  private final long nowMs;

  public SiteStatus(AshlarFileSystem fs, long nowMs) throws AshlarException {
    FeatureLevel.require(fs.featureLevel(), FeatureLevel.REPLICA_ROLES, "Listing the jobs");
    jobs = fs.snapshots().siteJobs();
    sides = fs.snapshots().replicas(0, "");
    this.nowMs = nowMs;
  }

  /** A job for a single directory or volume goes by the name of that. */
  public void list(Invocation in) throws IOException {
    print(
        in,
        Stream.concat(
                jobs.stream().map(this::line),
                sides.stream()
                    .filter(side -> jobs.stream().noneMatch(job -> covers(job, side)))
                    .map(side -> line(side, null)))
            .toList());
  }

  /** Prints a job, and then its directories and volumes. */
  public void status(Invocation in, String name) throws IOException {
    SiteJob job = jobs.stream().filter(each -> each.name().equals(name)).findFirst().orElse(null);
    List<Line> lines = new ArrayList<>(job == null ? List.of() : List.of(line(job)));
    sides.stream()
        .filter(side -> job == null ? nameOf(side).equals(name) : covers(job, side))
        .sorted(Comparator.comparing(SiteStatus::nameOf))
        .forEach(side -> lines.add(line(side, job)));
    if (lines.isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, "There is no job '" + name + "': see 'ashlar replication list'");
    }
    print(in, lines);
  }

  private static String nameOf(ReplicaState side) {
    return side.directory() + side.volume();
  }

  private static boolean covers(SiteJob job, ReplicaState side) {
    return side.volume().isEmpty()
        ? job.scope().directories().contains(side.directory())
        : job.scope().covers(side.volume());
  }

  private Line line(SiteJob job) {
    long members = job.members().stream().filter(member -> !member.removed()).count();
    long ahead =
        sides.stream()
            .filter(side -> covers(job, side) && isAhead(job, side))
            .map(SiteStatus::nameOf)
            .distinct()
            .count();
    String progress =
        job.role() == Role.DEMOTED
            ? "waits for 'ashlar replication back " + job.name() + "'"
            : ahead > 0
                ? "the next round has " + ahead + " of its directories and volumes"
                : job.takenMs() == 0 ? "no complete round" : members + " directories and volumes";
    return new Line(job.name(), role(job.role()), job.peer(), lag(job.takenMs()), progress);
  }

  private static boolean isAhead(SiteJob job, ReplicaState side) {
    return (side.role() == Role.SOURCE || side.role() == Role.COPY)
        && !side.round().isEmpty()
        && job.member(nameOf(side)).filter(each -> each.round().equals(side.round())).isEmpty();
  }

  private Line line(ReplicaState side, @Nullable SiteJob job) {
    SiteJob.Member member = job == null ? null : job.member(nameOf(side)).orElse(null);
    String progress = side.round();
    if (side.receiving()) {
      progress = "receiving";
    } else if (member != null && member.removed()) {
      progress = "has left the job";
    } else if (side.role() == Role.DEMOTED) {
      progress = "'" + side.listingCommand() + "' lists its later writes";
    }
    // An unchanged volume is as current as the last round of its job.
    boolean current = job != null && member != null && !member.removed();
    return new Line(
        nameOf(side),
        role(side.role()),
        side.peer(),
        lag(job != null && current ? Math.max(job.takenMs(), side.takenMs()) : side.takenMs()),
        progress);
  }

  private static String role(Role role) {
    return role.name().toLowerCase(Locale.ROOT);
  }

  private @Nullable Long lag(long takenMs) {
    return takenMs == 0 ? null : Math.max(0, nowMs - takenMs);
  }

  private static void print(Invocation in, List<Line> lines) throws IOException {
    JsonOutput.printTable(
        in,
        lines,
        line -> line,
        COLUMNS,
        line ->
            Stream.of(
                    line.name,
                    line.role,
                    line.peer,
                    line.lagMs == null ? "-" : Durations.human(Duration.ofMillis(line.lagMs)),
                    line.progress)
                .map(in.terminal()::printable)
                .toList());
  }
}
