package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.access.TokenVerifier;
import dev.ashlar.chunkserver.disks.DiskSet;
import dev.ashlar.chunkserver.disks.ServedDisk;
import dev.ashlar.chunkserver.disks.WriteAdmissionQueue;
import dev.ashlar.chunkserver.scheduling.ClientLoad;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import io.netty.buffer.ByteBuf;
import java.util.concurrent.CompletableFuture;

/**
 * Checks writes and seals, and passes them to the disk's {@link WriteAdmissionQueue}. Its thread
 * completes them.
 */
record BlockWrites(TokenVerifier gate, DiskSet disks, ClientLoad load) {
  /** Starts a write. The payload must stay valid until the result is complete. */
  CompletableFuture<? extends ChunkReply> write(ChunkRequest.WriteBlock w, ByteBuf payload)
      throws AshlarException {
    ServedDisk disk = admitWrite(w.block(), w.disk(), w.group(), w.token());
    BlockStore store = disk.store();
    if (w.offset() < 0 || w.keep() < 0 || w.base() < 0) {
      throw new AshlarException(
          ErrorCode.INVALID, "A write to " + w.block() + " has a negative offset, keep or base");
    }
    BlockWrite write =
        new BlockWrite(
            w.block(),
            w.group(),
            w.token().epoch(),
            w.base(),
            w.keep(),
            w.offset(),
            w.crcs(),
            (w.token().rights() & BlockToken.USE_RESERVE) == 0);
    int bytes = payload.readableBytes();
    load.recordRequest(bytes);
    WriteAdmissionQueue queue = disk.writeQueue();
    return w.seal()
        ? queue.submit(bytes, () -> store.writeAndSeal(write, payload.nioBuffers()))
        : queue.submit(
            bytes,
            () -> store.write(write, payload.nioBuffers()).thenApply(ChunkReply.Written::new));
  }

  CompletableFuture<? extends ChunkReply> seal(ChunkRequest.SealBlock s) throws AshlarException {
    ServedDisk disk = admitWrite(s.block(), s.disk(), s.group(), s.token());
    if (s.length() < 0 || s.keep() < 0 || s.base() < 0) {
      throw new AshlarException(
          ErrorCode.INVALID, "The seal of " + s.block() + " has a negative length, keep or base");
    }
    long epoch = s.token().epoch();
    return disk.writeQueue()
        .submit(
            0,
            () -> disk.store().seal(s.block(), s.group(), epoch, s.base(), s.keep(), s.length()));
  }

  private ServedDisk admitWrite(BlockKey block, long disk, long group, BlockToken token)
      throws AshlarException {
    checkKey(block);
    gate.checkWrite(token, block, group);
    if (group == JournalFormat.GROUP) {
      throw new AshlarException(
          ErrorCode.BAD_TOKEN, "Refused: a journal's token does not allow block writes");
    }
    if (token.epoch() <= 0) {
      throw new AshlarException(
          ErrorCode.BAD_TOKEN,
          "Refused: a write token needs a lease epoch, but this one has " + token.epoch());
    }
    return disks.responsive(disk);
  }

  static void checkKey(BlockKey block) throws AshlarException {
    if (block.chunk() <= 0
        || block.version() <= 0
        || block.index() < 0
        || block.index() >= Policy.MAX_WIDTH) {
      throw new AshlarException(ErrorCode.INVALID, "Invalid block key: " + block);
    }
  }
}
