package dev.ashlar.client.internal.buffer;

import dev.ashlar.protocol.rpc.LentBuffer;
import io.netty.buffer.ByteBuf;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;

/**
 * Page-aligned off-heap memory for consecutive cells of one block, borrowed from a {@link
 * BufferPool}. It is reference-counted, so it returns to the pool only after the network has
 * released it too.
 */
public final class PooledBuffer {
  private final ByteBuffer memory;
  private final MemorySegment segment;
  private final ByteBuf counted;

  PooledBuffer(ByteBuffer memory, Runnable onLastRelease) {
    this.memory = memory;
    this.segment = MemorySegment.ofBuffer(memory);
    this.counted = new LentBuffer(memory, onLastRelease);
  }

  public MemorySegment segment() {
    return segment;
  }

  /** A view of a range, with its own position and limit. */
  public ByteBuffer view(int offset, int length) {
    return memory.slice(offset, length);
  }

  public void zero(int from, int to) {
    if (to > from) {
      segment.asSlice(from, to - from).fill((byte) 0);
    }
  }

  /** The first {@code length} bytes as a network buffer, which the callee releases. */
  public ByteBuf toSend(int length) {
    return counted.retainedSlice(0, length);
  }

  /** Releases the borrower's reference. */
  public void release() {
    counted.release();
  }
}
