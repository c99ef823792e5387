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

  private record Waiter(long index, long endNs, CompletableFuture<Boolean> done) {}

  private final LongSupplier clockNs;
  private final List<Waiter> waiters = new ArrayList<>();
  private long archivedIndex = -1;

  ArchiveBarrier(LongSupplier clockNs) {
    this.clockNs = clockNs;
  }

  /** Completes with whether the archive has reached the index in time. Never fails. */
  synchronized CompletableFuture<Boolean> await(long index, Duration timeout) {
    if (index <= archivedIndex || waiters.size() == MAX_WAITERS) {
      return CompletableFuture.completedFuture(index <= archivedIndex);
    }
    Waiter waiter =
        new Waiter(index, clockNs.getAsLong() + timeout.toNanos(), new CompletableFuture<>());
    waiters.add(waiter);
    return waiter.done;
  }

  /** Ends the waits that have succeeded or expired. */
  void update(long index) {
    long now = clockNs.getAsLong();
    end(index, waiter -> waiter.index <= index || now - waiter.endNs >= 0);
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
