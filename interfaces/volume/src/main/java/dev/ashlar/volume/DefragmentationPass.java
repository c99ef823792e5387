package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.Deadline;
import dev.ashlar.volume.engine.Volume;
import java.nio.ByteBuffer;
import java.time.Duration;

/**
 * Decides when to search the map of one volume for fragments, and keeps the place. For one thread.
 */
final class DefragmentationPass {
  /** A volume must have been idle for this long. */
  static final long QUIET_NS = Duration.ofSeconds(10).toNanos();

  /** A pass is due when the log has grown by this fraction of the volume's size. */
  private static final int GROWTH_DIVISOR = 64;

  /** It is also due after this time, because snapshots may have gone or space may be free. */
  private static final long INTERVAL_NS = Duration.ofDays(1).toNanos();

  private static final long STRIDE_BYTES = 1L << 30;
  private static final Duration MAX_SEARCH = Duration.ofSeconds(1);

  private final World world;
  private final DefragmentationBudget budget;
  private boolean running;
  private long offset;
  private long startNs;
  private long startLogBytes;

  DefragmentationPass(Catalog catalog) {
    world = catalog.world;
    budget = catalog.defragmentation;
    startNs = world.nanoTime() - INTERVAL_NS;
  }

  boolean isRunning() {
    return running;
  }

  void startIfDue(long logBytes, long volumeBytes) {
    if (!running
        && (world.nanoTime() - startNs >= INTERVAL_NS
            || logBytes - startLogBytes > volumeBytes / GROWTH_DIVISOR)) {
      running = true;
      offset = 0;
      startNs = world.nanoTime();
      startLogBytes = logBytes;
    }
  }

  /** Advances for a moment if the budget allows, and returns whether it has reached a fragment. */
  boolean search(Volume volume, long sharedLogBytes) throws AshlarException {
    if (!running || !budget.isAvailable()) {
      return false;
    }
    long beganNs = world.nanoTime();
    Deadline deadline = new Deadline(world, MAX_SEARCH);
    do {
      long from = offset;
      long to = from + STRIDE_BYTES;
      offset = to; // a failure skips the range
      running = to < volume.size();
      offset = volume.nextFragmented(from, to, sharedLogBytes);
      if (offset < to) {
        running = true;
        return true; // the rewrite must not have to wait
      }
    } while (running && !deadline.expired());
    budget.charge(beganNs);
    return false;
  }

  /** Rewrites one buffer of fragments, if the budget allows. */
  void rewrite(Volume volume) throws AshlarException {
    ByteBuffer buffer = budget.tryAcquire();
    if (buffer == null) {
      return;
    }
    long beganNs = world.nanoTime();
    try {
      long from = offset;
      offset += 1 << 20; // an unreadable unit must not stop the pass
      offset = volume.defragment(from, from + STRIDE_BYTES, buffer);
      volume.flush();
    } finally {
      budget.charge(beganNs);
      budget.release();
    }
  }

  /** Charges cleaning that began at this time, because a pass causes most of it. */
  void noteCleaned(long beganNs) {
    if (running) {
      budget.charge(beganNs);
    }
  }
}
