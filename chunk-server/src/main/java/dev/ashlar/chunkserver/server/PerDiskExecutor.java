package dev.ashlar.chunkserver.server;

import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.World;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Predicate;

/**
 * One thread pool per disk for work that may block on I/O, so that a hung disk delays no other.
 * Idle threads exit. Thread-safe.
 */
final class PerDiskExecutor {
  /** A pseudo disk id for work that touches no disk. */
  static final long NO_DISK = 0;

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
  PerDiskExecutor(World world, String name, int threads, int waiting) {
    this.world = world;
    this.name = name;
    this.threads = threads;
    this.waiting = waiting;
  }

  /**
   * Queues a job behind the earlier jobs of the same disk. Does not block.
   *
   * @param disk must be a disk of this server, because its pool is never removed
   * @throws RejectedExecutionException if the queue is full or the executor is shut down
   */
  void execute(long disk, Runnable job) {
    pool(disk).execute(job);
  }

  private synchronized ExecutorService pool(long disk) {
    if (ended) {
      throw new RejectedExecutionException(name + " has ended");
    }
    return pools.computeIfAbsent(
        disk, d -> world.pool(name + "-" + DiskName.id(d), threads, waiting));
  }

  /** Shuts down every pool with {@link ExecutorShutdown#stop}. */
  boolean stop() {
    return shutDownPools(ExecutorShutdown::stop);
  }

  /** Shuts down every pool with {@link ExecutorShutdown#finish}. */
  boolean finish() {
    return shutDownPools(ExecutorShutdown::finish);
  }

  private boolean shutDownPools(Predicate<ExecutorService> shutdown) {
    List<ExecutorService> all;
    synchronized (this) {
      ended = true;
      all = List.copyOf(pools.values());
    }
    boolean done = true;
    for (ExecutorService pool : all) {
      done &= shutdown.test(pool);
    }
    return done;
  }
}
