package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.Arrays;

/**
 * Linearizable queries that may show some files as of their last commit, without journaled writes.
 * The master therefore need not fold the journals of those files before it replies.
 */
public sealed interface CommittedRequest extends MasterRequest.Journal {
  MasterRequest query();

  /** Whether the answer may lack the journaled writes of this file. */
  default boolean ignoresJournalOf(long inode) {
    return true;
  }

  /**
   * A lookup that is current, except for the caller's own files, whose writes it knows.
   *
   * @param inodes the files that the caller is writing
   */
  @Tag(2110)
  record LookupExceptOwn(MasterRequest.Lookup query, long[] inodes) implements CommittedRequest {
    @Override
    public boolean ignoresJournalOf(long inode) {
      return Arrays.stream(inodes).anyMatch(own -> own == inode);
    }
  }

  /** The attributes of a file as of its last commit. */
  @Tag(2111)
  record CommittedGetAttr(MasterRequest.GetAttr query) implements CommittedRequest {}

  /** A listing that shows every file as of its last commit, for a caller that needs only names. */
  @Tag(2112)
  record CommittedReadDir(MasterRequest.ReadDir query) implements CommittedRequest {}

  /**
   * A listing that is current, except for the caller's own files, whose writes it knows.
   *
   * @param inodes the files that the caller is writing
   */
  @Tag(3180)
  record ReadDirExceptOwn(MasterRequest.ReadDir query, long[] inodes) implements CommittedRequest {
    @Override
    public boolean ignoresJournalOf(long inode) {
      return Arrays.stream(inodes).anyMatch(own -> own == inode);
    }
  }
}
