package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkReply.BlockData;
import dev.ashlar.protocol.message.ChunkRequest.ReadBlock;
import dev.ashlar.protocol.message.ChunkRequest.ReadBlocks;
import dev.ashlar.protocol.rpc.RpcRequest;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Serves a {@link ReadBlocks} request by copying its reads into one buffer, in order. It ends
 * before the first read that fails. For one thread at a time.
 */
final class BatchedRead {
  /** Checks a read's token and range, and counts it as load. */
  interface Admission {
    void admit(ReadBlock read) throws AshlarException;
  }

  private final RpcRequest request;
  private final BlockStore store;
  private final List<ReadBlock> reads = new ArrayList<>();

  private int capacity;

  /** Takes the leading reads that are valid, small and for this disk. */
  BatchedRead(
      RpcRequest request, ReadBlocks batch, long disk, BlockStore store, Admission admission) {
    this.request = request;
    this.store = store;
    try {
      for (ReadBlock read : batch.reads()) {
        if (reads.size() == ReadBlocks.MAX_READS
            || read.disk() != disk
            || read.length() > ReadBlocks.MAX_BYTES) {
          break;
        }
        admission.admit(read);
        reads.add(read);
        capacity +=
            BlockLayout.slices(read.offset() % BlockLayout.SLICE_BYTES + read.length())
                * BlockLayout.SLICE_BYTES;
      }
    } catch (AshlarException e) {
      // The client gets this error when it sends the read by itself.
    }
  }

  /** Replies, unless that needs the disk and {@code mayBlock} is false. Returns whether it did. */
  boolean tryReply(boolean mayBlock) {
    ByteBuf payload = PooledByteBufAllocator.DEFAULT.directBuffer(capacity);
    try {
      List<BlockData> served = new ArrayList<>();
      try {
        for (ReadBlock read : reads) {
          BlockData data = copyCached(read, payload);
          if (data == null && !mayBlock) {
            return false;
          }
          served.add(data != null ? data : copy(read, payload));
        }
      } catch (IOException e) {
        // Drop the partial read. The client gets this error when it sends the read by itself.
        payload.writerIndex(served.stream().mapToInt(BlockData::length).sum());
      }
      request.reply(new ChunkReply.BlocksData(served), payload.retain());
      return true;
    } finally {
      payload.release();
    }
  }

  private @Nullable BlockData copyCached(ReadBlock read, ByteBuf payload) throws AshlarException {
    ByteBuffer free = payload.internalNioBuffer(payload.writerIndex(), payload.writableBytes());
    BlockData data = store.readNow(read.block(), read.offset(), read.length(), free);
    if (data != null) {
      payload.writerIndex(payload.writerIndex() + data.length());
    }
    return data;
  }

  private BlockData copy(ReadBlock read, ByteBuf payload) throws IOException {
    try (BlockBytes bytes = store.locate(read.block(), read.offset(), read.length())) {
      for (FileExtent extent : bytes.extents()) {
        PageCache.copy(extent, payload);
      }
      return bytes.header();
    }
  }
}
