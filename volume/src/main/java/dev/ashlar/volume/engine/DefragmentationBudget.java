package dev.ashlar.volume.engine;

import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets the volumes of one process defragment one at a time, and for a quarter of the time in all.
 * Thread-safe.
 */
public final class DefragmentationBudget {
  private static final int TIME_DIVISOR = 4;

  /** The more it reads at once, the closer together the pieces are on the disks. */
  private static final int BUFFER_BYTES =
      Math.clamp(Runtime.getRuntime().maxMemory() / 16, 1 << 20, 32 << 20);

  private final LongSupplier clockNs;
  private long resumeNs;
  private boolean inUse;
  private WeakReference<@Nullable ByteBuffer> buffer = new WeakReference<>(null);

  public DefragmentationBudget(LongSupplier clockNs) {
    this.clockNs = clockNs;
    resumeNs = clockNs.getAsLong();
  }

  public synchronized boolean isAvailable() {
    return !inUse && clockNs.getAsLong() - resumeNs >= 0;
  }

  /** Returns null if the caller must wait. Otherwise it must call {@link #release}. */
  synchronized @Nullable ByteBuffer tryAcquire() {
    if (!isAvailable()) {
      return null;
    }
    ByteBuffer held = buffer.get();
    held = held != null ? held : ByteBuffer.allocate(BUFFER_BYTES);
    buffer = new WeakReference<>(held);
    inUse = true;
    return held;
  }

  synchronized void release() {
    inUse = false;
  }

  /** Charges the time since the start of some work, so many times. */
  synchronized void charge(long startNs, int weight) {
    resumeNs =
        (resumeNs - startNs > 0 ? resumeNs : startNs)
            + (clockNs.getAsLong() - startNs) * TIME_DIVISOR * weight;
  }
}
