package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.UsageLedger.Change;
import dev.ashlar.master.state.table.UsageLedger.Share;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Updates the usage of directory trees, on which quotas rest, from one command's changes.
 * <i>Committed</i> usage is the data of named files. <i>Pending</i> usage is the data of unnamed
 * files, and the bytes that writers have not committed yet.
 */
final class UsageUpdate {
  private final RowChanges c;
  private final long cursor;
  private final List<Change> named = new ArrayList<>();
  private final List<Change> pending = new ArrayList<>();

  /** The directories that the command removes, with their parents. */
  private final Map<Long, Long> removed = new LinkedHashMap<>();

  private UsageUpdate(RowChanges c) {
    this.c = c;
    cursor = UsageLedger.cursor(c);
  }

  /**
   * @param firstNew the first inode number that the command has allocated
   */
  static void apply(RowChanges c, Set<Long> changed, long firstNew) {
    if (changed.isEmpty()) {
      return;
    }
    UsageUpdate update = new UsageUpdate(c);
    boolean anyPending =
        !(c.pendingCharges().isEmpty() && c.keys(Table.PENDING_CHARGES.key(), 1).isEmpty());
    for (long inode : changed) {
      InodeRow old = inode < firstNew ? c.stored().inode(inode) : null;
      InodeRow row = c.inode(inode);
      if (old != null || row != null) {
        update.add(inode, old, row, anyPending);
      }
    }
    if (update.cursor != 0) {
      new UsageLedger(c.stored(), Table.USAGE).record(update.named).store(c);
    }
    if (anyPending) {
      update.storePending();
    }
  }

  private void add(long inode, @Nullable InodeRow old, @Nullable InodeRow row, boolean anyPending) {
    boolean directory = Objects.requireNonNull(old == null ? row : old).attr().isDirectory();
    FileMap oldMap = old == null || directory ? null : c.stored().fileMap(inode);
    FileMap map = row == null || directory ? null : c.fileMap(inode);
    named.add(new Change(inode, directory, share(old, oldMap), share(row, map)));
    if (!anyPending) {
      return;
    }
    if (!directory) {
      addPending(inode, old, oldMap, row, map);
    } else if (row == null) {
      removed.put(inode, parent(old));
    } else {
      pending.add(
          new Change(
              inode,
              true,
              new Share(parent(old), Totals.NONE),
              new Share(row.parent(), Totals.NONE)));
    }
  }

  private static long parent(@Nullable InodeRow row) {
    return row == null ? 0 : row.parent();
  }

  private Share share(@Nullable InodeRow row, @Nullable FileMap map) {
    return new Share(
        parent(row),
        row == null || row.attr().inode() >= cursor
            ? Totals.NONE
            : UsageLedger.charge(row.attr(), map));
  }

  private void addPending(
      long inode,
      @Nullable InodeRow old,
      @Nullable FileMap oldMap,
      @Nullable InodeRow row,
      @Nullable FileMap map) {
    PendingCharge before = old == null ? null : PendingCharge.of(c.stored(), inode);
    PendingCharge wanted = c.pendingCharges().getOrDefault(inode, before);
    PendingCharge after =
        row == null || wanted == null || (row.parent() != 0 && wanted.reservedBytes() == 0)
            ? null
            : wanted;
    if (after != null) {
      c.put(Table.PENDING_CHARGES.key(inode), after);
    } else if (before != null) {
      c.delete(Table.PENDING_CHARGES.key(inode));
    }
    pending.add(new Change(inode, false, share(before, old, oldMap), share(after, row, map)));
  }

  private static Share share(
      @Nullable PendingCharge charge, @Nullable InodeRow file, @Nullable FileMap map) {
    return charge == null || file == null
        ? new Share(0, Totals.NONE)
        : new Share(charge.home(file), charge.totals(file, map));
  }

  /** Stores pending usage. A removed directory keeps a link to its parent while it has any. */
  private void storePending() {
    UsageLedger ledger = new UsageLedger(c.stored(), Table.PENDING_USAGE).record(pending);
    ledger.store(c);
    ledger.emptied().forEach(directory -> c.delete(Table.PENDING_CHARGES.key(directory)));
    removed.forEach((directory, parent) -> {
      if (c.bytes(Table.PENDING_USAGE.key(directory)) != null) {
        c.put(Table.PENDING_CHARGES.key(directory), PendingCharge.in(parent));
      }
    });
  }
}
