package dev.ashlar.mount;

import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Makes a lock request wait until the locks of files just closed on this mount are released. That
 * happens asynchronously, after close(2) has returned. Thread-safe.
 */
final class PendingUnlocks {
  /** Closed when the unlock has ended. */
  interface Unlock extends AutoCloseable {
    @Override
    void close();
  }

  /**
   * The kernel sends the release of a file soon after its last close, but does not tell which close
   * is the last.
   */
  private static final long RELEASE_DELAY_NS = 50_000_000;

  private record Close(long inode, long timeNs, CountDownLatch released) {}

  private final Map<Long, Close> closes = new ConcurrentHashMap<>();

  private final Map<CountDownLatch, Long> inodes = new ConcurrentHashMap<>();

  Unlock begin(long inode) {
    CountDownLatch done = new CountDownLatch(1);
    inodes.put(done, inode);
    return () -> {
      inodes.remove(done);
      done.countDown();
    };
  }

  /** Notes the close of a descriptor whose open file has locks. */
  void expect(long handle, long inode) {
    closes.compute(
        handle,
        (_, earlier) ->
            new Close(
                inode,
                System.nanoTime(),
                earlier == null ? new CountDownLatch(1) : earlier.released));
  }

  void released(long handle) {
    Close close = closes.remove(handle);
    if (close != null) {
      close.released.countDown();
    }
  }

  /**
   * Waits for the unlocks of one file. Each may publish writes first, and has its own time limit.
   */
  void await(long inode) throws IOException {

    try {
      for (Close close : closes.values()) {
        if (close.inode == inode) {
          var _ =
              close.released.await(
                  close.timeNs + RELEASE_DELAY_NS - System.nanoTime(), TimeUnit.NANOSECONDS);
        }
      }
      for (Map.Entry<CountDownLatch, Long> unlock : inodes.entrySet()) {
        if (unlock.getValue() == inode) {
          unlock.getKey().await();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted while locking", e);
    }
  }
}
