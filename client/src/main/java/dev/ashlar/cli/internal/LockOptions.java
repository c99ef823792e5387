package dev.ashlar.cli.internal;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.protocol.message.TreeReply.Protection;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.apache.commons.cli.Option;
import org.jspecify.annotations.Nullable;

/** The options and the output of snapshot locks, for directories and volumes. */
public final class LockOptions {
  private LockOptions() {}

  public static Option lockOption() {
    return CommandOptions.value(
        "lock", "TIME", "let nobody remove a new snapshot for this long, such as 30d");
  }

  public static Option forOption() {
    return CommandOptions.value("for", "TIME", "the term of the lock, from now");
  }

  /** The term of --lock; zero without that option. */
  public static Duration lock(Invocation in) throws UsageException {
    return in.has("lock") ? term(in, "lock") : Duration.ZERO;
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
      throw new UsageException("Give the term of the lock, such as --for 30d");
    }
    return term(in, "for");
  }

  private static Duration term(Invocation in, String option) throws UsageException {
    Duration term = in.duration(option, Duration.ZERO);
    if (term.toSeconds() < 1) {
      throw new UsageException("--" + option + " must be 1s or longer");
    }
    return term;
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
