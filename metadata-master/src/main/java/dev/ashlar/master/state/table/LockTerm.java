package dev.ashlar.master.state.table;

import org.jspecify.annotations.NullMarked;

/**
 * The expiry of a snapshot lock or an object lock. Its date is set by the cluster's latest wall
 * clock and must be reached by the earliest, so one correct clock keeps the lock from ending early.
 * If all clocks are wrong, the {@link LockClock}'s running time bounds the error to a tenth of the
 * term.
 *
 * @param minRunningMs the lock lasts until this running time, whatever the date
 * @param maxRunningMs the lock ends at this running time, whatever the date
 */
@NullMarked
public record LockTerm(long dateMs, long minRunningMs, long maxRunningMs) {
  /** A clock that has never run starts with the leader's next duties, and loses this at most. */
  private static final long START_SLACK_MS = 2_000;

  public static LockTerm starting(LockClock now, long termMs) {
    long endMs = now.runningMs() + termMs;
    return new LockTerm(
        now.reading().latestMs() + termMs, endMs - termMs / 10, endMs + termMs / 10);
  }

  /**
   * Like {@link #starting}, by a stored clock that may be old by far less than a tenth of the term.
   */
  public static LockTerm lasting(LockClock stored, long logTimeMs, long termMs) {
    LockTerm term = starting(stored, termMs);
    return new LockTerm(
        Math.max(term.dateMs, logTimeMs + termMs), term.minRunningMs, term.maxRunningMs);
  }

  /**
   * A term that ends at a date, by a stored clock that may be old. The clock's age only widens the
   * bounds.
   *
   * @param logTimeMs the time of the command
   */
  public static LockTerm until(LockClock stored, long logTimeMs, long dateMs) {
    long shortestMs = dateMs - Math.max(logTimeMs, stored.reading().latestMs());
    long longestMs = dateMs - Math.min(logTimeMs, stored.reading().earliestMs());
    return new LockTerm(
        dateMs,
        stored.runningMs() + shortestMs - shortestMs / 10 - START_SLACK_MS,
        stored.runningMs() + longestMs + longestMs / 10);
  }

  public boolean hasEnded(LockClock now) {
    return now.runningMs() >= maxRunningMs
        || (now.runningMs() >= minRunningMs && now.reading().earliestMs() >= dateMs);
  }

  /** The later of the two terms. */
  public LockTerm extendedTo(LockTerm other) {
    return new LockTerm(
        Math.max(dateMs, other.dateMs),
        Math.max(minRunningMs, other.minRunningMs),
        Math.max(maxRunningMs, other.maxRunningMs));
  }

  /** The expected end of the lock: its date, clamped to the bounds on the running time. */
  public long expectedEndMs(LockClock now) {
    long originMs = now.logTimeMs() - now.runningMs();
    return Math.max(originMs + minRunningMs, Math.min(dateMs, originMs + maxRunningMs));
  }
}
