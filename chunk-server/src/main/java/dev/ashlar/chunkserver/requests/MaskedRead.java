package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.access.TokenVerifier;
import dev.ashlar.chunkserver.mask.MaskedChunk;
import dev.ashlar.chunkserver.mask.MaskedParity;
import dev.ashlar.chunkserver.rebuild.ErasureCodes;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.lang.foreign.MemorySegment;

/**
 * A block read whose token permits only some byte ranges of the chunk; see {@link MaskedChunk}. The
 * read is widened to whole slices, the units that have a checksum.
 *
 * @param stored the same read with a token for the whole chunk
 */
record MaskedRead(MaskedChunk chunk, ChunkRequest.ReadBlock stored) {
  /** Checks the token and the range. */
  static MaskedRead admit(ChunkRequest.ReadBlock r, TokenVerifier gate) throws AshlarException {
    TokenVerifier.Masked access = gate.checkRanges(r.token(), r.block());
    MaskedChunk chunk = access.chunk();
    int block = r.block().index();
    if (block < 0
        || block >= chunk.policy().width()
        || r.offset() < 0
        || r.offset() >= chunk.blockLength(block)
        || r.length() < 1
        || r.length() > BlockReads.MAX_READ_BYTES) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Cannot read " + r.length() + " bytes at " + r.offset() + " of " + r.block());
    }
    return new MaskedRead(
        chunk,
        new ChunkRequest.ReadBlock(
            r.block(), r.disk(), access.wholeChunk(), r.offset(), r.length()));
  }

  private int block() {
    return stored.block().index();
  }

  private long from() {
    return stored.offset() - stored.offset() % BlockLayout.SLICE_BYTES;
  }

  private long to() {
    return Math.min(
        chunk.blockLength(block()),
        (long) BlockLayout.slices(stored.offset() + stored.length()) * BlockLayout.SLICE_BYTES);
  }

  /**
   * Whether the stored bytes can be sent as they are. The root of a whole block is checked here.
   */
  boolean isOrdinary() {
    return to() - from() < chunk.blockLength(block()) && !chunk.reveals(block(), from(), to());
  }

  boolean needsOtherBlocks() {
    return !chunk.isData(block()) && chunk.reveals(block(), from(), to());
  }

  /** Verifies, masks and sends a copy of the stored slices, which it takes over. */
  void replyWithCopy(RpcRequest request, ByteBuf copy, int[] crcs) throws AshlarException {
    try {
      if (!chunk.isIntact(block(), from(), to(), copy.nioBuffer(), crcs)) {
        throw new AshlarException(
            ErrorCode.CORRUPT, stored.block() + " does not match its checksums");
      }
      if (chunk.isData(block())) {
        chunk.mask(block(), from(), MemorySegment.ofBuffer(copy.nioBuffer()));
      }
      reply(request, copy);
    } finally {
      copy.release();
    }
  }

  /** Replies with masked parity. Blocks while it reads from other servers. */
  void replyWithParity(RpcRequest request, RpcSender servers, World world) throws AshlarException {
    ByteBuf parity = PooledByteBufAllocator.DEFAULT.directBuffer((int) (to() - from()));
    try {
      new MaskedParity(chunk, ErasureCodes.of(chunk.policy()), stored.token(), servers, world)
          .compute(block(), from(), to(), parity);
      reply(request, parity);
    } finally {
      parity.release();
    }
  }

  private void reply(RpcRequest request, ByteBuf bytes) {
    request.reply(
        new ChunkReply.BlockData(
            from(), Checksums.slices(bytes.nioBuffer()), chunk.blockLength(block())),
        bytes.retain());
  }
}
