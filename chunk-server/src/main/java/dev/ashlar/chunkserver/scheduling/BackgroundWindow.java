package dev.ashlar.chunkserver.scheduling;

import dev.ashlar.chunkserver.config.ChunkServerConfig.RebuildLimits;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Confines background I/O to the start of every period while client load is heavy. Unlike a byte
 * rate, a share of time protects clients on hardware of any speed. The periods follow the leader's
 * clock: a striped read is as slow as its slowest server, so all servers must pause together.
 * Thread-safe.
 */
public final class BackgroundWindow {
  static final long PERIOD_MS = 1_000;

  /** The end of the share is left for sending, decoding and writing the ranges in flight. */
  private static final long DRAIN_MS = 100;

  /** Keeps a rebuild advancing under any client load. */
  private static final double MIN_SHARE = 0.25;

  /** The same for slow disks, whose rebuild takes a day even at full speed. */
  private static final long MIN_SLOW_DISK_OPEN_MS = PERIOD_MS / 2 - DRAIN_MS;

  /** Leaves a delayed read enough of its timeout to complete. */
  private final long maxQueuedNs;

  private final long openMs;
  private final ClientLoad load;
  private final LongSupplier leaderClockMs;

  /** The window's share of the period is the busy rate's share of the full rate. */
  public BackgroundWindow(RebuildLimits limits, ClientLoad load, LongSupplier leaderClockMs) {
    double share = (double) limits.busyBytesPerSecond() / limits.bytesPerSecond();
    openMs = share >= 1 ? PERIOD_MS : Math.round(PERIOD_MS * Math.max(share, MIN_SHARE)) - DRAIN_MS;
    maxQueuedNs = limits.slowSource().toNanos() / 3;
    this.load = load;
    this.leaderClockMs = leaderClockMs;
  }

  /**
   * Returns how long background work must wait before it starts.
   *
   * @param queuedNs how long it has waited already
   */
  public long delayNs(long queuedNs) {
    long phaseMs = Math.floorMod(leaderClockMs.getAsLong(), PERIOD_MS);
    long closesMs = load.waitsForDisks() ? Math.max(openMs, MIN_SLOW_DISK_OPEN_MS) : openMs;
    if (phaseMs < closesMs || queuedNs >= maxQueuedNs || !load.heavy()) {
      return 0;
    }
    return TimeUnit.MILLISECONDS.toNanos(PERIOD_MS - phaseMs);
  }
}
