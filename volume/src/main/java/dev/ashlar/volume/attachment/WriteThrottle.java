package dev.ashlar.volume.attachment;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import java.util.concurrent.atomic.LongAdder;

/**
 * Slows the writes of a volume while it is active. It halves their rate every few seconds, because
 * the rate that a store can clean up after is not known. Thread-safe.
 */
final class WriteThrottle {
  private static final long PERIOD_NS = 5_000_000_000L;
  private static final long MIN_BYTES_PER_PERIOD = 2 << 20;

  private final World world;
  private final LongAdder bytesInPeriod = new LongAdder();

  /** 0 while it is not active. */
  private volatile long allowedPerPeriod;

  private long lastPeriodBytes;
  private long periodStartNs;
  private long nextNs;

  WriteThrottle(World world) {
    this.world = world;
    nextNs = world.nanoTime();
    periodStartNs = nextNs;
  }

  /** Call about once a second. */
  synchronized void setActive(boolean active) {
    long elapsedNs = world.nanoTime() - periodStartNs;
    boolean ended = elapsedNs >= PERIOD_NS;
    if (ended) {
      lastPeriodBytes = (long) ((double) bytesInPeriod.sumThenReset() * PERIOD_NS / elapsedNs);
      periodStartNs += elapsedNs;
    }
    if (!active) {
      allowedPerPeriod = 0;
    } else if (ended || allowedPerPeriod == 0) {
      allowedPerPeriod = Math.max(MIN_BYTES_PER_PERIOD, lastPeriodBytes / 2);
    }
  }

  /** Waits for the turn of a write. The wait is bounded by the writes that are under way. */
  void admit(int bytes) throws AshlarException {
    long allowed = allowedPerPeriod;
    try {
      if (allowed > 0) {
        world.sleep(reserve(bytes * PERIOD_NS / allowed));
      }
      bytesInPeriod.add(bytes);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.TIMEOUT, "The write was interrupted", e);
    }
  }

  private synchronized long reserve(long costNs) {
    long now = world.nanoTime();
    long waitNs = Math.max(0, nextNs - now);
    nextNs = now + waitNs + costNs;
    return waitNs;
  }
}
