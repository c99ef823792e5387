package dev.ashlar.master.state.tree;

import dev.ashlar.master.state.content.Journals;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.NullMarked;

/**
 * Lets a snapshot find a moment at which its tree has no open journal and no delegation. While a
 * snapshot waits for those, no new ones are granted below its directory, and writers commit
 * instead.
 */
@NullMarked
public final class SnapshotFence {
  /** Each retry of the command renews this. */
  private static final long DURATION_NS = 5_000_000_000L;

  record Row(long untilNs) {}

  private SnapshotFence() {}

  public static void raise(Changes c, long directory) {
    c.put(Table.SNAPSHOT_FENCES.key(directory), new Row(c.nowNs() + DURATION_NS));
  }

  static void lower(Changes c, long directory) {
    c.delete(Table.SNAPSHOT_FENCES.key(directory));
  }

  /** Whether a waiting snapshot may contain an inode. Drops some fences that have expired. */
  public static boolean covers(Changes c, long inode) {
    boolean covered = false;
    for (Found<Row> fence :
        c.page(Row.class, Table.SNAPSHOT_FENCES.key(), Table.SNAPSHOT_FENCES.key(), c.budget())) {
      if (fence.row().untilNs < c.nowNs()) {
        c.delete(fence.key());
      } else {
        covered = covered || c.subtree(null, Keys.number(fence.key(), 0)).contains(inode);
      }
    }
    return covered;
  }

  /** The open journals of the files below a directory. */
  public static List<Journals.JournalRow> journalsBelow(Tables t, long directory) {
    Subtree tree = t.subtree(null, directory);
    return t.keys(Table.OPEN_JOURNALS.key(), Integer.MAX_VALUE).stream()
        .map(key -> Keys.number(key, 0))
        .filter(tree::contains)
        .map(inode -> Objects.requireNonNull(Journals.openOf(t, inode)))
        .toList();
  }
}
