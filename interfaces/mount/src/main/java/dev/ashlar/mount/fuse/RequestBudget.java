package dev.ashlar.mount.fuse;

import java.util.concurrent.atomic.AtomicInteger;

/**
 * Bounds the memory of one file system's requests. The file systems that have requests divide a
 * total among themselves, but each waits only for its own. Thread-safe.
 */
final class RequestBudget {
  private static final long TOTAL_BYTES = 32 << 20;

  /** Stands for the thread of a request. */
  private static final int MIN_REQUEST_BYTES = 128 << 10;

  private static final AtomicInteger BUSY = new AtomicInteger();

  private long usedBytes;

  /** Waits for earlier requests, which have timeouts of their own. */
  synchronized void acquire(int bytes) throws InterruptedException {
    int charge = Math.max(bytes, MIN_REQUEST_BYTES);
    while (usedBytes > 0 && usedBytes + charge > TOTAL_BYTES / BUSY.get()) {
      wait();
    }
    if (usedBytes == 0) {
      BUSY.incrementAndGet();
    }
    usedBytes += charge;
  }

  synchronized void release(int bytes) {
    usedBytes -= Math.max(bytes, MIN_REQUEST_BYTES);
    if (usedBytes == 0) {
      BUSY.decrementAndGet();
    }
    notifyAll();
  }
}
