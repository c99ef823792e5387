package dev.ashlar.chunkserver.scrub;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;

/**
 * Decides when a pass may read its next block. A pass runs at the full rate, so that it ends soon
 * and the disk can rest until the next one. While others need the disks, it drops to the rate that
 * would take half of the period. It therefore ends in time under any load. Not thread-safe.
 */
final class ScrubPace {
  /** A hard disk transfers about this much in the time of a seek. */
  private static final long SEEK_BYTES = 1 << 20;

  /** An urgent pass yields to this fraction of the full rate at most. */
  private static final int URGENT_SLOWDOWN = 4;

  /** Yielding for longer would help nobody, and only prolong the pass on a nearly empty disk. */
  private static final long MAX_YIELD_MS = 10_000;

  /** Why a pass runs. The names are stored. */
  enum Reason {
    PERIOD,
    DAMAGE,
    /** An operator has asked for it, so it also runs outside the hours. */
    REQUEST
  }

  private final ScrubSettings settings;
  private final BlockStore store;

  /** When the next block is due, without and with contention. Fractions of a ms add up. */
  private double fullRateMs;

  private double yieldingMs;
  private long retryMs;

  ScrubPace(ScrubSettings settings, BlockStore store) {
    this.settings = settings;
    this.store = store;
  }

  /** When the pass after one with this start is due. The earlier one is overdue from then on. */
  long nextPassMs(long startMs) {
    return startMs + settings.period().toMillis();
  }

  /** Notes a read that begins now. */
  void charge(long bytes, Reason reason) {
    long now = settings.clockMs().getAsLong();
    DiskReport disk = store.report();
    double part = (bytes + SEEK_BYTES) / (1.0 + disk.usedBytes() + disk.blocks() * SEEK_BYTES);
    double fullMs = 1000.0 * bytes / settings.bytesPerSecond();
    double slowMs = part * settings.hours().share() * settings.period().toMillis() / 2;
    double limitMs = reason == Reason.PERIOD ? MAX_YIELD_MS : URGENT_SLOWDOWN * fullMs;
    fullRateMs = after(fullRateMs, now) + fullMs;
    yieldingMs = after(yieldingMs, now) + Math.max(fullMs, Math.min(slowMs, limitMs));
  }

  private static double after(double dueMs, long now) {
    return (long) dueMs == now ? dueMs : now;
  }

  /** Delays the next read. */
  void pause(long ms) {
    retryMs = settings.clockMs().getAsLong() + ms;
  }

  /** The earliest time of any read. */
  long earliestMs() {
    return Math.max(retryMs, (long) fullRateMs);
  }

  /**
   * When a pass may read its next block. Ask again within seconds, because contention changes it.
   *
   * @param dueMs when the pass is due to start
   */
  long nextMs(long dueMs, Reason reason) {
    long next = Math.max(dueMs, earliestMs());
    next = settings.contended().getAsBoolean() ? Math.max(next, (long) yieldingMs) : next;
    long now = settings.clockMs().getAsLong();
    long wallMs = settings.wallMs().getAsLong() + Math.max(0, next - now);
    long waitMs = reason == Reason.REQUEST ? 0 : settings.hours().waitMs(wallMs);
    return waitMs == 0 ? next : Math.max(next, now) + waitMs;
  }
}
