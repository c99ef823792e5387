package dev.ashlar.block.nbd;

import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Limits the requests that one connection has in progress, and provides the memory for their
 * payloads. One thread acquires, and any thread may release.
 *
 * <p>A connection waits only for its own requests. If the shared pool has no buffers for it, small
 * payloads use a private allowance, and large ones stream through that allowance one at a time.
 *
 * <p>The requests of a mapping can wait for hours, and a stream would keep later ones in the
 * socket. So a mapping waits for buffers instead, unless its earlier requests have stalled or it
 * has none. Then it takes <i>overflow</i> memory from the heap, outside the connection's limits.
 */
final class RequestBudget {
  /** Requests in progress per connection. Further ones wait in the socket. */
  private static final int MAX_REQUESTS = 64;

  private static final int PRIVATE_BYTES = 256 << 10;

  /** Longer than a request takes on a busy cluster. */
  private static final long STALL_NS = Duration.ofSeconds(3).toNanos();

  private static final long POLL_MS = 100;

  /** A write that waits for space resumes at the start of a buffer. */
  private static final int OVERFLOW_BUFFER_BYTES = 1 << 20;

  /** Stands for the thread of a request. */
  private static final int MIN_OVERFLOW_CHARGE = 16 << 10;

  /** The memory of one request. If it is less than the payload, that must be streamed. */
  final class Grant {
    private final List<ByteBuffer> payload;
    private final boolean streams;
    private final Runnable giveBack;
    private final long startNs = System.nanoTime();

    private Grant(List<ByteBuffer> payload, boolean streams, Runnable giveBack) {
      this.payload = payload;
      this.streams = streams;
      this.giveBack = giveBack;
    }

    List<ByteBuffer> payload() {
      return payload;
    }

    boolean streams() {
      return streams;
    }

    void release() {
      lock.lock();
      try {
        giveBack.run();
        regular.remove(this);
        granted--;
        released.signal();
      } finally {
        lock.unlock();
      }
    }
  }

  private final ExportBuffers buffers;
  private final String export;
  private final boolean mayOverflow;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition released = lock.newCondition();

  /** The grants that are no overflow, oldest first. */
  private final SequencedSet<Grant> regular = new LinkedHashSet<>();

  private int granted;

  /** Payload bytes. A minimum charge also limits the number of requests. */
  private int freeBytes = Nbd.MAX_PAYLOAD_BYTES;

  private int freePrivateBytes = PRIVATE_BYTES;

  RequestBudget(ExportBuffers buffers, String export, boolean mayOverflow) {
    this.buffers = buffers;
    this.export = export;
    this.mayOverflow = mayOverflow;
  }

  /** Waits at most until the connection's earlier requests have ended. */
  Grant acquire(int length) throws InterruptedIOException {
    lock.lock();
    try {
      while (true) {
        Grant grant = tryRegular(length, /* mayStream= */ !mayOverflow);
        if (grant == null && mayOverflow && isIdleOrStalled()) {
          grant = tryOverflow(length);
          grant =
              grant == null && regular.isEmpty()
                  ? tryRegular(length, /* mayStream= */ true)
                  : grant;
        }
        if (grant != null) {
          granted++;
          return grant;
        }
        var _ = released.await(POLL_MS, TimeUnit.MILLISECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException();
    } finally {
      lock.unlock();
    }
  }

  private boolean isIdleOrStalled() {
    return regular.isEmpty() || System.nanoTime() - regular.getFirst().startNs >= STALL_NS;
  }

  private @Nullable Grant tryRegular(int length, boolean mayStream) {
    int charge = Math.max(buffers.footprint(length), Nbd.MAX_PAYLOAD_BYTES / MAX_REQUESTS);
    if (charge > freeBytes) {
      return null;
    }
    List<ByteBuffer> shared = length == 0 ? List.of() : buffers.tryTake(export, length);
    int ownBytes = shared == null ? Math.min(length, PRIVATE_BYTES) : 0;
    boolean streams = shared == null && length > ownBytes;
    if (ownBytes > freePrivateBytes || (streams && !mayStream)) {
      return null;
    }
    freeBytes -= charge;
    freePrivateBytes -= ownBytes;
    Grant grant =
        new Grant(
            shared == null ? List.of(ByteBuffer.allocate(ownBytes)) : shared,
            streams,
            () -> {
              if (shared != null) {
                buffers.release(export, shared);
              }
              freePrivateBytes += ownBytes;
              freeBytes += charge;
            });
    regular.add(grant);
    return grant;
  }

  private @Nullable Grant tryOverflow(int length) {
    int charge = Math.max(length, MIN_OVERFLOW_CHARGE);
    if (!buffers.tryReserveOverflow(charge)) {
      return null;
    }
    List<ByteBuffer> payload = new ArrayList<>();
    for (int left = length; left > 0; left -= OVERFLOW_BUFFER_BYTES) {
      payload.add(ByteBuffer.allocate(Math.min(left, OVERFLOW_BUFFER_BYTES)));
    }
    return new Grant(payload, false, () -> buffers.releaseOverflow(charge));
  }

  /** Waits until all grants have been released. */
  void awaitIdle() {
    lock.lock();
    try {
      while (granted > 0) {
        released.awaitUninterruptibly();
      }
    } finally {
      lock.unlock();
    }
  }
}
