package dev.ashlar.simulation;

/** A machine's monotonic clock, which drifts, and its wall clock, which can also jump. */
final class SimClock {
  /** 2026-01-01. */
  static final long EPOCH_MS = 1_767_225_600_000L;

  private final Scheduler scheduler;
  private final double rate;
  private long wallOffsetMs;

  /**
   * @param rate the speed of this clock relative to simulated time
   */
  SimClock(Scheduler scheduler, double rate) {
    this.scheduler = scheduler;
    this.rate = rate;
  }

  long nanoTime() {
    return (long) (scheduler.nowNs() * rate) + 1_000_000_000L;
  }

  long wallNs() {
    return (EPOCH_MS + wallOffsetMs) * 1_000_000L + (long) (scheduler.nowNs() * rate);
  }

  void jump(long ms) {
    wallOffsetMs += ms;
  }

  /** Undoes all jumps of the wall clock. */
  void resetWallClock() {
    wallOffsetMs = 0;
  }

  /** Converts a duration on this clock to simulated time. */
  long toSimulatedNs(long ns) {
    return (long) (ns / rate) + 1;
  }
}
