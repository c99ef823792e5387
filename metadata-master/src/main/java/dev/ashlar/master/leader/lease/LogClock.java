package dev.ashlar.master.leader.lease;

import dev.ashlar.master.state.table.Changes;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Estimates the Raft log's timestamp when a client opened a file. Clients of feature level 1 state
 * only how long ago that was, and the wall clock may have been set since. Not thread-safe.
 */
final class LogClock {
  /**
   * Covers changes that were timestamped before a reader opened the file but applied afterwards.
   */
  private static final long MARGIN_NS = TimeUnit.MINUTES.toNanos(1);

  /** The minimum interval between two clock samples. */
  private static final long SAMPLE_INTERVAL_NS = TimeUnit.SECONDS.toNanos(10);

  /** Enough clock samples for eleven days. */
  private static final int MAX_SAMPLES = 100_000;

  private final long termNs;
  private final LongSupplier clock;
  private final LongSupplier wallNs;
  private final long beganNs;

  /** Maps samples of this leader's monotonic clock to log time. */
  private final NavigableMap<Long, Long> samples = new TreeMap<>();

  LogClock(long termNs, LongSupplier clock, LongSupplier wallNs) {
    this.termNs = termNs;
    this.clock = clock;
    this.wallNs = wallNs;
    beganNs = clock.getAsLong();
  }

  /** A log time before every change of the last {@code agoNs}. */
  long before(long agoNs) {
    long now = clock.getAsLong();
    if (!samples.isEmpty()
        && samples.lastEntry().getValue() - wallNs.getAsLong() > Changes.MAX_SKEW_NS) {
      samples.clear(); // the log's time has gone back too
    }
    if (samples.isEmpty() || now - samples.lastKey() >= SAMPLE_INTERVAL_NS) {
      samples.put(now, wallNs.getAsLong());
    }
    if (samples.size() > MAX_SAMPLES) {
      samples.pollFirstEntry();
    }
    // A new leader does not know what the client opened before its term.
    return now - beganNs < termNs || agoNs > now - samples.firstKey()
        ? Long.MIN_VALUE
        : samples.floorEntry(now - agoNs).getValue() - MARGIN_NS;
  }
}
