package dev.ashlar.protocol.message;

/** Requests to the leader about fsync journals. */
public sealed interface JournalRequest extends MasterRequest.Journal {
  /**
   * Answered by {@link MasterReply.Done} if the journal and its lease are open, else by CONFLICT.
   */
  @Tag(2100)
  record ConfirmJournal(long journal) implements JournalRequest {}

  /** Answered by {@link JournalReply.Journals}. */
  @Tag(2101)
  record ListJournals() implements JournalRequest {}

  /**
   * Folds the readable prefix of a journal that cannot be recovered, and gives up the rest.
   * Answered by {@link MasterReply.Text}.
   */
  @Tag(2102)
  record SalvageJournal(long inode) implements JournalRequest {}
}
