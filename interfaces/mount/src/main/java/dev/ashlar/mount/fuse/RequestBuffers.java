package dev.ashlar.mount.fuse;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.concurrent.BlockingDeque;
import java.util.concurrent.LinkedBlockingDeque;
import java.util.stream.Stream;

/** Recycles the off-heap buffers of this process's requests and replies. Thread-safe. */
final class RequestBuffers {
  private static final int KEPT_PER_SIZE = 48;

  /** The buffers at index n hold 2^n pages, and one more for the headers. */
  private static final List<BlockingDeque<ByteBuffer>> FREE =
      Stream.<BlockingDeque<ByteBuffer>>generate(() -> new LinkedBlockingDeque<>(KEPT_PER_SIZE))
          .limit(Integer.SIZE)
          .toList();

  private RequestBuffers() {}

  /** Returns a buffer of at least this size, with any content. */
  static ByteBuffer take(int bytes) {
    int index = indexFor(bytes);
    ByteBuffer free = FREE.get(index).poll();
    return free != null
        ? free.clear()
        : ByteBuffer.allocateDirect(((1 << index) + 1) * FuseChannel.PAGE)
            .order(ByteOrder.nativeOrder());
  }

  static void give(ByteBuffer buffer) {
    var _ = FREE.get(indexFor(buffer.capacity())).offerFirst(buffer);
  }

  private static int indexFor(int bytes) {
    int pages = Math.max(1, Math.ceilDiv(bytes, FuseChannel.PAGE) - 1);
    return Integer.SIZE - Integer.numberOfLeadingZeros(pages - 1);
  }
}
