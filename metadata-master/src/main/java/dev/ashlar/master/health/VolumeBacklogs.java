package dev.ashlar.master.health;

import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.HealthReport.Provisioning;
import dev.ashlar.protocol.message.MonitorRequest.ReportVolumes;
import dev.ashlar.protocol.message.MonitorRequest.VolumeBacklog;
import dev.ashlar.protocol.message.WorkShare;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the last reports of the volume cleaners: the sizes of the volumes, and the work that is
 * left. Thread-safe.
 */
public final class VolumeBacklogs {
  /** A writer also stops waiting for a job that has not advanced for this long. */
  private static final Duration LIFETIME = Duration.ofMinutes(1);

  /** Shorter delays are the ordinary way to match a burst of writes to the job's pace. */
  private static final Duration MAX_SLOWED = Duration.ofMinutes(1);

  private static final Duration MAX_UNABSORBED = Duration.ofMinutes(5);

  private final LongSupplier clockNs;

  private record Received(ReportVolumes report, long atNs) {}

  /** By the index of their share. */
  private final Map<Integer, Received> reports = new TreeMap<>();

  private int shares;
  private @Nullable ReportVolumes totals;

  public VolumeBacklogs(LongSupplier clockNs) {
    this.clockNs = clockNs;
  }

  public synchronized void report(ReportVolumes report) {
    WorkShare share = Objects.requireNonNullElse(report.share(), WorkShare.ALL);
    if (share.count() != shares) {
      reports.clear();
      shares = share.count();
    }
    if (share.index() >= 0 && share.index() < shares) {
      reports.put(share.index(), new Received(report, clockNs.getAsLong()));
    }
    if (reports.size() == shares) {
      totals =
          new ReportVolumes(
              new Provisioning(
                  sum(each -> each.totals().count()),
                  sum(each -> each.totals().sizeBytes()),
                  sum(each -> each.totals().usedBytes())),
              sum(ReportVolumes::unallocatedSsdBytes),
              List.of(),
              null,
              0);
    }
  }

  private long sum(ToLongFunction<ReportVolumes> figure) {
    return reports.values().stream().map(Received::report).mapToLong(figure).sum();
  }

  /** Those of all volumes; null until every share has been reported. */
  public synchronized @Nullable ReportVolumes totals() {
    return totals;
  }

  private Stream<ReportVolumes> recent() {
    return reports.values().stream()
        .filter(each -> clockNs.getAsLong() - each.atNs <= LIFETIME.toNanos())
        .map(Received::report);
  }

  private synchronized List<VolumeBacklog> current() {
    return recent().flatMap(report -> report.backlogs().stream()).toList();
  }

  /**
   * The part of the capacity that the garbage of all volumes takes, as far as running jobs know of
   * it.
   */
  public synchronized int garbagePermille() {
    return recent().mapToInt(ReportVolumes::garbagePermille).sum();
  }

  /** The volumes of a device class whose writes wait instead of failing if that class is full. */
  public List<String> awaitingSpace(boolean ssd) {
    return current().stream()
        .filter(backlog -> backlog.reclaiming() && backlog.ssd() == ssd)
        .map(backlog -> SafeText.of(backlog.volume()))
        .toList();
  }

  public List<Problem> reasons() {
    List<Problem> problems = new ArrayList<>();
    for (VolumeBacklog backlog : current()) {
      String volume = SafeText.of(backlog.volume());
      if (backlog.slowedMs() > MAX_SLOWED.toMillis()) {
        problems.add(
            Problem.of(
                    HealthCode.VOLUME_CLEANER_BEHIND,
                    "Writes to volume %s are slowed, because the volume-cleaner job has too much of its garbage left to remove"
                        .formatted(volume),
                    "Wait for the job to catch up. If this recurs, write less to the volumes that have snapshots, or add disks: the job copies less in an emptier cluster")
                .about(volume));
      } else if (backlog.unabsorbedMs() > MAX_UNABSORBED.toMillis()) {
        problems.add(
            Problem.of(
                    HealthCode.VOLUME_CLEANER_BEHIND,
                    "Snapshots of volume %s have been waiting for the volume-cleaner job for %d minutes. They are complete, but overwritten data is freed late"
                        .formatted(volume, Duration.ofMillis(backlog.unabsorbedMs()).toMinutes()),
                    "Wait for the job to catch up, and follow snapshots_left in 'ashlar jobs'. If that figure keeps growing, take snapshots less often")
                .about(volume));
      }
    }
    return problems;
  }
}
