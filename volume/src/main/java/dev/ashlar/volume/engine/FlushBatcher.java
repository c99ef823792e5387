package dev.ashlar.volume.engine;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets concurrent writers share one flush. A client sends its next writes right after the replies,
 * so the first writer of a batch waits briefly for the others, and then flushes for all of them.
 * Thread-safe.
 */
final class FlushBatcher {
  /** A batch stops waiting after this fraction of a flush's duration without a new writer. */
  private static final int GAP_DIVISOR = 6;

  private static final long MAX_GAP_NS = 6_000_000;

  /** The longest wait for an earlier flush, so that the timeouts of an outage do not add up. */
  private static final long MAX_WAIT_NS = 1_000_000_000;

  private final class Batch {
    final long startNs = clock.getAsLong();
    final CompletableFuture<Boolean> flushed = new CompletableFuture<>();
    @Nullable AshlarException failure;
    int writers;
  }

  private final Calls.Action<AshlarException> flush;
  private final LongSupplier clock;
  private final ReentrantLock lock = new ReentrantLock();
  private final World.Signal changed;
  private final FlushBatchSize size = new FlushBatchSize();
  private @Nullable Batch open;
  private int flushingWriters;
  private long lastEventNs;

  /** A moving average. */
  private long flushNs;

  FlushBatcher(Calls.Action<AshlarException> flush, LongSupplier clock, World.Signal changed) {
    this.changed = changed;
    this.flush = flush;
    this.clock = clock;
  }

  /**
   * Returns after a flush that began after the call.
   *
   * @param bytes the size of the caller's write
   */
  void flush(long bytes) throws AshlarException {
    Batch batch;
    boolean leads;
    lock.lock();
    try {
      leads = open == null;
      batch = open == null ? new Batch() : open;
      open = batch;
      lastEventNs = clock.getAsLong();
      size.observe(bytes, ++batch.writers + flushingWriters);
      if (leads) {
        gather(batch);
      } else if (batch.writers >= size.wanted()) {
        changed.raise();
      }
    } finally {
      lock.unlock();
    }
    if (leads) {
      lead(batch);
    } else if (!batch.flushed.join()) { // bounded by the timeout of the leader's flush
      if (batch.failure != null) {
        throw batch.failure;
      }
      flush.run(); // the leader's thread has failed, not the device
    }
  }

  private void gather(Batch batch) {
    try {
      long gapNs = Math.min(flushNs / GAP_DIVISOR, MAX_GAP_NS);
      while (batch.writers < size.wanted()) {
        long leftNs =
            (flushingWriters > 0 ? batch.startNs + MAX_WAIT_NS : lastEventNs + gapNs)
                - clock.getAsLong();
        if (leftNs <= 0) {
          break;
        }
        lock.unlock();
        try {
          var _ = changed.await(leftNs);
        } finally {
          lock.lock();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    open = null;
    size.closed();
    flushingWriters += batch.writers;
  }

  private void lead(Batch batch) throws AshlarException {
    long startNs = clock.getAsLong();
    boolean flushed = false;
    try {
      flush.run();
      flushed = true;
    } catch (AshlarException e) {
      batch.failure = Thread.currentThread().isInterrupted() ? null : e;
      throw e;
    } finally {
      lock.lock();
      try {
        lastEventNs = clock.getAsLong();
        flushNs += (lastEventNs - startNs - flushNs) / 4;
        flushingWriters -= batch.writers;
        changed.raise();
      } finally {
        lock.unlock();
      }
      batch.flushed.complete(flushed);
    }
  }
}
