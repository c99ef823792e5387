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
 * Threads for work that may wait for a disk: each disk has its own, so that one that hangs holds up
 * no other. They are there only while there is work. Thread-safe.
 */
final class DiskThreads {
  /** In place of a disk's id, for work that waits for no disk. */
  static final long NO_DISK = 0;

  private final World world;
  private final String name;
  private final int threads;
  private final int waiting;
  private final Map<Long, ExecutorService> pools = new HashMap<>();
  private boolean ended;

  /**
   * @param threads of each disk
   * @param waiting jobs that may wait for each disk
   */
  DiskThreads(World world, String name, int threads, int waiting) {
    this.world = world;
    this.name = name;
    this.threads = threads;
    this.waiting = waiting;
  }

  /**
   * Runs a job after those that came before it for the same disk. Does not block.
   *
   * @param disk of this server: its threads are remembered for good
   * @throws RejectedExecutionException if too many wait, or after the end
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

  /** Ends as {@link Pools#stop} does. */
  boolean stop() {
    return end(Pools::stop);
  }

  /** Ends as {@link Pools#finish} does. */
  boolean finish() {
    return end(Pools::finish);
  }

  private boolean end(Predicate<ExecutorService> how) {
    List<ExecutorService> all;
    synchronized (this) {
      ended = true;
      all = List.copyOf(pools.values());
    }
    boolean done = true;
    for (ExecutorService pool : all) {
      done &= how.test(pool);
    }
    return done;
  }
}
