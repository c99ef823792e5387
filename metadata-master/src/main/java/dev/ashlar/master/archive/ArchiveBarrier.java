package dev.ashlar.master.archive;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/** Lets actions wait until the archive has the state on which they were decided. Thread-safe. */
final class ArchiveBarrier {
  private static final int MAX_WAITERS = 16_384;

  /** Below the timeout of the requests whose replies wait. */
  private static final long TIMEOUT_NS = Duration.ofSeconds(5).toNanos();

  private record Waiter(long index, long sinceNs, CompletableFuture<Boolean> done) {}

  private final LongSupplier clockNs;
  private final List<Waiter> waiters = new ArrayList<>();
  private long archivedIndex = -1;

  ArchiveBarrier(LongSupplier clockNs) {
    this.clockNs = clockNs;
  }

  /** Completes with whether the archive has reached the index in time. Never fails. */
  synchronized CompletableFuture<Boolean> await(long index) {
    if (index <= archivedIndex || waiters.size() == MAX_WAITERS) {
      return CompletableFuture.completedFuture(index <= archivedIndex);
    }
    Waiter waiter = new Waiter(index, clockNs.getAsLong(), new CompletableFuture<>());
    waiters.add(waiter);
    return waiter.done;
  }

  /** Ends the waits that have succeeded or expired. */
  void update(long index) {
    long now = clockNs.getAsLong();
    end(index, waiter -> waiter.index <= index || now - waiter.sinceNs >= TIMEOUT_NS);
  }

  void close() {
    end(-1, _ -> true);
  }

  private void end(long index, Predicate<Waiter> ends) {
    List<Waiter> ended;
    synchronized (this) {
      archivedIndex = index;
      ended = waiters.stream().filter(ends).toList();
      waiters.removeIf(ends);
    }
    ended.forEach(waiter -> waiter.done.complete(waiter.index <= index));
  }
}
