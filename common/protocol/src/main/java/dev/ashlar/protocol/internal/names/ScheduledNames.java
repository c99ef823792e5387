package dev.ashlar.protocol.internal.names;

import dev.ashlar.protocol.message.TreeCommand;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/** The names of scheduled snapshots, which hold the start of their time slot. */
public final class ScheduledNames {
  public static final String PREFIX = "auto-";

  /** The numeric suffix appears if the clock was set back and the time slot was repeated. */
  private static final Pattern NAME = Pattern.compile(PREFIX + "[0-9]{8}-[0-9]{6}(\\.[0-9]+)?");

  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd-HHmmss", Locale.ROOT).withZone(ZoneOffset.UTC);

  private ScheduledNames() {}

  public static boolean matches(String name) {
    return NAME.matcher(name).matches();
  }

  /** The time in a name, or {@link Instant#EPOCH} if it has no valid date. */
  public static Instant time(String name) {
    try {
      return TIME.parse(name.substring(PREFIX.length()).split("\\.", -1)[0], Instant::from);
    } catch (DateTimeParseException e) {
      return Instant.EPOCH;
    }
  }

  /** The names that a schedule does not keep; see {@link Retention#expired}. */
  public static List<String> expired(
      TreeCommand.ConfigureSchedule schedule, List<String> oldestFirst, Instant now) {
    return Retention.parse(schedule.retain())
        .expired(oldestFirst, ScheduledNames::time, schedule.keep(), now);
  }
}
