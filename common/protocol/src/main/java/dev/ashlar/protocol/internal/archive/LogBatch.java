package dev.ashlar.protocol.internal.archive;

import dev.ashlar.protocol.message.RecoveryReply;
import java.util.List;

/**
 * Committed Raft entries, which are consecutive but for those that Raft keeps to itself. Fields may
 * only be appended.
 *
 * @param end the state after the last entry; its level and its number of files may be a little
 *     newer
 */
public record LogBatch(RecoveryReply.BackupInfo end, List<Item> entries) {
  /** An entry with its payload, as in the Raft log. */
  public record Item(long term, long index, byte[] payload) {}
}
