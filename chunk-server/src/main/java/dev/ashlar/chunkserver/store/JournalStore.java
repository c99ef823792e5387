package dev.ashlar.chunkserver.store;

import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkReply.Sealed;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;

/** The journal replicas of one disk. Threading and errors are those of {@link BlockStore}. */
public interface JournalStore {
  /** Stores a record durably, ahead of queued block writes. The previous record must be present. */
  CompletableFuture<Sealed> append(
      long journal, int record, long epoch, int[] crcs, ByteBuffer... payload);

  /** Durably rejects all later appends. Works on a full disk and may be repeated. */
  CompletableFuture<ChunkReply.JournalEnd> fence(long journal);

  /** Deletes the records and the fence. */
  CompletableFuture<ChunkReply.JournalDeleted> delete(long journal);

  /** Records that the disk failed before it was opened, so its journals may have lost records. */
  void noteFailure();
}
