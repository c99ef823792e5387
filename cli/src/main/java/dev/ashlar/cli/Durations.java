package dev.ashlar.cli;

import java.math.BigDecimal;
import java.time.Duration;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses and formats durations such as 500ms, 90s, 10min, 1h30m, 1.5h, 2w, 6mo and 1y. */
public final class Durations {
  private static final Pattern PART = Pattern.compile("(\\d{1,9}(?:\\.\\d{1,6})?)\\s*([a-z]+)\\s*");

  private static final Pattern AMBIGUOUS = Pattern.compile("\\d\\s*M(?![A-Za-z])");
  private static final Pattern BARE_M = Pattern.compile("\\d\\s*m(?![A-Za-z])");
  private static final Pattern HOURS = Pattern.compile("\\d\\s*[hH]");

  private Durations() {}

  /**
   * Parses a duration. A month has 30 days, and a year 365.
   *
   * @throws IllegalArgumentException with a message that describes the accepted syntax
   */
  public static Duration parse(String text) {
    if (AMBIGUOUS.matcher(text).find()) {
      throw ambiguous(text);
    }
    String parts = text.strip().toLowerCase(Locale.ROOT);
    Matcher part = PART.matcher(parts);
    BigDecimal ms = BigDecimal.ZERO;
    long previousUnitMs = Long.MAX_VALUE;
    do {
      long unitMs = part.lookingAt() ? unitMs(part.group(2)) : 0;
      if (unitMs == 0 || unitMs >= previousUnitMs) {
        throw new IllegalArgumentException(
            "'"
                + text
                + "' is not a duration: write a number and a unit (ms, s, min, h, d, w, mo, y), as in 500ms, 90s or 1h30m");
      }
      ms = ms.add(new BigDecimal(part.group(1)).multiply(BigDecimal.valueOf(unitMs)));
      previousUnitMs = unitMs;
      part.region(part.end(), parts.length());
    } while (part.regionStart() < parts.length());
    BigDecimal ns = ms.movePointRight(6);
    if (ns.compareTo(BigDecimal.valueOf(Long.MAX_VALUE)) > 0) {
      throw new IllegalArgumentException("'" + text + "' is longer than 292 years");
    }
    return Duration.ofNanos(ns.longValue());
  }

  /**
   * Like {@link #parse}, for how long data is protected. Such a term is often meant in months, so a
   * bare m is refused, unless it follows hours.
   */
  public static Duration parseTerm(String text) {
    Duration term = parse(text);
    if (BARE_M.matcher(text).find() && !HOURS.matcher(text).find()) {
      throw ambiguous(text);
    }
    return term;
  }

  private static IllegalArgumentException ambiguous(String text) {
    return new IllegalArgumentException(
        "'" + text + "' is ambiguous: write min for minutes, or mo for months");
  }

  /** Returns 0 for an unknown unit. */
  private static long unitMs(String unit) {
    return switch (unit) {
      case "ms", "msec", "millis", "millisecond", "milliseconds" -> 1;
      case "s", "sec", "secs", "second", "seconds" -> 1_000;
      case "m", "min", "mins", "minute", "minutes" -> 60_000;
      case "h", "hr", "hrs", "hour", "hours" -> 3_600_000;
      case "d", "day", "days" -> 86_400_000;
      case "w", "week", "weeks" -> 604_800_000;
      case "mo", "month", "months" -> 30 * 86_400_000L;
      case "y", "year", "years" -> 365 * 86_400_000L;
      default -> 0;
    };
  }

  /** Returns the shortest text that {@link #parse} reads as the same whole milliseconds. */
  public static String exact(Duration d) {
    long ms = d.toMillis();
    if (ms % 1_000 != 0) {
      return ms + "ms";
    }
    if (ms % 86_400_000 == 0 && ms != 0) {
      return ms / 86_400_000 + "d";
    }
    if (ms % 3_600_000 == 0 && ms != 0) {
      return ms / 3_600_000 + "h";
    }
    return ms % 60_000 == 0 && ms != 0 ? ms / 60_000 + "m" : ms / 1_000 + "s";
  }

  /** Like {@link #exact}, for {@link #parseTerm}. */
  public static String exactTerm(Duration d) {
    return exact(d).replaceFirst("m$", "min");
  }

  /** Formats for display, in at most two units: 850 ms, 4.2 s, 3 min 20 s, 2 h 5 min, 3 d 4 h. */
  public static String human(Duration d) {
    long ms = d.toMillis();
    if (ms < 1_000) {
      return ms + " ms";
    }
    if (ms < 60_000) {
      return String.format(Locale.ROOT, "%.1f s", ms / 1_000.0);
    }
    long s = ms / 1_000;
    if (s < 3_600) {
      return s / 60 + " min " + s % 60 + " s";
    }
    return s < 86_400
        ? s / 3_600 + " h " + s % 3_600 / 60 + " min"
        : s / 86_400 + " d " + s % 86_400 / 3_600 + " h";
  }
}
