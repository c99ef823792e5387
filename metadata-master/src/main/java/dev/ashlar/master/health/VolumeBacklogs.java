package dev.ashlar.master.health;

import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.MonitorRequest.VolumeBacklog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/** Keeps the last report of the work that the volume cleaner has left. Thread-safe. */
public final class VolumeBacklogs {
  /** A writer also stops waiting for a job that has not advanced for this long. */
  private static final Duration LIFETIME = Duration.ofMinutes(1);

  /** Shorter delays are the ordinary way to match a burst of writes to the job's pace. */
  private static final Duration MAX_SLOWED = Duration.ofMinutes(1);

  private static final Duration MAX_UNABSORBED = Duration.ofMinutes(10);

  private final LongSupplier clockNs;
  private List<VolumeBacklog> reported = List.of();
  private long reportedNs;

  public VolumeBacklogs(LongSupplier clockNs) {
    this.clockNs = clockNs;
  }

  public synchronized void report(List<VolumeBacklog> backlogs) {
    reported = backlogs;
    reportedNs = clockNs.getAsLong();
  }

  private synchronized List<VolumeBacklog> current() {
    return clockNs.getAsLong() - reportedNs > LIFETIME.toNanos() ? List.of() : reported;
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
                    "A snapshot of volume %s has waited %d minutes for the volume-cleaner job. It is complete, but overwritten data is freed late"
                        .formatted(volume, Duration.ofMillis(backlog.unabsorbedMs()).toMinutes()),
                    "Wait for the job to catch up, and follow snapshots_left in 'ashlar jobs'. If that figure keeps growing, take snapshots less often")
                .about(volume));
      }
    }
    return problems;
  }
}
