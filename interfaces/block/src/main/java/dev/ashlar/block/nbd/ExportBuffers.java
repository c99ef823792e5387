package dev.ashlar.block.nbd;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The off-heap memory that request payloads share, allocated on first use. Thread-safe.
 *
 * <p>A stalled client keeps its buffers, so callers never wait for this pool. An export gets
 * buffers only while it holds no more than remain free, which leaves some for the others.
 */
final class ExportBuffers {
  private final List<SizeClass> classes;

  /** The heap that the connections may use beside this pool; see {@link RequestBudget}. */
  private long freeOverflowBytes = Runtime.getRuntime().maxMemory() / 4;

  private static final class SizeClass {
    final int bytes;
    final Deque<ByteBuffer> allocated = new ArrayDeque<>();
    final Map<String, Integer> heldByExport = new HashMap<>();
    long available;

    SizeClass(int bytes, long totalBytes) {
      this.bytes = bytes;
      available = totalBytes / bytes;
    }
  }

  /** Uses at most 65 % of a gateway's {@code --memory}, in addition to it. */
  ExportBuffers(long memoryBytes) {
    classes =
        List.of(
            new SizeClass(16 << 10, memoryBytes / 20),
            new SizeClass(256 << 10, memoryBytes / 5),
            new SizeClass(1 << 20, memoryBytes / 5 * 2));
  }

  /** The memory that a payload of this length occupies. */
  int footprint(int length) {
    int unit = classFor(length).bytes;
    return Math.ceilDiv(length, unit) * unit;
  }

  /** Returns buffers with {@code length} bytes in total, or null if the export has its share. */
  synchronized @Nullable List<ByteBuffer> tryTake(String export, int length) {
    SizeClass sizeClass = classFor(length);
    int count = Math.ceilDiv(length, sizeClass.bytes);
    if (sizeClass.heldByExport.getOrDefault(export, 0) + count > sizeClass.available) {
      return null;
    }
    List<ByteBuffer> buffers = new ArrayList<>(count);
    for (int left = length; left > 0; left -= sizeClass.bytes) {
      ByteBuffer free = sizeClass.allocated.poll();
      ByteBuffer buffer = free != null ? free.clear() : ByteBuffer.allocateDirect(sizeClass.bytes);
      buffers.add(buffer.limit(Math.min(left, sizeClass.bytes)));
      sizeClass.available--;
      sizeClass.heldByExport.merge(export, 1, Integer::sum);
    }
    return buffers;
  }

  synchronized void release(String export, List<ByteBuffer> buffers) {
    for (ByteBuffer buffer : buffers) {
      SizeClass sizeClass = classFor(buffer.capacity());
      sizeClass.allocated.push(buffer);
      sizeClass.available++;
      sizeClass.heldByExport.computeIfPresent(export, (_, held) -> held == 1 ? null : held - 1);
    }
  }

  synchronized boolean tryReserveOverflow(int bytes) {
    if (bytes > freeOverflowBytes) {
      return false;
    }
    freeOverflowBytes -= bytes;
    return true;
  }

  synchronized void releaseOverflow(int bytes) {
    freeOverflowBytes += bytes;
  }

  private SizeClass classFor(int length) {
    for (SizeClass sizeClass : classes) {
      if (length <= sizeClass.bytes) {
        return sizeClass;
      }
    }
    return classes.getLast();
  }
}
