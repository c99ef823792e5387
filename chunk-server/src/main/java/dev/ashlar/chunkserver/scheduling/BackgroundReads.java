package dev.ashlar.chunkserver.scheduling;

import dev.ashlar.protocol.World;

/**
 * Runs the reads of rebuilds and scrubs within the {@link BackgroundWindow}. They have their own
 * threads, so that a client's read never queues behind them. Thread-safe.
 */
public final class BackgroundReads {
  /** One, so that the adjacent reads of a rebuild reach the disk in order. */
  private static final int THREADS_PER_DISK = 1;

  private static final int QUEUE_PER_DISK = 4_096;

  private final BackgroundWindow window;
  private final World world;
  private final PerDiskExecutor threads;

  public BackgroundReads(String server, BackgroundWindow window, World world) {
    this.window = window;
    this.world = world;
    threads = new PerDiskExecutor(world, server + "-background", THREADS_PER_DISK, QUEUE_PER_DISK);
  }

  /** Queues a read as {@link PerDiskExecutor#offer} does. */
  public boolean offer(long disk, Runnable read) {
    long queuedAtNs = world.nanoTime();
    return threads.offer(
        disk,
        () -> {
          awaitWindow(queuedAtNs);
          read.run();
        });
  }

  private void awaitWindow(long queuedAtNs) {
    long delayNs = window.delayNs(world.nanoTime() - queuedAtNs);
    if (delayNs > 0) {
      try {
        world.sleep(delayNs);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt(); // the read fails and reports that to its caller
      }
    }
  }

  /** Completes the queued reads. Returns whether all threads have ended. */
  public boolean stop() {
    return threads.finish();
  }
}
