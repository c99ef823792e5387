package dev.ashlar.master.health;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.MonitorRequest.CheckIn;
import dev.ashlar.protocol.message.MonitorRequest.ReportJob;
import dev.ashlar.protocol.message.WorkShare;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Divides the volumes among the maintenance processes. A share stays where it is, because the sweep
 * of a large store takes hours. Only a process that is stuck, or cannot reach the chunk servers,
 * gives it up. Not thread-safe.
 */
final class CleanerShares {
  private static final String JOB = "volume-cleaner";

  /** Writers depend on this job. Its rounds take seconds, unlike those of other jobs. */
  private static final Duration MAX_ROUND = Duration.ofMinutes(2);

  /** A process without a share cannot show whether it reaches the servers again. */
  private static final Duration PROBATION = Duration.ofMinutes(15);

  private static final class Cleaner {
    long rounds = -1;
    long checkedInNs;
    long standstillNs;
    @Nullable Long cutOffNs;

    boolean isStalled() {
      return standstillNs > MAX_ROUND.toNanos();
    }
  }

  private final NavigableMap<String, Cleaner> cleaners = new TreeMap<>();

  /**
   * Records the report of a process. The time in which it was silent does not count, because it may
   * have been paused.
   */
  void checkIn(String worker, List<ReportJob> jobs, long nowNs) {
    Cleaner cleaner = cleaners.computeIfAbsent(worker, _ -> new Cleaner());
    ReportJob job =
        jobs.stream().filter(each -> each.status().name().equals(JOB)).findFirst().orElse(null);
    boolean unchanged = job != null && job.status().rounds() == cleaner.rounds;
    cleaner.standstillNs =
        unchanged
            ? cleaner.standstillNs
                + Math.min(nowNs - cleaner.checkedInNs, CheckIn.TIMEOUT.toNanos())
            : 0;
    cleaner.rounds = job == null ? -1 : job.status().rounds();
    cleaner.checkedInNs = nowNs;
    if (job != null
        && (job.codes().contains(ErrorCode.UNAVAILABLE)
            || job.codes().contains(ErrorCode.TIMEOUT))) {
      cleaner.cutOffNs = nowNs;
    } else if (cleaner.cutOffNs != null && nowNs - cleaner.cutOffNs > PROBATION.toNanos()) {
      cleaner.cutOffNs = null;
    }
  }

  void retain(Set<String> live) {
    cleaners.keySet().retainAll(live);
  }

  WorkShare of(String worker) {
    List<String> running =
        cleaners.entrySet().stream()
            .filter(each -> !each.getValue().isStalled())
            .map(Map.Entry::getKey)
            .toList();
    List<String> healthy =
        running.stream()
            .filter(name -> Objects.requireNonNull(cleaners.get(name)).cutOffNs == null)
            .toList();
    List<String> chosen =
        !healthy.isEmpty()
            ? healthy
            : !running.isEmpty() ? running : List.copyOf(cleaners.keySet());
    return new WorkShare(chosen.indexOf(worker), chosen.size());
  }

  List<Problem> stalls() {
    boolean all = cleaners.values().stream().allMatch(Cleaner::isStalled);
    return cleaners.entrySet().stream()
        .filter(each -> each.getValue().isStalled())
        .map(each ->
            Problem.of(
                    HealthCode.JOB_STALLED,
                    "The %s job of master %s has not finished a round for %d minutes, so %s"
                        .formatted(
                            JOB,
                            each.getKey(),
                            Duration.ofNanos(each.getValue().standstillNs).toMinutes(),
                            all
                                ? "the space of volumes with snapshots is not reclaimed"
                                : "the other masters do its work"),
                    "Bring back any hosts and disks that health reports as absent or slow. If there are none, restart master "
                        + each.getKey())
                .about(each.getKey()))
        .toList();
  }
}
