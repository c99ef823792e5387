package dev.ashlar.volume.engine;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Watches the free space that the garbage of volumes, and the copies that remove it, are to leave
 * to the other clients. If that does not return, data has taken it, and it is given up until there
 * is ample space again. Not thread-safe.
 */
public final class Headroom {
  private static final int CAPACITY_DIVISOR = 16;
  private static final long MAX_BYTES = 4L << 30;

  /** Several times as long as freed space takes to return. */
  private static final long RETURN_NS = Duration.ofSeconds(90).toNanos();

  private final LongSupplier clockNs;
  private long presentNs;

  public Headroom(LongSupplier clockNs) {
    this.clockNs = clockNs;
    presentNs = clockNs.getAsLong();
  }

  /** Returns the bytes to leave free, or 0 if they have been given up. */
  public long update(FreeSpace space) {
    long bytes = Math.min(space.capacityBytes() / CAPACITY_DIVISOR, MAX_BYTES);
    boolean taken = clockNs.getAsLong() - presentNs > RETURN_NS;
    if (space.freeBytes() > (taken ? 2 * bytes : bytes)) {
      presentNs = clockNs.getAsLong();
      return bytes;
    }
    return taken ? 0 : bytes;
  }
}
