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
import org.junit.jupiter.params.provider.CsvSource;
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
            commits.flush(0);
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

  @ParameterizedTest
  @CsvSource({"4096, 16, 16", "524288, 8, 8", "1048576, 8, 4", "4194304, 1, 1"})
  void onlyLargeWritesFormTwoBatches(long bytes, int writers, int wanted) {
    FlushBatchSize size = new FlushBatchSize();
    size.observe(bytes, writers);
    assertEquals(wanted, size.wanted());
  }

  @Test
  void singleWriterWaitsForNoOther() {
    FlushBatchSize size = new FlushBatchSize();
    size.observe(1 << 20, 8);
    size.closed();
    size.observe(1 << 20, 1);
    size.closed();
    size.observe(1 << 20, 1);
    assertEquals(1, size.wanted());
  }

  @Test
  void batchesThatEndTogetherKeepTheirSize() {
    FlushBatchSize size = new FlushBatchSize();
    size.observe(1 << 20, 4);
    size.closed();
    size.observe(1 << 20, 8);
    size.closed();
    size.observe(1 << 20, 1);
    assertEquals(4, size.wanted());
  }
}
