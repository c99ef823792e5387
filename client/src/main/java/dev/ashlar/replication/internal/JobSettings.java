package dev.ashlar.replication.internal;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.Retention;
import dev.ashlar.replication.Replica.Point;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The history that a job keeps on its copy.
 *
 * @param keep the number of newest rounds
 * @param lock zero for none
 * @param withSnapshots whether the source's own snapshots are sent too
 */
public record JobSettings(int keep, Retention retain, Duration lock, boolean withSnapshots) {
  public static final int DEFAULT_KEEP = 2;

  /** Today and seven whole days. */
  public static final Retention DEFAULT_RETAIN = Retention.parse("24h,8d");

  /** The snapshots of a directory, less those that a transfer needs. */
  static final int MAX_SNAPSHOTS = 1_020;

  private static final int MAX_LOCKED = 400;

  /** The settings that a user has given; null keeps the earlier value. */
  public record Options(
      @Nullable Integer keep,
      @Nullable Retention retain,
      @Nullable Duration lock,
      @Nullable Boolean withSnapshots) {
    public static final Options NONE = new Options(null, null, null, null);
  }

  /** Only the newest rounds, as 0.4.0 keeps them. */
  static JobSettings last(int rounds) {
    return new JobSettings(rounds, Retention.NONE, Duration.ZERO, false);
  }

  /**
   * For a job without stored settings. One that 0.4.0 has started keeps as many rounds as it has.
   */
  static JobSettings initial(int rounds, boolean week) {
    int keep = Math.max(DEFAULT_KEEP, rounds);
    return week && keep + DEFAULT_RETAIN.maxKept() <= MAX_SNAPSHOTS
        ? new JobSettings(keep, DEFAULT_RETAIN, Duration.ZERO, false)
        : last(keep);
  }

  JobSettings with(Options given) throws AshlarException {
    JobSettings changed =
        new JobSettings(
            Objects.requireNonNullElse(given.keep, keep),
            Objects.requireNonNullElse(given.retain, retain),
            Objects.requireNonNullElse(given.lock, lock),
            Objects.requireNonNullElse(given.withSnapshots, withSnapshots));
    if (changed.maxRounds() > Math.max(MAX_SNAPSHOTS, changed.keep)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The copy would keep up to %s snapshots, but has room for %s: lower --keep (%s) or --retain (%s)"
              .formatted(changed.maxRounds(), MAX_SNAPSHOTS, changed.keep, changed.retain));
    }
    return changed;
  }

  /** The most snapshots of rounds that the copy has at a time. */
  long maxRounds() {
    return (long) keep + retain.maxKept() + (lock.isZero() ? 0 : lock.dividedBy(lockPeriod()) + 1);
  }

  /** Locking every round would exceed the limit on snapshots, so one in each period is locked. */
  Duration lockPeriod() {
    return Stream.of(
            Duration.ofSeconds(1),
            Duration.ofMinutes(1),
            Duration.ofHours(1),
            Duration.ofDays(1),
            Duration.ofDays(7))
        .filter(period -> lock.dividedBy(period) <= MAX_LOCKED)
        .findFirst()
        .orElse(lock.dividedBy(MAX_LOCKED));
  }

  boolean isSameLockPeriod(Point one, Point other) {
    long period = lockPeriod().toNanos();
    return one.createdNs() / period == other.createdNs() / period;
  }

  List<Point> expired(List<Point> oldestFirst, Instant now) {
    return retain.expired(
        oldestFirst, point -> Instant.EPOCH.plusNanos(point.createdNs()), keep, now);
  }
}
