package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.protocol.message.ClockReading;

/**
 * The replicated clock that ends {@linkplain LockTerm locks}. Its running time adds up the
 * intervals between two readings of one leader's monotonic clock. It therefore stops during outages
 * and failovers, but never runs fast, even if wall clocks are wrong. Fields may only be appended.
 *
 * @param reading the latest reading
 * @param logTimeMs the time of that reading's log entry, used only to display dates
 */
public record LockClock(ClockReading reading, long runningMs, long logTimeMs) {
  public static LockClock of(Tables t) {
    return t.getOrDefault(
        LockClock.class, Table.LOCK_CLOCK.key(), new LockClock(ClockReading.NONE, 0, 0));
  }

  /** Stores a reading, and returns the clock after it. */
  public static LockClock advance(Changes c, ClockReading now) {
    LockClock clock = of(c).at(now, c.nowNs() / 1_000_000);
    c.put(Table.LOCK_CLOCK.key(), clock);
    return clock;
  }

  /** The clock after a new reading. A reading older than the stored one is ignored. */
  public LockClock at(ClockReading now, long timeMs) {
    long elapsedMs =
        now.leader() == reading.leader() ? now.monotonicMs() - reading.monotonicMs() : 0;
    return elapsedMs < 0 ? this : new LockClock(now, runningMs + elapsedMs, timeMs);
  }
}
