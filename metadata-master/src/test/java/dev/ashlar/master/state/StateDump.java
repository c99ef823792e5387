package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.lookup.NamespaceQueries;
import dev.ashlar.master.state.table.ClusterCounters;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows;
import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Dumps the whole state as text, and compares it with the model. */
final class StateDump {
  private StateDump() {}

  /** Asserts that the state equals the model. */
  static void mustEqual(NaiveFs model, ReadTxn txn) {
    NamespaceQueries q = new NamespaceQueries(SnapshotView.tables(txn));
    Tables t = SnapshotView.tables(txn);
    assertEquals(model.nodes.size(), t.keys(Table.INODES.key(), Integer.MAX_VALUE).size());
    model.nodes.forEach((inode, n) -> {
      Attr a = Inodes.existing(t, inode).attr();
      assertEquals(n.type, a.type());
      assertEquals(n.directory() ? n.entries.size() : n.size, a.size());
      Map<Integer, Long> chunks = new TreeMap<>();
      t.chunks(inode, 0, 1000)
          .forEach(f -> chunks.put(Tables.index(f.key()), f.row().validLength()));
      if (t.level() == OldLevel.INITIAL) {
        assertEquals(n.chunks, chunks);
        assertEquals(n.slice, t.slice(inode));
      } else if (n.type == FileType.FILE) {
        assertEquals(
            n.chunks.values().stream().mapToLong(bytes -> bytes).sum(),
            new ExtentView(t).usage(a).allocatedBytes());
      }
      Map<Integer, String> staged = new TreeMap<>();
      t.all(Rows.StagedRow.class, Table.STAGED.key(inode))
          .forEach(
              f -> staged.put(Tables.index(f.key()), f.row().chunk() + " " + f.row().version()));
      assertEquals(n.staged, staged);
      assertEquals(List.copyOf(n.xattrs.keySet()), q.xattrs(inode));
      if (n.directory()) {
        Map<String, Long> entries = new TreeMap<>();
        q.readDir(inode, "", 1000).entries().forEach(e -> entries.put(e.name(), e.attr().inode()));
        assertEquals(n.entries, entries);
      }
    });
  }

  /** Dumps the state without the parts that a refused command changes: reply, session and time. */
  static String effects(StateFixture one) {
    Map<String, String> rows = rows(one);
    ClusterRow c = one.tables(Tables::cluster);
    rows.keySet()
        .removeIf(k ->
            k.startsWith(table(Table.SESSIONS))
                || k.startsWith(table(Table.REPLIES))
                || k.startsWith(table(Table.CLUSTER)));
    return rows + new ClusterCounters(c, 0).row().toString();
  }

  private static String table(Table table) {
    return HexFormat.of().formatHex(table.key());
  }

  /** Dumps the whole state. */
  static String dump(StateFixture w) {
    return rows(w).toString();
  }

  private static Map<String, String> rows(StateFixture w) {
    Map<String, String> rows = new TreeMap<>();
    try (ReadTxn txn = w.store.read()) {
      txn.scan(
          new byte[] {0},
          null,
          (k, v) -> {
            rows.put(HexFormat.of().formatHex(k), HexFormat.of().formatHex(v));
            return true;
          });
    }
    return rows;
  }
}
