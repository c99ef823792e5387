package dev.ashlar.master.raft;

import java.time.Duration;

/**
 * The configurable Raft settings. All others are fixed in {@code RatisProperties}.
 *
 * @param timeoutMin the shortest election timeout, which also limits the read lease
 * @param timeoutMax the longest election timeout
 * @param snapshotThreshold log entries between copies of the store; see {@code SnapshotPolicy}
 * @param logPreserved entries kept in the log, so that a follower can catch up after a short outage
 * @param segmentBytes the size of a log segment. Ratis keeps the entries of the newest segments on
 *     the heap, where small entries take up to eleven times their size
 * @param readLease false confirms every read with the followers, for virtual machines whose clock
 *     may stop during suspension or live migration
 * @param mapSizeBytes the maximum size of the store; it reserves only address space
 * @param acceptTornEnd whether to start after a power cut although the log's tail is unreadable;
 *     see {@code StartCheck}
 */
public record RaftSettings(
    Duration timeoutMin,
    Duration timeoutMax,
    long snapshotThreshold,
    long logPreserved,
    int segmentBytes,
    boolean readLease,
    long mapSizeBytes,
    boolean acceptTornEnd) {
  /** Ratis rejects larger entries. */
  public static final int MAX_ENTRY_BYTES = 4 << 20;

  /** How often a master checks its Raft server and its disk. */
  public static final Duration TICK = Duration.ofMillis(200);

  /** The lowest election timeout that any release accepts. */
  public static final Duration LOWEST_TIMEOUT = Duration.ofMillis(400);

  /**
   * The defaults. A Ratis follower sleeps for one random timeout after another, and checks after
   * each whether its leader was silent for that long. It therefore detects a dead leader after one
   * to two timeouts.
   */
  public static final RaftSettings DEFAULT =
      new RaftSettings(
          Duration.ofMillis(800),
          Duration.ofMillis(1100),
          500_000,
          100_000,
          8 << 20,
          true,
          1L << 40,
          false);

  public RaftSettings {
    if (timeoutMin.compareTo(LOWEST_TIMEOUT) < 0 || timeoutMax.compareTo(timeoutMin) <= 0) {
      throw new IllegalArgumentException(
          "Election timeouts must be at least 400 ms and the longest above the shortest, but are "
              + timeoutMin
              + " and "
              + timeoutMax);
    }
  }

  /**
   * How long a leader's disk may be slow before it transfers leadership. After a hang of three
   * times as long, the process halts.
   */
  public Duration diskLimit() {
    return timeoutMax.multipliedBy(10);
  }
}
