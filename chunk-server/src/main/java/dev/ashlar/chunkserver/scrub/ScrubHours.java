package dev.ashlar.chunkserver.scrub;

import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The time of day in which a scrub may start by itself and run.
 *
 * @param fromMinute the start, in minutes after midnight
 * @param minutes the length, from 1 to a whole day
 */
public record ScrubHours(int fromMinute, int minutes, ZoneId zone) {
  private static final int DAY_MINUTES = 24 * 60;
  private static final String TIME = "([01]?[0-9]|2[0-3]|24(?!:(?!00)))(?::([0-5][0-9]))?";
  private static final Pattern RANGE = Pattern.compile(TIME + "-" + TIME);

  public static final ScrubHours ALWAYS = new ScrubHours(0, DAY_MINUTES, ZoneId.of("UTC"));

  /**
   * Parses a range such as 22-6 or 01:30-05:00.
   *
   * @throws IllegalArgumentException if it is none, or is empty
   */
  public static ScrubHours parse(String text, ZoneId zone) {
    Matcher range = RANGE.matcher(text.strip());
    if (!range.matches() || minute(range, 1) == minute(range, 3)) {
      throw new IllegalArgumentException(
          "'" + text + "' is not a range of hours: write it like 22-6, 01:30-05:00 or 0-24");
    }
    int from = minute(range, 1);
    return new ScrubHours(
        from % DAY_MINUTES, Math.floorMod(minute(range, 3) - from - 1, DAY_MINUTES) + 1, zone);
  }

  private static int minute(Matcher range, int group) {
    String minutes = range.group(group + 1);
    return 60 * Integer.parseInt(range.group(group))
        + (minutes == null ? 0 : Integer.parseInt(minutes));
  }

  /** The form that {@link #parse} reads. */
  public String text() {
    int to = (fromMinute + minutes - 1) % DAY_MINUTES + 1;
    return time(fromMinute) + "-" + time(to);
  }

  private static String time(int minute) {
    return minute / 60 + (minute % 60 == 0 ? "" : String.format(Locale.ROOT, ":%02d", minute % 60));
  }

  /** The part of a day that these hours take. */
  double share() {
    return (double) minutes / DAY_MINUTES;
  }

  /**
   * The time until these hours begin, or 0 during them. A change of the zone's offset shifts it.
   */
  long waitMs(long wallMs) {
    long dayMs = LocalTime.ofInstant(Instant.ofEpochMilli(wallMs), zone).toNanoOfDay() / 1_000_000;
    long sinceStartMs = Math.floorMod(dayMs - fromMinute * 60_000L, DAY_MINUTES * 60_000L);
    return sinceStartMs < minutes * 60_000L ? 0 : DAY_MINUTES * 60_000L - sinceStartMs;
  }
}
