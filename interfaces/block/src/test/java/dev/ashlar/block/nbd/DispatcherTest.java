package dev.ashlar.block.nbd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.EOFException;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A request counts as quick unless its test advances the clock. */
@Timeout(120)
class DispatcherTest {
  private final AtomicLong clock = new AtomicLong();
  private final Dispatcher dispatcher = new Dispatcher(clock::get);
  private final Semaphore window = new Semaphore(1);
  private final AtomicInteger sent = new AtomicInteger();
  private final AtomicInteger inline = new AtomicInteger();

  /** A client that sends its next request once the window has room. */
  private Runnable next(IntConsumer work) {
    window.acquireUninterruptibly();
    int number = sent.getAndIncrement();
    return () -> {
      inline.addAndGet(Thread.currentThread().isVirtual() ? 0 : 1);
      work.accept(number);
      dispatcher.answering();
      window.release();
    };
  }

  @Test
  void serialRequestsRunOnTheThreadThatReceivesThem() throws IOException {
    dispatcher.run(() -> sent.get() == 1_000 ? null : next(_ -> {}));
    assertTrue(inline.get() > 500, inline + " did");
  }

  @Test
  void serialRequestsStayOnThatThreadIfAFewAreSlow() throws IOException {
    IntConsumer work = number -> clock.addAndGet(number % 12 == 11 ? 50_000_000 : 0);
    dispatcher.run(() -> sent.get() == 1_000 ? null : next(work));
    assertTrue(inline.get() > 500, inline + " did");
  }

  @Test
  void aStalledRequestDoesNotHoldUpLaterOnes() throws IOException {
    CompletableFuture<Boolean> overtaken = new CompletableFuture<>();
    AtomicInteger stalled = new AtomicInteger(-1);
    IntConsumer work =
        number -> {
          if (!Thread.currentThread().isVirtual() && stalled.compareAndSet(-1, number)) {
            window.release();
            overtaken.join();
          } else if (stalled.get() >= 0) {
            overtaken.complete(true);
          }
        };
    dispatcher.run(() -> sent.get() == 100 ? null : next(work));
    assertTrue(overtaken.join());
    assertEquals(100, sent.get());
  }

  @Test
  void aFailureOfTheInputEndsTheRun() {
    IOException failure = new EOFException();
    Thread caller = Thread.currentThread();
    Dispatcher.Source source =
        () -> {
          if (!Thread.currentThread().equals(caller)) {
            throw failure;
          }
          return next(_ -> {});
        };
    assertSame(failure, assertThrows(IOException.class, () -> dispatcher.run(source)));
  }
}
