package dev.ashlar.master.raft.apply;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.raft.log.Entry;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

final class ApplyLoopTest {
  private static final int ENTRIES = 200;

  /** At startup, the Raft library reads the log much faster than its entries are applied. */
  @Test
  @Timeout(60)
  void queueIsBoundedByBytes() throws Exception {
    CountDownLatch slow = new CountDownLatch(1);
    AtomicInteger applied = new AtomicInteger();
    LogApplier applier =
        (WriteTxn txn, long timeNs, byte[] command) -> {
          await(slow);
          applied.incrementAndGet();
          return new byte[0];
        };
    AtomicInteger taken = new AtomicInteger();
    byte[] entry = new Entry(1, List.of(new byte[1 << 20])).encode();
    try (ApplyLoop loop =
        new ApplyLoop("test", new MemoryStore(), applier, (why, cause) -> slow.countDown())) {
      Thread library =
          Thread.ofPlatform()
              .start(() -> {
                for (int i = 1; i <= ENTRIES; i++) {
                  var _ = loop.submit(new Applied(1, i), ByteBuffer.wrap(entry), false);
                  taken.incrementAndGet();
                }
              });
      while (library.isAlive()
          && (taken.get() < 60 || library.getState() != Thread.State.TIMED_WAITING)) {
        Thread.onSpinWait();
      }
      assertTrue(taken.get() < 70, taken + " of 1 MiB were taken");
      slow.countDown();
      library.join();
      loop.barrier().join();
      assertTrue(applied.get() == ENTRIES, applied + " applied");
    }
  }

  private static void await(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }
}
