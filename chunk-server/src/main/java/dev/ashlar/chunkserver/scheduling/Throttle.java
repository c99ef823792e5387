package dev.ashlar.chunkserver.scheduling;

import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * A token bucket for background I/O, with a lower rate while clients are active. It only computes
 * delays; the callers sleep. Thread-safe.
 */
public final class Throttle {
  /** The burst allowance: enough to bridge the gap between two background windows. */
  private static final long BURST_NS = BackgroundWindow.PERIOD_MS * 1_000_000;

  private final double idleRate;
  private final double busyRate;
  private final BooleanSupplier busy;
  private final LongSupplier clockNs;
  private long freeNs;

  /**
   * @param idleRate bytes per second while no client is served
   * @param busyRate bytes per second while clients are served
   */
  public Throttle(long idleRate, long busyRate, BooleanSupplier busy, LongSupplier clockNs) {
    this.idleRate = idleRate;
    this.busyRate = Math.min(idleRate, busyRate);
    this.busy = busy;
    this.clockNs = clockNs;
    freeNs = clockNs.getAsLong() - BURST_NS;
  }

  /** Charges the bytes and returns how many nanoseconds to wait before transferring them. */
  public synchronized long take(long bytes) {
    long now = clockNs.getAsLong();
    double rate = busy.getAsBoolean() ? busyRate : idleRate;
    long start = now - freeNs > BURST_NS ? now - BURST_NS : freeNs;
    freeNs = start + (long) (bytes * 1e9 / rate);
    return Math.max(0, start - now);
  }
}
