package dev.ashlar.master.backup;

import dev.ashlar.master.leader.metadata.StateApplier;
import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.raft.log.Entry;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.KeyValueStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.archive.ArchiveFrame;
import dev.ashlar.protocol.internal.archive.ArchiveReader;
import dev.ashlar.protocol.internal.archive.LogBatch;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.RecoveryReply.BackupPage;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * Fills an empty store from the pages of a backup, and applies the log entries that follow them.
 *
 * @param lastIndex later entries are left out
 * @param proceed runs before each page and batch, and ends the replay by failing
 */
public record Replay(
    KeyValueStore store, LogApplier applier, long lastIndex, Calls.Action<AshlarException> proceed)
    implements ArchiveReader.Sink {

  /** Replays everything, with the state machine of a real master. */
  public Replay(KeyValueStore store) {
    this(store, new StateApplier(new MetadataState()), Long.MAX_VALUE, () -> {});
  }

  @Override
  public void page(ArchiveFrame<BackupPage> page) throws AshlarException {
    add(page.value());
  }

  @Override
  public void batch(ArchiveFrame<LogBatch> batch) throws AshlarException {
    apply(batch.value().entries());
  }

  void add(BackupPage page) throws AshlarException {
    requireRoom();
    try (WriteTxn txn = store.write()) {
      page.rows().forEach(row -> txn.put(row.key(), row.value()));
      txn.setApplied(new Applied(page.info().term(), page.info().index()));
      txn.commit();
    }
  }

  /** Skips the entries that the store has already. */
  public void apply(List<LogBatch.Item> items) throws AshlarException {
    requireRoom();
    try (WriteTxn txn = store.write()) {
      Applied applied = store.applied();
      for (LogBatch.Item item : items) {
        if (item.index() > applied.index() && item.index() <= lastIndex) {
          Entry entry = Entry.decode(ByteBuffer.wrap(item.payload()));
          for (byte[] command : entry.commands()) {
            var _ = applier.apply(txn, entry.timeNs(), command);
          }
          applied = new Applied(item.term(), item.index());
        }
      }
      txn.setApplied(applied);
      txn.commit();
    }
  }

  private void requireRoom() throws AshlarException {
    proceed.run();
    if (!store.full().isEmpty()) {
      throw new AshlarException(ErrorCode.NO_SPACE, store.full());
    }
  }
}
