package dev.ashlar.block.nbd;

import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the thread for each request of a connection. Normally each gets a virtual thread. While
 * the client sends one quick request at a time, a platform thread receives them and runs them
 * itself, which saves the handoff to another thread. If such a request stalls, the connection's own
 * thread resumes receiving, so later requests wait for at most twice {@link #STALL_NS}.
 */
final class Dispatcher {
  /** So many requests in a row must have been quick and alone. */
  private static final int MIN_STREAK = 8;

  /** A slow request shortens the streak by this much, so that a few of them end no long one. */
  private static final int SLOW_PENALTY = 8;

  private static final int MAX_STREAK = 64;

  /** Less than the seek of a hard disk, where requests must overlap. */
  private static final long QUICK_NS = 4_000_000;

  private static final long STALL_NS = 10_000_000;

  /** One of so many requests gets a virtual thread, which shows if others arrive meanwhile. */
  private static final int PROBE_INTERVAL = 32;

  private static final long NONE = 0;
  private static final long STALLED = -1;

  /** Receives requests. One thread at a time calls it. */
  interface Source {
    /** The next request, which must call {@link #answering}; null at the end of the input. */
    @Nullable Runnable next() throws IOException;
  }

  private final LongSupplier clock;
  private final AtomicInteger unanswered = new AtomicInteger();
  private volatile long answeredNs;

  // Owned by the thread that receives.
  private long arrivedNs;
  private int streak;

  Dispatcher(LongSupplier clock) {
    this.clock = clock;
  }

  /** Returns at the end of the input. Requests may still be running then. */
  void run(Source source) throws IOException {
    for (Runnable request = source.next(); request != null; request = source.next()) {
      boolean serial = arrived();
      spawn(request);
      if (serial && !new InlineRun(source).supervise()) {
        return;
      }
    }
  }

  /** A request calls this before it sends its reply, upon which the client may send the next. */
  void answering() {
    answeredNs = clock.getAsLong();
    unanswered.decrementAndGet();
  }

  /** Notes a request, and returns whether the client seems to send one at a time. */
  private boolean arrived() {
    boolean alone = unanswered.getAndIncrement() == 0;
    int change = answeredNs - arrivedNs < QUICK_NS ? 1 : -SLOW_PENALTY;
    arrivedNs = clock.getAsLong();
    streak = alone ? Math.clamp(streak + change, 0, MAX_STREAK) : 0;
    return streak >= MIN_STREAK;
  }

  private static void spawn(Runnable request) {
    RealWorld.INSTANCE.startLight("nbd-request", request);
  }

  /** A period in which one platform thread receives and runs the requests. */
  private final class InlineRun {
    private final Source source;

    /** Completed with whether the input goes on. */
    private final CompletableFuture<Boolean> ended = new CompletableFuture<>();

    /** The number of the request that the platform thread is running. */
    private final AtomicLong running = new AtomicLong(NONE);

    private final World.Signal changed = RealWorld.INSTANCE.signal();

    InlineRun(Source source) {
      this.source = source;
    }

    /** Returns whether the caller has to go on receiving. */
    boolean supervise() throws IOException {
      try {
        new WorkerThread("nbd-inline").start(this::receive);
      } catch (OutOfMemoryError e) { // no thread could be started
        return true;
      }
      try {
        while (true) {
          if (running.get() == NONE) {
            var _ = changed.await(Long.MAX_VALUE); // idle connections have no timeout
          }
          long seen = running.get();
          try {
            return ended.get(STALL_NS, TimeUnit.NANOSECONDS);
          } catch (TimeoutException e) {
            if (seen != NONE && running.compareAndSet(seen, STALLED)) {
              return true;
            }
          }
        }
      } catch (ExecutionException e) {
        throw e.getCause() instanceof IOException cause ? cause : new IOException(e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException();
      }
    }

    private void receive() {
      try {
        for (long number = 1; !ended.isDone(); number++) {
          Runnable request = source.next();
          if (request == null) {
            ended.complete(false);
          } else if (!arrived()) {
            spawn(request);
            ended.complete(true);
          } else if (number % PROBE_INTERVAL == 0) {
            spawn(request);
          } else {
            running.set(number);
            changed.raise();
            request.run();
            if (!running.compareAndSet(number, NONE)) {
              return;
            }
          }
        }
      } catch (IOException | RuntimeException | Error e) {
        ended.completeExceptionally(e);
      } finally {
        changed.raise();
      }
    }
  }
}
