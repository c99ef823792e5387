package dev.ashlar.cli.status;

import dev.ashlar.cli.Durations;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;

/**
 * Parses the value of an option such as {@code --since}: a duration before now, a date, or a date
 * with a time. A value without a zone is in UTC, like the times that the commands print.
 */
public final class PastTime {
  /** Describes the accepted values, for an option's help. */
  public static final String SYNTAX =
      "a duration such as 12h or 7d, a date such as 2026-11-30, or a time such as 2026-11-30T14:00"
          + " (UTC, unless it has an offset)";

  private PastTime() {}

  /** Returns the time that an option names, or {@code defaultAge} before now without the option. */
  public static Instant of(Invocation in, String option, Duration defaultAge)
      throws UsageException {
    String text = in.text(option);
    Instant now = Instant.now();
    try {
      return text == null ? now.minus(defaultAge) : parse(text, now);
    } catch (IllegalArgumentException e) {
      throw new UsageException("--" + option + ": " + e.getMessage(), e);
    }
  }

  /**
   * A date without a time means the start of that day. A space may separate the date and the time.
   *
   * @throws IllegalArgumentException with a message that describes the accepted syntax
   */
  public static Instant parse(String text, Instant now) {
    String value = text.strip().toUpperCase(Locale.ROOT).replaceFirst("^([\\d-]{10}) +", "$1T");
    if (value.matches("[\\d.]+ *[A-Z].*")) {
      return now.minus(Durations.parse(text));
    }
    try {
      if (!value.contains("T")) {
        return LocalDate.parse(value).atStartOfDay().toInstant(ZoneOffset.UTC);
      }
      var time =
          DateTimeFormatter.ISO_DATE_TIME.parseBest(
              value, OffsetDateTime::from, LocalDateTime::from);
      return time instanceof OffsetDateTime withOffset
          ? withOffset.toInstant()
          : LocalDateTime.from(time).toInstant(ZoneOffset.UTC);
    } catch (DateTimeException e) {
      throw new IllegalArgumentException("'" + text + "' is not valid: write " + SYNTAX, e);
    }
  }
}
