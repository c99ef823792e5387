package dev.ashlar.cli.process;

import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Limits the garbage of a master, or that of a gateway to its {@code --memory}. The serial
 * collector grows the heap to its maximum before a full collection, which is also what frees
 * dropped direct buffers. A smaller maximum would do the same, but would turn a peak into a crash.
 */
public final class GarbageLimit {
  private static final Duration POLL = Duration.ofMillis(100);

  /** Larger than the young generation, whose garbage needs no full collection. */
  private static final long MIN_GARBAGE_BYTES = 64L << 20;

  private final long garbageBytes;
  private final LongSupplier usedBytes;
  private final Runnable collect;

  /** The lowest use since the last full collection. */
  private long liveBytes;

  GarbageLimit(long memoryBytes, LongSupplier usedBytes, Runnable collect) {
    garbageBytes = Math.max(MIN_GARBAGE_BYTES, memoryBytes);
    this.usedBytes = usedBytes;
    this.collect = collect;
  }

  /** Watches the heap and the direct buffers until the process ends. */
  public static void start(long memoryBytes) {
    Runtime runtime = Runtime.getRuntime();
    List<BufferPoolMXBean> pools = ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class);
    LongSupplier used =
        () ->
            runtime.totalMemory()
                - runtime.freeMemory()
                + pools.stream().mapToLong(BufferPoolMXBean::getMemoryUsed).sum();
    GarbageLimit limit = new GarbageLimit(memoryBytes, used, System::gc);
    new WorkerThread("garbage-limit").every(POLL, limit::check);
  }

  /** Runs a full collection if memory use exceeds the live data by the allowed garbage. */
  void check() {
    long used = usedBytes.getAsLong();
    liveBytes = Math.min(liveBytes, used);
    if (used > Math.max(liveBytes, 2 * garbageBytes) + garbageBytes) {
      collect.run();
      liveBytes = usedBytes.getAsLong();
    }
  }
}
