package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.rpc.PayloadPool;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Computes a range of a plan's block from the same range of its sources. */
record RangeDecoder(RebuildPlan plan, ErasureCode code) {
  /**
   * @param bytes by block index. Missing bytes count as zeros, so the result is a partial sum if
   *     some buffers are empty
   */
  ByteBuf decode(Map<Integer, ByteBuffer> bytes, int length) {
    int width = plan.policy().width();
    @Nullable MemorySegment[] shards = new @Nullable MemorySegment[width];
    boolean[] present = new boolean[width];
    for (int i = 0; i < plan.policy().k(); i++) {
      present[i] = plan.lengths()[i] == 0;
    }
    List<ByteBuf> padded = new ArrayList<>();
    ByteBuf output = PayloadPool.buffer(length);
    try {
      bytes.forEach((index, taken) -> {
        present[index] = true;
        shards[index] = shard(taken, length, padded);
      });
      int wanted = plan.task().block().index();
      shards[wanted] = MemorySegment.ofBuffer(output.nioBuffer(0, length));
      code.reconstruct(shards, present, new int[] {wanted}, length);
      output.writerIndex(length);
      return output.retain();
    } finally {
      padded.forEach(ByteBuf::release);
      output.release();
    }
  }

  /**
   * Returns the bytes as a shard of the given length: a view if they are long enough, a zero-padded
   * copy if they are short, and null if they are empty.
   */
  private static @Nullable MemorySegment shard(ByteBuffer bytes, int length, List<ByteBuf> padded) {
    if (!bytes.hasRemaining()) {
      return null;
    }
    if (bytes.remaining() >= length) {
      return MemorySegment.ofBuffer(bytes);
    }
    ByteBuf copy = PooledByteBufAllocator.DEFAULT.directBuffer(length, length);
    padded.add(copy);
    copy.writeBytes(bytes.duplicate());
    copy.writeZero(length - copy.writerIndex());
    return MemorySegment.ofBuffer(copy.nioBuffer());
  }
}
