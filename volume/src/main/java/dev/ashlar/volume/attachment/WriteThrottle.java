package dev.ashlar.volume.attachment;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.engine.FreeSpace;
import dev.ashlar.volume.engine.Headroom;
import java.util.concurrent.atomic.LongAdder;

/**
 * Slows the overwrites of a volume that makes garbage faster than it is removed. Space returns many
 * seconds after it was freed, and a guest can fill a small cluster in that time. So there are two
 * limits. Thread-safe.
 *
 * <ul>
 *   <li>The rate falls with the free space above the {@link Headroom}. This limit has no effect in
 *       a large cluster.
 *   <li>While the volume's store is overloaded, the rate halves every few seconds, because the rate
 *       that it can clean up after is not known.
 * </ul>
 */
final class WriteThrottle {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final long PERIOD_NS = 5 * SECOND_NS;
  private static final long MIN_OVERLOADED_RATE = (2 << 20) / 5;

  /**
   * One volume needs this long for the free space, because others write too, and measurements are
   * late.
   */
  private static final int SECONDS_TO_FILL = 8;

  /** The same for the whole capacity, which gives the least rate. */
  private static final int SLOWEST_SECONDS = 8_192;

  private static final long UNLIMITED = 4L << 30;
  private static final long MAX_SLEEP_NS = SECOND_NS / 10;

  private final World world;
  private final LongAdder bytesInPeriod = new LongAdder();

  /** In bytes a second, as are the next two. */
  private volatile long rate = UNLIMITED;

  private long overloadedRate = UNLIMITED;
  private long lastRate;
  private long periodStartNs;

  private final Headroom headroom;

  /** The bytes that have been admitted ahead of the rate, as of {@code debtNs}. */
  private double debt;

  private long debtNs;

  WriteThrottle(World world) {
    this.world = world;
    periodStartNs = world.nanoTime();
    debtNs = periodStartNs;
    headroom = new Headroom(world::nanoTime);
  }

  /** Call about once a second. */
  synchronized void update(FreeSpace space, boolean overloaded) {
    long elapsedNs = world.nanoTime() - periodStartNs;
    boolean ended = elapsedNs >= PERIOD_NS;
    if (ended) {
      lastRate = (long) ((double) bytesInPeriod.sumThenReset() * SECOND_NS / elapsedNs);
      periodStartNs += elapsedNs;
    }
    if (!overloaded) {
      overloadedRate = UNLIMITED;
    } else if (ended || overloadedRate == UNLIMITED) {
      overloadedRate = Math.max(MIN_OVERLOADED_RATE, lastRate / 2);
    }
    long kept = headroom.update(space);
    rate =
        Math.min(
            overloadedRate,
            kept == 0
                ? UNLIMITED
                : Math.max(
                    (space.freeBytes() - kept) / SECONDS_TO_FILL,
                    1 + space.capacityBytes() / SLOWEST_SECONDS));
  }

  /**
   * Waits for the turn of a write. The wait is bounded by the writes that are under way.
   *
   * @param overwrites is asked only if the write would have to wait
   */
  void admit(int bytes, Calls.Call<Boolean, AshlarException> overwrites) throws AshlarException {
    try {
      long waitNs = tryAdmit(bytes);
      if (waitNs > 0 && overwrites.run()) {
        for (; waitNs > 0; waitNs = tryAdmit(bytes)) {
          world.sleep(Math.min(waitNs, MAX_SLEEP_NS));
        }
      }
      bytesInPeriod.add(bytes);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.TIMEOUT, "The write was interrupted", e);
    }
  }

  /**
   * Returns 0, or else how long to wait. A short pause earns a credit, so that bursts below the
   * rate never wait.
   */
  private long tryAdmit(int bytes) {
    return rate < UNLIMITED ? take(bytes) : 0;
  }

  private synchronized long take(int bytes) {
    long now = world.nanoTime();
    debt = Math.max(-rate / 10.0, debt - (double) rate * (now - debtNs) / SECOND_NS);
    debtNs = now;
    if (debt > 0) {
      return 1 + (long) (debt * SECOND_NS / rate);
    }
    debt += bytes;
    return 0;
  }
}
