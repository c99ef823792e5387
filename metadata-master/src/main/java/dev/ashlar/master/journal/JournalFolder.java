package dev.ashlar.master.journal;

import dev.ashlar.master.journal.DiskCalls.Answer;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.state.JournalLogCommand;
import dev.ashlar.master.state.content.Journals.JournalRow;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Turns a journal into a committed version without its writer. The data goes to mirrored chunks,
 * which can be written when too few disks are left for a stripe; the compactor re-encodes them
 * later. Every step may be interrupted and repeated.
 */
record JournalFolder(Metadata metadata, DiskCalls calls, JournalPlacement placement) {
  /**
   * Returns the records that were published. With {@code acceptLoss}, unreadable ones are given up.
   */
  JournalReader.Prefix fold(JournalRow journal, boolean acceptLoss) throws AshlarException {
    JournalReader reader = new JournalReader(calls, journal);
    List<Answer<JournalEnd>> ends = reader.fence();
    InodeRow file = metadata.read(txn -> new Tables(txn).inode(journal.inode()));
    if (file == null) {
      metadata.proposeAndWait(new JournalLogCommand.FinishFold(journal.id(), null));
      return new JournalReader.Prefix(0, "");
    }
    FoldWriter writer = new FoldWriter(this, journal, Policies.of(file.attr().policy()));
    JournalReader.Prefix prefix = reader.read(ends, writer);
    if (!prefix.loss().isEmpty() && !acceptLoss) {
      boolean mayReturn =
          Arrays.stream(journal.disks())
              .anyMatch(disk -> calls.view().disk(disk).health() != Health.LOST);
      throw new AshlarException(
          mayReturn ? ErrorCode.DATA_AWAY : ErrorCode.DATA_LOST, prefix.loss());
    }
    metadata.proposeAndWait(new JournalLogCommand.FinishFold(journal.id(), writer.finish()));
    return prefix;
  }

  /** Deletes the records of an ended journal. Returns the disks that may still have some. */
  CompletableFuture<List<Long>> delete(JournalRow journal, JournalDeletions deletions) {
    List<Long> left = new CopyOnWriteArrayList<>(Arrays.stream(journal.disks()).boxed().toList());
    CompletableFuture<?>[] replies =
        Arrays.stream(journal.disks())
            .boxed()
            .map(disk ->
                deletions
                    .delete(disk, journal.id())
                    .thenApply(deleted -> deleted && left.remove(disk)))
            .toArray(CompletableFuture<?>[]::new);
    return CompletableFuture.allOf(replies)
        .thenCompose(_ -> metadata.propose(new JournalLogCommand.ForgetJournal(journal.id())))
        .thenApply(_ -> left);
  }
}
