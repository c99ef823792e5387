package dev.ashlar.master.state.table;

/**
 * The expiry of a snapshot lock or an object lock: a date, and two bounds on the {@link
 * LockClock}'s running time.
 *
 * <pre>
 * running time   0 ............ 90% of the term ............ 110% of the term
 *                | locked       | ends once every wall clock | ended
 *                |              | has reached the date       |
 * </pre>
 *
 * <p>The date is counted from the cluster's latest wall clock and must be reached by the earliest,
 * so one correct clock keeps the lock from ending early. If all clocks are wrong, the bounds limit
 * the error to a tenth of the term.
 *
 * <p>Both bounds are counted from the clock's last reading. The next reading of the same leader
 * adds all the time since then, so the age of that reading is lost from them. Each factory method
 * says how old it may be.
 *
 * @param minRunningMs the lock lasts until this running time, whatever the date
 * @param maxRunningMs the lock ends at this running time, whatever the date
 */
public record LockTerm(long dateMs, long minRunningMs, long maxRunningMs) {
  /** A clock that has never run starts with the leader's next duties, and loses this at most. */
  private static final long START_SLACK_MS = 2_000;

  /**
   * A term for a command that carries its own reading, such as the lock of a snapshot.
   *
   * @param now must have been advanced to that reading
   */
  public static LockTerm fromCurrentClock(LockClock now, long termMs) {
    return bounded(now, now.reading().latestMs() + termMs, termMs, termMs, 0);
  }

  /**
   * A term for a command without a reading, such as a commit under a default retention.
   *
   * @param recent must be younger than a tenth of the term, or the lock ends before its date. The
   *     leader ensures that: it logs a reading ahead of the command if the clock is a minute old
   * @param logTimeMs the time of the command
   */
  public static LockTerm fromRecentClock(LockClock recent, long logTimeMs, long termMs) {
    long startMs = Math.max(recent.reading().latestMs(), logTimeMs);
    return bounded(recent, startMs + termMs, termMs, termMs, 0);
  }

  /**
   * A term that ends at a given date. Its length is known only as well as the present time, which
   * lies between the clock's reading and the time of the command.
   *
   * @param stored may have any age: an older clock moves the upper bound away by as much as it will
   *     jump, so the lock still lasts until its date
   * @param logTimeMs the time of the command
   */
  public static LockTerm untilDate(LockClock stored, long logTimeMs, long dateMs) {
    long shortestMs = dateMs - Math.max(logTimeMs, stored.reading().latestMs());
    long longestMs = dateMs - Math.min(logTimeMs, stored.reading().earliestMs());
    return bounded(stored, dateMs, shortestMs, longestMs, START_SLACK_MS);
  }

  private static LockTerm bounded(
      LockClock start, long dateMs, long shortestMs, long longestMs, long slackMs) {
    return new LockTerm(
        dateMs,
        start.runningMs() + shortestMs - shortestMs / 10 - slackMs,
        start.runningMs() + longestMs + longestMs / 10);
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
