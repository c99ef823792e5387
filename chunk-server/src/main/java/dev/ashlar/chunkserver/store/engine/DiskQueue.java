package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The queue of operations for the disk's thread, bounded in number and in bytes. After it is
 * closed, every operation fails with the reason for closing. Thread-safe.
 */
final class DiskQueue {
  @FunctionalInterface
  interface Work<T> {
    T on(StoreWriter core) throws IOException;
  }

  /**
   * @param bytes the size of the payload that it holds
   * @param durable whether the reply must wait for a sync
   */
  record Operation<T>(Work<T> work, CompletableFuture<T> answer, long bytes, boolean durable) {
    /** Runs the operation without completing its future yet. */
    Outcome run(StoreWriter core) throws IOException {
      try {
        T result = work.on(core);
        return new Outcome(() -> answer.complete(result), bytes, durable);
      } catch (AshlarException e) {
        return new Outcome(() -> answer.completeExceptionally(e), bytes, false);
      }
    }
  }

  /**
   * An executed operation whose future is still to be completed.
   *
   * @param afterSync whether the completion must wait for a sync
   */
  record Outcome(Runnable answer, long bytes, boolean afterSync) {}

  private static final int MAX_BATCH = 1024;
  private static final int MAX_URGENT = 256;

  private final World world;
  private final World.Signal filled;
  private final ArrayDeque<Operation<?>> waiting = new ArrayDeque<>();
  private final ArrayDeque<Operation<?>> urgent = new ArrayDeque<>();
  private final long maxBytes;
  private final int maxOperations;
  private long bytes;
  private boolean ended;
  private @Nullable AshlarException closed;

  DiskQueue(World world, long maxBytes, int maxOperations) {
    this.world = world;
    filled = world.signal();
    this.maxBytes = maxBytes;
    this.maxOperations = maxOperations;
  }

  <T> CompletableFuture<T> submit(Work<T> work, long size, boolean durable) {
    return submit(work, size, durable, false);
  }

  /** Queues a small, durable operation that overtakes all others. */
  <T> CompletableFuture<T> submitUrgent(Work<T> work) {
    return submit(work, 0, true, true);
  }

  /** Takes the urgent operations, without waiting. */
  synchronized List<Operation<?>> takeUrgent() {
    List<Operation<?>> taken = List.copyOf(urgent);
    urgent.clear();
    return taken;
  }

  private synchronized <T> CompletableFuture<T> submit(
      Work<T> work, long size, boolean durable, boolean isUrgent) {
    AshlarException refusal = refusal(size, isUrgent);
    if (refusal != null) {
      return CompletableFuture.failedFuture(refusal);
    }
    CompletableFuture<T> answer = new CompletableFuture<>();
    bytes += size;
    (isUrgent ? urgent : waiting).add(new Operation<>(work, answer, size, durable));
    filled.raise();
    return answer;
  }

  private @Nullable AshlarException refusal(long size, boolean isUrgent) {
    AshlarException reason = closed;
    if (reason != null) {
      return new AshlarException(reason.code(), String.valueOf(reason.getMessage()));
    }
    if (ended) {
      return new AshlarException(ErrorCode.UNAVAILABLE, "The disk is being closed");
    }
    if (isUrgent
        ? urgent.size() >= MAX_URGENT
        : waiting.size() >= maxOperations || bytes > 0 && bytes + size > maxBytes) {
      return new AshlarException(
          ErrorCode.RETRY,
          "The disk's queue is full with "
              + (waiting.size() + urgent.size())
              + " operations and "
              + bytes
              + " bytes: try again soon");
    }
    return null;
  }

  /**
   * Takes a batch, which is empty after the timeout. Its bytes count against the limit until {@link
   * #answer}.
   */
  List<Operation<?>> take(long millis) throws InterruptedException {
    long untilNs = world.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
    for (long left = TimeUnit.MILLISECONDS.toNanos(millis);
        left > 0 && idle();
        left = untilNs - world.nanoTime()) {
      var _ = filled.await(left); // the signal may be left over from an earlier batch
    }
    synchronized (this) {
      List<Operation<?>> batch = new ArrayList<>();
      while (!waiting.isEmpty() && batch.size() < MAX_BATCH) {
        batch.add(waiting.remove());
      }
      return batch;
    }
  }

  private synchronized boolean idle() {
    return waiting.isEmpty() && urgent.isEmpty() && !ended && closed == null;
  }

  /** Releases the operations' queue capacity, and then completes their futures. */
  void answer(List<Outcome> outcomes) {
    synchronized (this) {
      outcomes.forEach(o -> bytes -= o.bytes());
    }
    outcomes.forEach(o -> o.answer().run());
  }

  /** Rejects new operations. The queued ones still run. */
  synchronized void end() {
    ended = true;
    filled.raise();
  }

  synchronized boolean finished() {
    return ended && waiting.isEmpty() && urgent.isEmpty();
  }

  /** The reason for closing, or null if the queue is open. */
  synchronized @Nullable AshlarException closed() {
    return closed;
  }

  /** Fails all queued and future operations with this reason. */
  void close(AshlarException reason) {
    List<Operation<?>> left;
    synchronized (this) {
      closed = reason;
      left = new ArrayList<>(waiting);
      left.addAll(takeUrgent());
      waiting.clear();
      filled.raise();
    }
    left.forEach(o -> o.answer().completeExceptionally(reason));
  }
}
