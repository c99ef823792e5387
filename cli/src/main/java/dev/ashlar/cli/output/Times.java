package dev.ashlar.cli.output;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.Locale;

/**
 * Formats timestamps, given in nanoseconds since 1970. Those of files are in the local time zone.
 */
public final class Times {
  private static final DateTimeFormatter MINUTES =
      DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm", Locale.ROOT);
  private static final DateTimeFormatter EXACT =
      DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm:ss.SSSSSSSSS xx", Locale.ROOT);

  private Times() {}

  public static String minutes(long ns) {
    return MINUTES.format(Instant.EPOCH.plusNanos(ns).atZone(ZoneId.systemDefault()));
  }

  public static String utc(long ns) {
    return Instant.EPOCH.plusNanos(ns).truncatedTo(ChronoUnit.SECONDS).toString();
  }

  public static String exact(long ns) {
    return EXACT.format(Instant.EPOCH.plusNanos(ns).atZone(ZoneId.systemDefault()));
  }
}
