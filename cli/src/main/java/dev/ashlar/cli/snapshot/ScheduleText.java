package dev.ashlar.cli.snapshot;

import dev.ashlar.cli.Durations;
import dev.ashlar.protocol.internal.names.Retention;
import dev.ashlar.protocol.message.TreeCommand.ConfigureSchedule;
import java.time.Duration;
import java.util.List;

/** Describes snapshot schedules in words. It never writes "m", which could be minutes or months. */
public final class ScheduleText {
  private ScheduleText() {}

  /** Returns a sentence that says what a schedule does. */
  static String describe(ConfigureSchedule schedule) {
    return "The schedule takes a snapshot every "
        + duration(schedule.everyMs())
        + (schedule.lockMs() == 0 ? "" : ", locks it for " + duration(schedule.lockMs()))
        + ", and keeps "
        + kept(schedule.keep(), Retention.parse(schedule.retain()))
        + ".";
  }

  /** Returns a duration as an option takes it, such as 15min. */
  public static String duration(long ms) {
    return Durations.exact(Duration.ofMillis(ms)).replaceFirst("m$", "min");
  }

  /** Returns a stored retention as --retain takes it, such as 24h,12mo. */
  public static String retention(String stored) {
    return stored.replaceAll("m\\b", "mo");
  }

  private static String kept(int newest, Retention retention) {
    String recent = newest == 1 ? "the newest snapshot" : "the newest " + newest + " snapshots";
    if (retention.isEmpty()) {
      return recent;
    }
    List<String> terms =
        retention.counts().entrySet().stream()
            .map(count -> count.getValue() + " " + adjective(count.getKey()))
            .toList();
    String earlier = String.join(", ", terms.subList(0, terms.size() - 1));
    return (earlier.isEmpty() ? "" : earlier + " and ")
        + terms.getLast()
        + (retention.maxKept() == 1 ? " snapshot" : " snapshots")
        + (newest == 1 ? "" : ", as well as " + recent);
  }

  private static String adjective(Retention.Period period) {
    return switch (period) {
      case HOUR -> "hourly";
      case DAY -> "daily";
      case WEEK -> "weekly";
      case MONTH -> "monthly";
      case YEAR -> "yearly";
    };
  }
}
