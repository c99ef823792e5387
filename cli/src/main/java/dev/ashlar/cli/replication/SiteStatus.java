package dev.ashlar.cli.replication;

import dev.ashlar.cli.Durations;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.replication.site.SiteAccess;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Prints the status of a cluster's replication jobs: the cluster's role in each, such as source or
 * copy, how far the copy lags, and the progress.
 */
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

  /** The volumes that each job covers while this site is in use, by the name of the job. */
  private final Map<String, List<String>> volumes = new HashMap<>();

  private final long nowMs;

  public SiteStatus(AshlarFileSystem fs, long nowMs) throws AshlarException {
    jobs = fs.snapshots().siteJobs();
    sides = fs.snapshots().replicas(0, "");
    VolumeService all = SiteAccess.volumes(fs, RealWorld.INSTANCE, "ashlar replication");
    for (SiteJob job : jobs) {
      if (job.isInUse()) {
        volumes.put(job.name(), SiteAccess.volumesIn(all, job));
      }
    }
    this.nowMs = nowMs;
  }

  /** A job for a single directory or volume goes by the name of that. */
  public void list(Invocation in) throws IOException {
    print(
        in,
        Stream.concat(
                jobs.stream().map(this::line),
                sides.stream()
                    .filter(side -> jobs.stream().noneMatch(job -> job.covers(side)))
                    .map(side -> line(side, null)))
            .toList());
  }

  /** Prints a job, and then its directories and volumes. */
  public void status(Invocation in, String name) throws IOException {
    SiteJob job = jobs.stream().filter(each -> each.name().equals(name)).findFirst().orElse(null);
    List<Line> lines = new ArrayList<>(job == null ? List.of() : List.of(line(job)));
    sides.stream()
        .filter(side -> job == null ? side.name().equals(name) : job.covers(side))
        .sorted(Comparator.comparing(ReplicaState::name))
        .forEach(side -> lines.add(line(side, job)));
    if (job != null) {
      for (String member : unsent(job)) {
        lines.add(new Line(member, Role.SOURCE.label(), "-", null, "has not been sent yet"));
      }
    }
    if (lines.isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, "There is no job '" + name + "': see 'ashlar replication list'");
    }
    print(in, lines);
  }

  /** What the job covers at the site in use, but has never sent. */
  private List<String> unsent(SiteJob job) {
    Set<String> known = sides.stream().map(ReplicaState::name).collect(Collectors.toSet());
    return Stream.concat(
            job.scope().directories().stream(),
            volumes.getOrDefault(job.name(), List.of()).stream())
        .filter(name -> job.isInUse() && !known.contains(name))
        .toList();
  }

  private Line line(SiteJob job) {
    return new Line(job.name(), job.role().label(), job.peer(), lag(job.takenMs()), progress(job));
  }

  private String progress(SiteJob job) {
    if (job.isHandingOver() || job.isBeingPromoted()) {
      return "the " + (job.isInUse() ? "promotion" : "handover") + " is unfinished";
    }
    if (job.role() == Role.DEMOTED) {
      return "waits for " + ShellWords.command("ashlar replication back %s", job.name());
    }
    long ahead = job.ahead(sides);
    int unsent = unsent(job).size();
    return (job.takenMs() == 0 ? "no complete round" : job.size() + " directories and volumes")
        + (ahead == 0 ? "" : "; the next round has " + ahead)
        + (unsent == 0 ? "" : "; " + unsent + " not sent yet");
  }

  private Line line(ReplicaState side, @Nullable SiteJob job) {
    SiteJob.Member member = job == null ? null : job.member(side.name()).orElse(null);
    String progress = side.round();
    if (side.receiving()) {
      progress = "receiving";
    } else if (member != null && member.removed()) {
      progress = "has left the job";
    } else if (job != null && member == null) {
      progress = side.role() == Role.DEMOTED ? "was never sent" : "is not in a complete round yet";
    } else if (side.role() == Role.DEMOTED) {
      progress = side.listingCommand() + " lists its later writes";
    }

    return new Line(
        side.name(),
        side.role().label(),
        side.peer(),
        lag(job == null ? side.takenMs() : job.takenMs(side)),
        progress);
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
