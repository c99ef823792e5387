package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.ChunkRequest;
import io.netty.buffer.ByteBuf;
import java.util.concurrent.CompletableFuture;

/**
 * Reads blocks from chunk servers. No method blocks. Futures fail with an AshlarException, at the
 * latest after the implementation's timeout.
 */
public interface Peers {
  CompletableFuture<BlockInfo> stat(BlockPlace place, BlockKey block, BlockToken token);

  /**
   * Reads bytes from {@code offset}, a multiple of the slice size, without verifying them. The
   * caller releases the buffer.
   */
  CompletableFuture<ByteBuf> read(
      BlockPlace place, BlockKey block, BlockToken token, long offset, int length);

  /** The caller releases the buffer. */
  CompletableFuture<ByteBuf> sum(BlockPlace place, ChunkRequest.SumBlocks request);
}
