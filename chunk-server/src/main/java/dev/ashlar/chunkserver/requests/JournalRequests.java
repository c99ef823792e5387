package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.access.TokenVerifier;
import dev.ashlar.chunkserver.disks.DiskSet;
import dev.ashlar.chunkserver.disks.WriteAdmissionQueue;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.JournalStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ReplicaRequest;
import io.netty.buffer.ByteBuf;
import java.util.concurrent.CompletableFuture;

/**
 * Checks requests to journal replicas and passes them to the disk, bypassing its {@link
 * WriteAdmissionQueue}.
 */
record JournalRequests(TokenVerifier gate, DiskSet disks) {
  /** Starts a request. The payload must stay valid until the result is complete. */
  CompletableFuture<? extends ChunkReply> start(ReplicaRequest request, ByteBuf payload)
      throws AshlarException {
    BlockToken token = request.token();
    long journal = token.chunk();
    checkToken(token, !(request instanceof ReplicaRequest.AppendJournal));
    JournalStore store = disks.responsive(request.disk()).store().journals();
    return switch (request) {
      case ReplicaRequest.AppendJournal m -> {
        checkRecord(
            m.record(),
            payload.readableBytes(),
            JournalFormat.maxRecordBytes(disks.inService(m.disk()).isSsd()));
        yield store.append(journal, m.record(), token.epoch(), m.crcs(), payload.nioBuffers());
      }
      case ReplicaRequest.FenceJournal _ -> store.fence(journal);
      case ReplicaRequest.DeleteJournal _ -> store.delete(journal);
    };
  }

  void checkToken(BlockToken token, boolean ofLeader) throws AshlarException {
    gate.checkWrite(token, JournalFormat.block(token.chunk(), 0), JournalFormat.GROUP);
    if (token.epoch() <= 0 || ofLeader != (token.epoch() == JournalFormat.FENCE_EPOCH)) {
      throw new AshlarException(
          ErrorCode.BAD_TOKEN,
          "Refused: only the writer appends to a journal, and only the leader fences, folds or deletes it");
    }
  }

  /** A page of blocks for fsck, which learns about journals from the masters instead. */
  static ChunkReply.Blocks listWithoutRecords(BlockStore store, BlockKey after, int limit)
      throws AshlarException {
    ChunkReply.Blocks page = store.list(after, limit);
    while (true) {
      var blocks = page.blocks().stream().filter(b -> b.group() != JournalFormat.GROUP).toList();
      if (!blocks.isEmpty() || !page.more()) {
        return new ChunkReply.Blocks(blocks, page.more());
      }
      page = store.list(page.blocks().getLast().block(), limit);
    }
  }

  private static void checkRecord(int record, int bytes, int maxBytes) throws AshlarException {
    if (record < 1 || record > JournalFormat.MAX_RECORDS || bytes < 1 || bytes > maxBytes) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "A journal has records 1 to %d of 1 to %d bytes, not record %d of %d bytes"
              .formatted(JournalFormat.MAX_RECORDS, maxBytes, record, bytes));
    }
  }
}
