package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Cleans up the {@link RowHistory} after a snapshot is deleted. */
public final class HistorySweep {
  /** Bounds the work for one directory in a sweep. */
  private static final int EXAMINED_SNAPSHOTS = 128;

  private HistorySweep() {}

  /**
   * Passes the values of a deleted snapshot to the previous one if that sees them, and drops the
   * others. Returns whether the budget sufficed.
   */
  public static boolean run(Changes c, long deleted) {
    SnapshotRow previous = SnapshotRow.newestBefore(c, deleted);
    Map<Long, Boolean> needed = new HashMap<>();
    List<Subtree> older =
        SnapshotRow.before(c, deleted, EXAMINED_SNAPSHOTS + 1).stream()
            .map(row -> Subtree.of(c, row, row.directory()))
            .toList();
    return c.forEachKey(
        Table.HISTORY_INDEX.key(deleted),
        indexKey -> {
          byte[] key = RowHistory.rowOf(indexKey);
          if (previous != null
              && Keys.number(key, 0) < previous.nextInode()
              && (!Table.ENTRIES.has(key)
                  || needed.computeIfAbsent(
                      Keys.number(key, 0), directory -> mayContain(c, older, directory)))) {
            RowHistory.Saved seen =
                Objects.requireNonNull(RowHistory.seenBy(c, key, previous.id()));
            if (seen.snapshot() == deleted) {
              RowHistory.save(c::put, key, previous.id(), seen.value());
            }
          }
          c.delete(RowHistory.key(key, deleted));
          c.delete(indexKey);
          c.spendReads();
        });
  }

  /** Whether one of these older snapshots may contain a directory; true if too costly to tell. */
  private static boolean mayContain(Tables t, List<Subtree> older, long directory) {
    return older.size() > EXAMINED_SNAPSHOTS
        || older.stream()
            .anyMatch(tree -> t.reads().isExhausted() || tree.containsDirectory(directory));
  }
}
