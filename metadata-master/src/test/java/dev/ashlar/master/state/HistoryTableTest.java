package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.master.state.cluster.HistoryTable.Stamp;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.HistoryCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.message.MasterReply;
import org.junit.jupiter.api.Test;

/** Detecting metadata that was rolled back to an older copy. */
final class HistoryTableTest {
  private static void apply(MemoryStore store, LogCommand command) {
    try (WriteTxn txn = store.write()) {
      assertEquals(new MasterReply.Done(), new MetadataState().apply(txn, command, 1));
      txn.commit();
    }
  }

  private static MemoryStore history(long... checkpointsByLeader) {
    MemoryStore store = new MemoryStore();
    apply(
        store,
        new ContentLogCommand.InitAtLevel(
            new LogCommand.InitCluster(5, "rs-2-1", 1, new byte[32]), OldLevel.EXTENTS));
    for (long leader : checkpointsByLeader) {
      apply(store, new HistoryCommand.Checkpoint(leader));
    }
    return store;
  }

  private static Stamp stamp(MemoryStore store, long leader) {
    try (ReadTxn txn = store.read()) {
      return new HistoryTable(SnapshotView.tables(txn)).stamp(leader).orElseThrow();
    }
  }

  private static boolean covers(MemoryStore store, Stamp stamp) {
    try (ReadTxn txn = store.read()) {
      return new HistoryTable(SnapshotView.tables(txn)).covers(stamp);
    }
  }

  @Test
  void oldCopyNeverCatchesUpByRunningOnItsOwn() {
    Stamp seen = stamp(history(1, 1), 1);
    assertTrue(covers(history(1, 1, 2), seen));
    assertFalse(covers(history(1), seen));
    assertFalse(covers(history(1, 3, 3, 3, 4), seen));
    assertFalse(covers(new MemoryStore(), seen), "a copy from before the upgrade");
  }

  @Test
  void acceptanceCoversAbsentDisksButNoLaterRollback() {
    MemoryStore accepted = history(1);
    MemoryStore copy = history(1);
    apply(accepted, new HistoryCommand.Accept(10));
    apply(copy, new HistoryCommand.Accept(10));
    assertTrue(covers(accepted, new Stamp(2, 9, 1_000_000, 0)));
    apply(accepted, new HistoryCommand.Checkpoint(3));
    assertFalse(covers(copy, stamp(accepted, 3)));
    assertFalse(covers(history(1, 2), stamp(accepted, 3)), "the abandoned history");
  }

  @Test
  void firstFeatureLevelComparesChunkIdsAndGroupChanges() {
    MemoryStore store = new MemoryStore();
    assertTrue(covers(store, new Stamp(0, 0, 1, 0)));
    assertFalse(covers(store, new Stamp(0, 0, 2, 0)));
    assertFalse(covers(store, new Stamp(0, 0, 1, 1)));
  }
}
