package dev.ashlar.chunkserver.disks;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Admission queue for client writes to one disk. Writes that do not fit in the disk's own queue
 * wait here in FIFO order, so that a busy disk slows writers down instead of making them abandon
 * blocks. A write is rejected only when this queue is full too. Thread-safe; never blocks.
 */
public final class WriteAdmissionQueue {
  /** The clients' share of the disk's queue; the rest is reserved for rebuilds and deletions. */
  static final long MAX_IN_FLIGHT_BYTES = 40L << 20;

  static final int MAX_IN_FLIGHT_OPERATIONS = 2_048;
  private static final int WAITING_OPERATIONS = 16_384;

  private final LongSupplier waitingLimit;
  private final Deque<Waiting<?>> waiting = new ArrayDeque<>();
  private long waitingBytes;
  private long bytesAtDisk;
  private int operationsAtDisk;
  private boolean pumping;

  /**
   * @param waitingLimit the maximum number of queued bytes, which changes with the number of disks
   */
  WriteAdmissionQueue(LongSupplier waitingLimit) {
    this.waitingLimit = waitingLimit;
  }

  private record Waiting<T>(
      long bytes, Supplier<CompletableFuture<T>> operation, CompletableFuture<T> answer) {}

  /**
   * Queues an operation. Operations start in the order of submission.
   *
   * @param operation submits work to the disk without blocking; run at most once, on this thread or
   *     on one that completes another operation
   * @return the operation's result, or RETRY if the queue is full
   */
  public <T> CompletableFuture<T> submit(long bytes, Supplier<CompletableFuture<T>> operation) {
    Waiting<T> w = new Waiting<>(bytes, operation, new CompletableFuture<>());
    synchronized (this) {
      if (waitingBytes + bytes > waitingLimit.getAsLong() || waiting.size() >= WAITING_OPERATIONS) {
        return CompletableFuture.failedFuture(
            new AshlarException(
                ErrorCode.RETRY, "The write queue of this disk is full: try again soon"));
      }
      waiting.add(w);
      waitingBytes += bytes;
      startAdmitted();
    }
    return w.answer();
  }

  private synchronized void startAdmitted() {
    if (pumping) {
      return;
    }
    pumping = true;
    try {
      Waiting<?> next = waiting.peek();
      while (next != null && fits(next.bytes())) {
        waiting.remove();
        waitingBytes -= next.bytes();
        start(next);
        next = waiting.peek();
      }
    } finally {
      pumping = false;
    }
  }

  private boolean fits(long bytes) {
    return operationsAtDisk == 0
        || operationsAtDisk < MAX_IN_FLIGHT_OPERATIONS
            && bytesAtDisk + bytes <= MAX_IN_FLIGHT_BYTES;
  }

  private <T> void start(Waiting<T> w) {
    bytesAtDisk += w.bytes();
    operationsAtDisk++;
    CompletableFuture<T> started;
    try {
      started = w.operation().get();
    } catch (RuntimeException e) {
      started = CompletableFuture.failedFuture(e);
    }
    var _ =
        started.whenComplete((result, error) -> {
          releaseCapacity(w.bytes());
          if (error == null) {
            w.answer().complete(result);
          } else {
            w.answer().completeExceptionally(error);
          }
          startAdmitted();
        });
  }

  private synchronized void releaseCapacity(long bytes) {
    bytesAtDisk -= bytes;
    operationsAtDisk--;
  }
}
