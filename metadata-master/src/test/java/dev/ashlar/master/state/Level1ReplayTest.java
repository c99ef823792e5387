package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Replays a {@link RandomHistory} (seed 1) that was recorded with release 0.1.0. */
final class Level1ReplayTest {
  @Test
  void oldEntriesGiveTheirOldResultsAndThenMigrate() throws Exception {
    MetadataState state = new MetadataState();
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("1", state, txn);
      Map<Long, List<ExtentRow>> before = extents(txn);
      assertTrue(SnapshotView.tables(txn).unmigratedChunks(10) > 5);
      state.apply(txn, new ContentLogCommand.RaiseLevel(OldLevel.EXTENTS), 0);
      while (SnapshotView.tables(txn).unmigratedChunks(1) > 0) {
        state.apply(txn, new ContentLogCommand.Migrate(2), 0);
        Invariants.check(txn);
        assertEquals(before, extents(txn));
      }
    }
  }

  private static Map<Long, List<ExtentRow>> extents(ReadTxn txn) {
    Tables t = SnapshotView.tables(txn);
    return t.all(InodeRow.class, Table.INODES.key()).stream()
        .map(f -> f.row().attr())
        .filter(a -> a.type() == FileType.FILE)
        .collect(
            Collectors.toMap(
                Attr::inode,
                a -> new ExtentView(t).page(a.inode(), a.version(), 0, a.size(), 1_000).extents()));
  }
}
