package dev.ashlar.protocol.message;

import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.codec.Tag;

/**
 * Requests to one replica of the fsync journal that the token names. Records are read as blocks.
 */
public sealed interface ReplicaRequest extends ChunkRequest.Journal {
  long disk();

  BlockToken token();

  /**
   * Stores the payload durably. STALE_EPOCH after a fence, VERSION_GONE without the previous
   * record. Answered by {@link ChunkReply.Sealed}.
   *
   * @param record counts from 1
   */
  @Tag(2120)
  @Needs(Privilege.WRITE_FILES)
  record AppendJournal(long disk, BlockToken token, int record, int[] crcs)
      implements ReplicaRequest {}

  /**
   * Durably rejects all further records. Leader only. Answered by {@link ChunkReply.JournalEnd}.
   */
  @Tag(2121)
  @Needs(Privilege.MASTER)
  record FenceJournal(long disk, BlockToken token) implements ReplicaRequest {}

  /** Leader only. Answered by {@link ChunkReply.JournalDeleted}. */
  @Tag(2122)
  @Needs(Privilege.MASTER)
  record DeleteJournal(long disk, BlockToken token) implements ReplicaRequest {}
}
