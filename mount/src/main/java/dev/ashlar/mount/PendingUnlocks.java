package dev.ashlar.mount;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Running unlocks of closed files. close(2) does not wait for them, so later lock requests do.
 * Thread-safe.
 */
final class PendingUnlocks {
  /** Closed when the unlock has ended. */
  interface Unlock extends AutoCloseable {
    @Override
    void close();
  }

  private final Duration timeout;
  private final Map<CountDownLatch, Long> inodes = new ConcurrentHashMap<>();

  PendingUnlocks(Duration timeout) {
    this.timeout = timeout;
  }

  Unlock begin(long inode) {
    CountDownLatch done = new CountDownLatch(1);
    inodes.put(done, inode);
    return () -> {
      inodes.remove(done);
      done.countDown();
    };
  }

  /** Waits for the unlocks of one file, and fails after the timeout. */
  void await(long inode) throws IOException {
    long deadlineNs = System.nanoTime() + timeout.toNanos();
    try {
      for (Map.Entry<CountDownLatch, Long> unlock : inodes.entrySet()) {
        if (unlock.getValue() == inode
            && !unlock.getKey().await(deadlineNs - System.nanoTime(), TimeUnit.NANOSECONDS)) {
          throw new IOException(
              "An earlier unlock did not finish within "
                  + timeout.toSeconds()
                  + " s: check that the cluster is reachable");
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted while locking", e);
    }
  }
}
