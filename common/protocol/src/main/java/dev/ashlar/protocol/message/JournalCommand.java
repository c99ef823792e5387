package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;

/** Commands about fsync journals. */
public sealed interface JournalCommand extends Command.Extension {
  /**
   * Starts a journal on top of the file's content at {@code baseVersion}. The writer's next commit
   * ends the journal and must include all its records. Answered by {@link
   * JournalReply.JournalOpened}.
   *
   * @param group 0 from the client; the leader fills in a placement group
   * @param disks empty from the client; the leader fills in m+1 disks of that group, or SSDs
   */
  @Tag(2100)
  @Needs(Privilege.WRITE_FILES)
  record OpenJournal(long inode, long epoch, long baseVersion, long group, long[] disks)
      implements JournalCommand {}
}
