package dev.ashlar.volume.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
final class FlushBatcherTest {
  private final AtomicInteger flushes = new AtomicInteger();
  private final Semaphore flushing = new Semaphore(0);
  private final Semaphore gate = new Semaphore(0);
  private final Semaphore arrivals = new Semaphore(0);
  private final Set<Thread> arrived = ConcurrentHashMap.newKeySet();

  // The model: writes are numbered, and a flush makes those durable that preceded its start.
  private final AtomicInteger written = new AtomicInteger();
  private final AtomicInteger durable = new AtomicInteger();

  private volatile boolean failing;
  private long nowNs;
  private final FlushBatcher commits =
      new FlushBatcher(this::flush, this::frozenClock, RealWorld.INSTANCE.signal());

  private record Writer(Thread thread, FutureTask<Boolean> isDurable) {
    ErrorCode failure() {
      return ((AshlarException) assertThrows(ExecutionException.class, isDurable::get).getCause())
          .code();
    }
  }

  private void flush() throws AshlarException {
    int covered = written.get();
    flushes.incrementAndGet();
    flushing.release();
    try {
      gate.acquire();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.TIMEOUT, "interrupted", e);
    }
    if (failing) {
      throw new AshlarException(ErrorCode.NO_SPACE, "full");
    }
    durable.accumulateAndGet(covered, Math::max);
  }

  /**
   * No wait times out. A writer first reads the clock under the lock with which it joins a batch.
   */
  private long frozenClock() {
    if (arrived.add(Thread.currentThread())) {
      arrivals.release();
    }
    return 0;
  }

  /**
   * Starts writers. The first is in a flush by itself, and the second leads the batch of the rest.
   */
  private List<Writer> start(int count) {
    List<Writer> writers = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      FutureTask<Boolean> write =
          new FutureTask<>(() -> {
            int number = written.incrementAndGet();
            commits.flush();
            return durable.get() >= number;
          });
      writers.add(new Writer(Thread.ofPlatform().daemon().start(write), write));
      arrivals.acquireUninterruptibly();
      flushing.acquireUninterruptibly(i == 0 ? 1 : 0);
    }
    return writers;
  }

  private static void assertDurable(List<Writer> writers) throws Exception {
    for (Writer writer : writers) {
      assertTrue(writer.isDurable.get(), "A write was acknowledged before it was durable");
    }
  }

  @Test
  void writersThatArriveDuringAFlushShareTheNextOne() throws Exception {
    List<Writer> writers = start(8);
    gate.release(100);
    assertDurable(writers);
    assertEquals(2, flushes.get());
  }

  @Test
  void failedFlushFailsEveryWriterOfItsBatch() {
    List<Writer> writers = start(4);
    failing = true;
    gate.release(100);
    writers.forEach(writer -> assertEquals(ErrorCode.NO_SPACE, writer.failure()));
    assertEquals(2, flushes.get());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void followersOfAnInterruptedLeaderFlushForThemselves(boolean duringItsFlush) throws Exception {
    List<Writer> writers = start(4);
    Writer leader = writers.remove(1);
    if (duringItsFlush) {
      gate.release();
      flushing.acquire();
    }
    leader.thread.interrupt();
    assertEquals(ErrorCode.TIMEOUT, leader.failure());
    gate.release(100);
    assertDurable(writers);
  }

  /**
   * Runs the commits of eight writers, with occasional stalls. Returns the mean time per write
   * without the stalls.
   */
  private double timePerWrite(
      FlushBatchSize size, long inFullBatchNs, long inHalfBatchNs, int commits) {
    long writes = 0;
    long totalNs = 0;
    for (int i = 0; i < commits; i++) {
      size.observe(8);
      int writers = size.wanted();
      size.closed();
      long tookNs = writers * (writers == 8 ? inFullBatchNs : inHalfBatchNs);
      writes += writers;
      totalNs += tookNs;
      nowNs += tookNs + (i % 50 == 7 ? 8_000 : 0);
      size.committed(writers, nowNs);
    }
    return (double) totalNs / writes;
  }

  @Test
  void batchSizeFollowsTheHigherThroughputDespiteStalls() {
    FlushBatchSize size = new FlushBatchSize();
    assertEquals(100, timePerWrite(size, 100, 200, 2_000), 10);
    assertEquals(100, timePerWrite(size, 150, 100, 10_000), 10, "after the disks have changed");
  }

  @Test
  void batchSizeRecoversFromATrialThatRanInAQuietMoment() {
    FlushBatchSize size = new FlushBatchSize();
    do {
      var _ = timePerWrite(size, 200, 100, 2);
      size.observe(8);
    } while (size.wanted() < 8);
    var _ = timePerWrite(size, 10, 100, 12);
    assertEquals(100, timePerWrite(size, 200, 100, 2_000), 15);
  }

  @Test
  void streamSplitsItsWritersAfterItsFirstCommit() {
    FlushBatchSize size = new FlushBatchSize();
    var _ = timePerWrite(size, 100, 100, 1);
    assertEquals(4, size.wanted());
  }

  @Test
  void singleWriterWaitsForNoOther() {
    FlushBatchSize size = new FlushBatchSize();
    size.observe(8);
    size.closed();
    size.observe(1);
    size.closed();
    size.observe(1);
    assertEquals(1, size.wanted());
  }

  @Test
  void batchesThatEndTogetherKeepTheirSize() {
    FlushBatchSize size = new FlushBatchSize();
    size.observe(4);
    size.closed();
    size.observe(8);
    size.closed();
    size.committed(4, 4);
    size.committed(4, 4);
    size.observe(1);
    assertEquals(4, size.wanted());
  }
}
