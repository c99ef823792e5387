package dev.ashlar.chunkserver.scheduling;

import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.World;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * One thread pool per disk for work that may block on I/O, so that a hung disk delays no other.
 * Idle threads exit. Thread-safe.
 */
public final class PerDiskExecutor {
  /** A pseudo disk id for work that touches no disk. */
  public static final long NO_DISK = 0;

  private static final long STOP_SECONDS = 10;

  private final World world;
  private final String name;
  private final int threads;
  private final int waiting;
  private final Map<Long, ExecutorService> pools = new HashMap<>();
  private boolean ended;

  /**
   * @param threads the number of threads per disk
   * @param waiting the queue capacity per disk
   */
  public PerDiskExecutor(World world, String name, int threads, int waiting) {
    this.world = world;
    this.name = name;
    this.threads = threads;
    this.waiting = waiting;
  }

  /**
   * Queues a job behind the earlier jobs of the same disk. Does not block.
   *
   * @param disk must be a disk of this server, because its pool is never removed
   * @return false if the queue is full or the executor is shut down
   */
  public boolean offer(long disk, Runnable job) {
    try {
      pool(disk).execute(job);
      return true;
    } catch (RejectedExecutionException | OutOfMemoryError e) { // OOM: no native thread
      return false;
    }
  }

  private synchronized ExecutorService pool(long disk) {
    if (ended) {
      throw new RejectedExecutionException(name + " has ended");
    }
    return pools.computeIfAbsent(
        disk, d -> world.pool(name + "-" + DiskName.id(d), threads, waiting));
  }

  /**
   * Discards queued jobs and waits a limited time for running ones. It does not interrupt them,
   * because an interrupt closes file channels that other readers share. Returns whether all threads
   * have ended.
   */
  public boolean stop() {
    return shutDown(true);
  }

  /** As {@link #stop}, but the queued jobs still run. */
  public boolean finish() {
    return shutDown(false);
  }

  private boolean shutDown(boolean discardQueued) {
    List<ExecutorService> all;
    synchronized (this) {
      ended = true;
      all = List.copyOf(pools.values());
    }
    boolean done = true;
    for (ExecutorService pool : all) {
      // First, because only the shutdown wakes a thread that waits for one of these jobs.
      if (discardQueued && pool instanceof ThreadPoolExecutor executor) {
        executor.getQueue().clear();
      }
      pool.shutdown();
      try {
        done &= pool.awaitTermination(STOP_SECONDS, TimeUnit.SECONDS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        done &= pool.isTerminated();
      }
    }
    return done;
  }
}
