package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the totals of each directory tree up to date for one command. The leader first counts the
 * inodes that exist, in order; until then only those below the cursor are included.
 *
 * <p>A command may move several directories. All of them are first detached from their ancestors,
 * then the files are charged, and then the directories are attached again.
 */
@NullMarked
public final class UsageLedger {
  /** The cursor once all inodes are counted. */
  public static final long COUNTED = Long.MAX_VALUE;

  private static final Totals ONE_INODE = new Totals(0, 0, 0, 1);

  /**
   * The value of USAGE. An empty directory has none.
   *
   * @param height at least the levels of directories below this one
   */
  public record Row(Totals totals, int height) {
    private static final Row EMPTY = new Row(Totals.NONE, 0);
  }

  private record Cursor(long inode) {}

  /** The change of one inode; a row or a map is null where it does not exist. */
  record Change(
      long inode,
      @Nullable InodeRow before,
      @Nullable FileMap oldMap,
      @Nullable InodeRow after,
      @Nullable FileMap newMap) {
    boolean isDirectory() {
      return Objects.requireNonNull(before == null ? after : before).attr().isDirectory();
    }

    long oldParent() {
      return before == null ? 0 : before.parent();
    }

    long newParent() {
      return after == null ? 0 : after.parent();
    }
  }

  private final Tables stored;
  private final Map<Long, Row> rows = new TreeMap<>();
  private final Map<Long, Long> parents = new HashMap<>();

  /**
   * @param stored the tables without the command's changes of inodes
   */
  UsageLedger(Tables stored) {
    this.stored = stored;
  }

  /** Returns 0 until the counting has begun. */
  public static long cursor(Tables t) {
    Cursor cursor = t.get(Cursor.class, Table.USAGE_CURSOR.key());
    return cursor == null ? 0 : cursor.inode;
  }

  public static Row of(Tables t, long directory) {
    return Objects.requireNonNullElse(t.get(Row.class, Table.USAGE.key(directory)), Row.EMPTY);
  }

  /** What one inode adds to the totals of its ancestors. */
  public static Totals charge(Attr attr, @Nullable FileMap map) {
    return attr.type() == FileType.FILE
        ? new Totals(attr.size(), map == null ? 0 : map.totals().bytes(), 1, 1)
        : ONE_INODE;
  }

  /** Counts the next inodes within the budget, and queues their retired extents for reclamation. */
  public static void countMore(Changes c) {
    long from = cursor(c);
    if (from == COUNTED || c.unmigratedChunks(1) > 0) {
      return;
    }
    UsageLedger ledger = new UsageLedger(c);
    int limit = c.budget();
    List<Found<InodeRow>> page =
        c.page(InodeRow.class, Table.INODES.key(), Table.INODES.key(from), limit);
    long next = page.size() < limit ? COUNTED : Keys.number(page.getLast().key(), 0) + 1;
    for (Found<InodeRow> found : page) {
      Attr attr = found.row().attr();
      if (ledger.rows.size() > limit) {
        next = attr.inode();
        break;
      }
      FileMap map = attr.isDirectory() ? null : c.fileMap(attr.inode());
      ledger.add(found.row().parent(), charge(attr, map), attr.isDirectory() ? 1 : 0);
      if (map != null && c.hasRetiredExtents(attr.inode())) {
        c.putFileMap(attr.inode(), map);
      }
    }
    ledger.store(c);
    c.put(Table.USAGE_CURSOR.key(), new Cursor(next));
  }

  void record(List<Change> changes, long cursor) {
    List<Change> moved =
        changes.stream()
            .filter(change -> change.isDirectory() && change.oldParent() != change.newParent())
            .toList();
    // In this order, each walk within a chain of new or pruned directories ends after one step.
    for (Change directory : moved.reversed()) {
      add(directory.oldParent(), withItself(directory.inode, cursor).negated(), 0);
      parents.put(directory.inode, 0L);
    }
    Map<Long, Totals> byParent = new TreeMap<>();
    for (Change file : changes) {
      if (!file.isDirectory() && file.inode < cursor) {
        if (file.before != null) {
          byParent.merge(
              file.oldParent(), charge(file.before.attr(), file.oldMap).negated(), Totals::plus);
        }
        if (file.after != null) {
          byParent.merge(file.newParent(), charge(file.after.attr(), file.newMap), Totals::plus);
        }
      }
    }
    byParent.forEach((parent, totals) -> add(parent, totals, 0));
    for (Change directory : moved.reversed()) {
      parents.put(directory.inode, directory.newParent());
      add(
          directory.newParent(),
          withItself(directory.inode, cursor),
          row(directory.inode).height + 1);
    }
  }

  private Totals withItself(long directory, long cursor) {
    return row(directory).totals.plus(directory < cursor ? ONE_INODE : Totals.NONE);
  }

  private Row row(long directory) {
    return rows.computeIfAbsent(directory, _ -> of(stored, directory));
  }

  /**
   * @param height the levels of directories that are added; 0 for none
   */
  private void add(long directory, Totals totals, int height) {
    if (totals.equals(Totals.NONE) && height == 0) {
      return;
    }
    int levels = height;
    for (long at = directory; at != 0; at = parents.computeIfAbsent(at, this::storedParent)) {
      Row row = row(at);
      rows.put(at, new Row(row.totals.plus(totals), Math.max(row.height, levels)));
      levels += Integer.signum(levels);
    }
  }

  private long storedParent(long directory) {
    InodeRow row = stored.inode(directory);
    return row == null ? 0 : row.parent();
  }

  void store(Changes c) {
    rows.forEach((directory, row) -> {
      if (row.totals.equals(Totals.NONE)) {
        c.delete(Table.USAGE.key(directory));
      } else {
        c.put(Table.USAGE.key(directory), row);
      }
    });
  }
}
