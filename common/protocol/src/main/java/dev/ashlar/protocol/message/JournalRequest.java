package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;

/** Requests to the leader about fsync journals. */
public sealed interface JournalRequest extends MasterRequest.Journal {
  /**
   * Answered by {@link MasterReply.Done} if the journal and its lease are open, else by CONFLICT.
   */
  @Tag(2100)
  @Needs(Privilege.WRITE_FILES)
  record ConfirmJournal(long journal) implements JournalRequest {}

  /** Answered by {@link JournalReply.Journals}. */
  @Tag(2101)
  @Needs(Privilege.READ_ALL)
  record ListJournals() implements JournalRequest {}

  /**
   * Folds the readable prefix of a journal that cannot be recovered, and gives up the rest.
   * Answered by {@link MasterReply.Text}.
   */
  @Tag(2102)
  @Needs(Privilege.ADMIN)
  record SalvageJournal(long inode) implements JournalRequest {}
}
