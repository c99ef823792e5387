package dev.ashlar.volume.nbd;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;

/** The bounded off-heap memory of all request payloads, allocated on first use. Thread-safe. */
final class BufferPool {
  private static final int LARGE_BYTES = 1 << 20;

  /** Each class holds twice what one connection may use, so a stalled client blocks no other. */
  private final List<SizeClass> classes =
      List.of(
          new SizeClass(16 << 10, 8 * Transmission.MAX_REQUESTS),
          new SizeClass(256 << 10, 2 * Transmission.MAX_REQUESTS),
          new SizeClass(LARGE_BYTES, 2 * Nbd.MAX_PAYLOAD_BYTES / LARGE_BYTES));

  private record SizeClass(int bytes, Semaphore available, Deque<ByteBuffer> free) {
    SizeClass(int bytes, int count) {
      this(bytes, new Semaphore(count, true), new ConcurrentLinkedDeque<>());
    }
  }

  /** The memory that a payload of this length occupies. */
  int footprint(int length) {
    int unit = classFor(length).bytes;
    return Math.ceilDiv(length, unit) * unit;
  }

  /** Returns buffers with {@code length} bytes in total. Waits for running requests to end. */
  List<ByteBuffer> take(int length) {
    if (length == 0) {
      return List.of();
    }
    SizeClass size = classFor(length);
    size.available.acquireUninterruptibly(Math.ceilDiv(length, size.bytes));
    List<ByteBuffer> buffers = new ArrayList<>(1);
    for (int left = length; left > 0; left -= size.bytes) {
      ByteBuffer free = size.free.poll();
      ByteBuffer buffer = free != null ? free.clear() : ByteBuffer.allocateDirect(size.bytes);
      buffers.add(buffer.limit(Math.min(left, size.bytes)));
    }
    return buffers;
  }

  void release(List<ByteBuffer> buffers) {
    for (ByteBuffer buffer : buffers) {
      SizeClass size = classFor(buffer.capacity());
      size.free.push(buffer);
      size.available.release();
    }
  }

  private SizeClass classFor(int length) {
    for (SizeClass size : classes) {
      if (length <= size.bytes) {
        return size;
      }
    }
    return classes.getLast();
  }
}
