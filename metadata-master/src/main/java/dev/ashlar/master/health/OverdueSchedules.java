package dev.ashlar.master.health;

import dev.ashlar.master.state.protection.ReplicaStates;
import dev.ashlar.master.state.snapshot.Schedules;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.names.ScheduledNames;
import dev.ashlar.protocol.message.TreeCommand.ConfigureSchedule;
import dev.ashlar.protocol.message.TreeReply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Finds the schedules whose latest snapshot is missing, regardless of the status of the job that
 * takes it. Thread-safe.
 */
public final class OverdueSchedules {
  private static final long MARGIN_MS = Duration.ofMinutes(1).toMillis();

  /** The delay before a warning, so that a new leader or schedule has time for a snapshot. */
  private static final long WARN_AFTER_NS = Duration.ofMinutes(1).toNanos();

  private Map<ConfigureSchedule, Long> missingSinceNs = Map.of();

  public synchronized List<Problem> reasons(Tables t, long wallMs, long nowNs) {
    Map<ConfigureSchedule, Long> missing = new HashMap<>();
    List<Problem> reasons = new ArrayList<>();
    List<ConfigureSchedule> late =
        Schedules.all(t).stream().filter(s -> !hasRecentSnapshot(t, s, wallMs)).toList();
    TreeReply.Copies paused =
        late.isEmpty() ? new TreeReply.Copies(List.of()) : ReplicaStates.copies(t);
    for (ConfigureSchedule s : late) {
      if (!paused.contains(new TreeReply.ScheduleDetails(Inodes.path(t, s.directory()), s))) {
        long sinceNs = missingSinceNs.getOrDefault(s, nowNs);
        missing.put(s, sinceNs);
        if (nowNs - sinceNs >= WARN_AFTER_NS) {
          String item =
              s.volume().isEmpty() ? Inodes.path(t, s.directory()) : "volume " + s.volume();
          reasons.add(
              Problem.of(
                      HealthCode.SCHEDULE_OVERDUE,
                      "The scheduled snapshot of " + SafeText.of(item) + " is overdue",
                      "Look for JOB_FAILING and CLOCK_SKEW, and in the log of the leading master")
                  .about(item));
        }
      }
    }
    missingSinceNs = missing;
    return reasons;
  }

  private static boolean hasRecentSnapshot(Tables t, ConfigureSchedule s, long wallMs) {
    Table table = s.volume().isEmpty() ? Table.SNAPSHOT_NAMES : Table.ENTRIES;
    String prefix = (s.volume().isEmpty() ? "" : s.volume() + "@") + ScheduledNames.PREFIX;
    byte[] from =
        table.key(
            s.directory(),
            SnapshotNames.timed(prefix, Math.max(0, wallMs - MARGIN_MS - s.everyMs())));
    byte[] to = table.key(s.directory(), SnapshotNames.timed(prefix, wallMs + MARGIN_MS));
    return t.keysFrom(table.key(s.directory()), from, 1).stream()
        .anyMatch(key -> Arrays.compareUnsigned(key, to) < 0);
  }
}
