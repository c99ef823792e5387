package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the usage totals of each directory tree, on which quotas rest, up to date for one command.
 * The leader first counts the inodes that exist, in the order of their numbers. Until it has
 * finished, the totals include only the inodes below the <i>cursor</i>, the number that the count
 * has reached.
 *
 * <p>A command may move several directories. All of them are first detached from their ancestors,
 * then the files are charged, and then the directories are attached again.
 */
public final class UsageLedger {
  /** The cursor once all inodes are counted. */
  public static final long COUNTED = Long.MAX_VALUE;

  private static final Totals ONE_INODE = new Totals(0, 0, 0, 1);

  /**
   * The totals of a tree, stored in USAGE or PENDING_USAGE. Empty directories have no row.
   *
   * @param height an upper bound of the tree's depth
   */
  public record Row(Totals totals, int height) {
    private static final Row EMPTY = new Row(Totals.NONE, 0);
  }

  private record Cursor(long inode) {}

  /** An inode's own usage, and the directory that it is charged to (0 if it has none). */
  record Share(long directory, Totals totals) {}

  /** The usage of one inode before and after the command. */
  record Change(long inode, boolean isDirectory, Share before, Share after) {}

  private final Tables stored;
  private final Table table;
  private final Map<Long, Row> rows = new TreeMap<>();
  private final Map<Long, Long> parents = new HashMap<>();

  /**
   * @param stored the tables without the command's changes of inodes
   * @param table USAGE or PENDING_USAGE
   */
  UsageLedger(Tables stored, Table table) {
    this.stored = stored;
    this.table = table;
  }

  /** Returns 0 until the counting has begun. */
  public static long cursor(Tables t) {
    return t.getOrDefault(Cursor.class, Table.USAGE_CURSOR.key(), new Cursor(0)).inode;
  }

  public static Row of(Tables t, long directory) {
    return of(t, Table.USAGE, directory);
  }

  /** The sum of {@link PendingCharge#totals} below a directory. */
  public static Row pending(Tables t, long directory) {
    return of(t, Table.PENDING_USAGE, directory);
  }

  private static Row of(Tables t, Table table, long directory) {
    return t.getOrDefault(Row.class, table.key(directory), Row.EMPTY);
  }

  /** The usage that one inode adds to the totals of its ancestors. */
  public static Totals charge(Attr attr, @Nullable FileMap map) {
    return attr.type() == FileType.FILE
        ? new Totals(attr.size(), map == null ? 0 : map.totals().bytes(), 1, 1)
        : ONE_INODE;
  }

  /** Counts the next inodes within the budget, and queues their retired extents for reclamation. */
  public static void countMore(RowChanges c, BiConsumer<Long, FileMap> requeue) {
    long from = cursor(c);
    if (from == COUNTED || c.unmigratedChunks(1) > 0) {
      return;
    }
    UsageLedger ledger = new UsageLedger(c, Table.USAGE);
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
        requeue.accept(attr.inode(), map);
      }
    }
    ledger.store(c);
    c.put(Table.USAGE_CURSOR.key(), new Cursor(next));
  }

  UsageLedger record(List<Change> changes) {
    List<Change> moved =
        changes.stream()
            .filter(
                change -> change.isDirectory && change.before.directory != change.after.directory)
            .toList();
    // In this order, each walk within a chain of new or pruned directories ends after one step.
    for (Change directory : moved.reversed()) {
      add(directory.before.directory, withItself(directory.inode, directory.before).negated(), 0);
      parents.put(directory.inode, 0L);
    }
    Map<Long, Totals> byParent = new TreeMap<>();
    for (Change file : changes) {
      if (!file.isDirectory) {
        byParent.merge(file.before.directory, file.before.totals.negated(), Totals::plus);
        byParent.merge(file.after.directory, file.after.totals, Totals::plus);
      }
    }
    // Files with a pending charge count as a level, so that the height covers removed directories.
    byParent.forEach((parent, totals) -> add(parent, totals, table == Table.USAGE ? 0 : 1));
    for (Change directory : moved.reversed()) {
      parents.put(directory.inode, directory.after.directory);
      add(
          directory.after.directory,
          withItself(directory.inode, directory.after),
          row(directory.inode).height + 1);
    }
    return this;
  }

  private Totals withItself(long directory, Share own) {
    return row(directory).totals.plus(own.totals);
  }

  private Row row(long directory) {
    return rows.computeIfAbsent(directory, _ -> of(stored, table, directory));
  }

  /**
   * @param height the levels of directories that are added; 0 for none
   */
  private void add(long directory, Totals totals, int height) {
    if (totals.equals(Totals.NONE) && (height == 0 || table != Table.USAGE)) {
      return;
    }
    int levels = height;
    for (long at = directory;
        at != 0;
        at = parents.computeIfAbsent(at, below -> parent(stored, below))) {
      Row row = row(at);
      rows.put(at, new Row(row.totals.plus(totals), Math.max(row.height, levels)));
      levels += Integer.signum(levels);
    }
  }

  /** A directory's parent; for a removed one with pending usage, its last parent; else 0. */
  public static long parent(Tables t, long directory) {
    InodeRow row = t.inode(directory);
    if (row != null) {
      return row.parent();
    }
    PendingCharge removed = PendingCharge.of(t, directory);
    return removed == null ? 0 : removed.directory();
  }

  /** The directories that this ledger has visited and whose usage is now zero. */
  Stream<Long> emptied() {
    return rows.keySet().stream().filter(directory -> row(directory).totals.equals(Totals.NONE));
  }

  void store(RowChanges c) {
    rows.forEach((directory, row) -> {
      if (row.totals.equals(Totals.NONE)) {
        c.delete(table.key(directory));
      } else {
        c.put(table.key(directory), row);
      }
    });
  }

  /** Refuses until the first usage count after an upgrade has finished. */
  public static void requireCounted(Tables t) {
    if (cursor(t) != COUNTED) {
      throw new Refusal(
          ErrorCode.RETRY, "The masters are still counting the files after an upgrade");
    }
  }
}
