package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/** Replies to {@link JournalCommand} and {@link JournalRequest}. */
public sealed interface JournalReply extends MasterReply.Journal {
  /**
   * @param place its chunk is the journal's id, and its blocks are the replicas
   * @param ssd whether the limits for SSDs apply: all replicas are SSDs, and quotas have the space
   */
  @Tag(2150)
  record JournalOpened(ChunkPlace place, boolean ssd) implements JournalReply {}

  /**
   * An open journal.
   *
   * @param leased whether its writer still holds the lease
   * @param problem why it cannot be recovered; empty if nothing is wrong
   */
  record JournalInfo(long inode, String path, long[] disks, boolean leased, String problem) {}

  @Tag(2151)
  record Journals(List<JournalInfo> journals) implements JournalReply {}
}
