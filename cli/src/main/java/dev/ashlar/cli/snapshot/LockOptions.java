package dev.ashlar.cli.snapshot;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.protocol.message.TreeReply.Protection;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.List;
import org.apache.commons.cli.Option;
import org.jspecify.annotations.Nullable;

/** The options and the output of snapshot locks, and the terms of locks and keys. */
public final class LockOptions {
  private LockOptions() {}

  public static Option lockOption() {
    return CommandOptions.value(
        "lock", "TIME", "protect each new snapshot from removal for this long, such as 30d or 6mo");
  }

  public static Option forOption() {
    return CommandOptions.value(
        "for",
        "TIME",
        "how long the lock lasts, such as 30d, or the date when it ends, such as 2030-01-31");
  }

  /** The term of --lock; zero without that option. */
  public static Duration lock(Invocation in) throws UsageException {
    return in.has("lock") ? termOrDate(in, "lock") : Duration.ZERO;
  }

  /** The value of --lock for a stored setting: null if absent, and zero for {@code none}. */
  public static @Nullable Duration setting(Invocation in) throws UsageException {
    return !in.has("lock")
        ? null
        : in.text("lock", "").equals("none") ? Duration.ZERO : term(in, "lock");
  }

  /** The term of --for, which is required. */
  public static Duration term(Invocation in) throws UsageException {
    if (!in.has("for")) {
      throw new UsageException("Say how long the lock lasts, such as --for 30d");
    }
    return termOrDate(in, "for");
  }

  /** A duration, or the time until a date. A date without a time means its start in UTC. */
  public static Duration termOrDate(Invocation in, String option) throws UsageException {
    String text = in.text(option, "").strip();
    if (!text.matches("\\d{4}-.*")) {
      return term(in, option);
    }
    try {
      Instant end = OffsetDateTime.parse(text.contains("T") ? text : text + "T00:00Z").toInstant();
      Duration term = Duration.between(Instant.now(), end);
      if (term.toSeconds() < 1) {
        throw new UsageException("--" + option + ": " + text + " is not in the future");
      }
      return term.plusMillis(1); // a term is cut to milliseconds, and must not end before its date
    } catch (DateTimeParseException e) {
      throw new UsageException(
          "--" + option + ": '" + text + "' is not a date such as 2030-01-31 or 2030-01-31T12:00Z",
          e);
    }
  }

  private static Duration term(Invocation in, String option) throws UsageException {
    Duration term = in.term(option, Duration.ZERO);
    if (term.toSeconds() < 1) {
      throw new UsageException("--" + option + " must be 1s or longer");
    }
    return term;
  }

  /** Tells when the lock that a command has set ends. */
  public static void printEnd(Invocation in, @Nullable Protection protection) {
    String end = lockedUntil(protection);
    if (end != null) {
      in.terminal().out().println("The snapshot is locked until " + end + ".");
    }
  }

  /** ISO 8601, or null for a snapshot without a lock. */
  public static @Nullable String lockedUntil(@Nullable Protection protection) {
    return protection == null || protection.lockedUntilMs() == 0
        ? null
        : Instant.ofEpochSecond(protection.lockedUntilMs() / 1000).toString();
  }

  public static List<String> holders(@Nullable Protection protection) {
    return protection == null ? List.of() : protection.holders();
  }

  /** Such as "locked until 2030-01-31T12:00:00Z, held by backup"; empty for null. */
  public static String describe(@Nullable Protection protection) {
    String lock =
        protection == null || protection.lockedUntilMs() == 0
            ? ""
            : "locked until " + lockedUntil(protection);
    List<String> holders = holders(protection);
    return holders.isEmpty()
        ? lock
        : lock + (lock.isEmpty() ? "" : ", ") + "held by " + String.join(" and ", holders);
  }
}
