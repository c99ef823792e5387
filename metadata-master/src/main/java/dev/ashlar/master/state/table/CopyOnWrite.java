package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.message.Attr;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Writes the rows of one command, and saves the values that directory snapshots may need in the
 * {@link RowHistory}.
 *
 * <p>The rule: before the first change to a row after the newest snapshot, its old value is saved
 * if its inode is <i>covered</i>, which means that a snapshot may contain it. This applies to the
 * rows of inodes, directory entries, links and extended attributes, and to a directory's
 * <i>settings</i>: its quota and its schedule. All other rows are written without a copy.
 *
 * <p>An inode is covered if it, or one of its present ancestors, is a directory with snapshots or
 * has saved values. That misses no inode of a snapshot: the path to the snapshot's root is either
 * unchanged, or its first changed inode was saved.
 */
final class CopyOnWrite {
  /** The most ancestors examined. Deeper inodes are assumed to be in a snapshot. */
  private static final int MAX_LEVELS = 64;

  /** Precedes all snapshot ids, so a lookup with it finds a value saved for any snapshot. */
  private static final long BEFORE_ALL_SNAPSHOTS = 0;

  private final WriteTxn txn;
  private final Tables stored;

  /** Caches the results of {@link #isCovered}, by inode. */
  private final Map<Long, Boolean> covered = new HashMap<>();

  /** Whether {@link #newest} and {@link #newerDeleted} are up to date. */
  private boolean loaded;

  private @Nullable SnapshotRow newest;

  /** Whether a snapshot newer than {@link #newest} was deleted, and may have left saved values. */
  private boolean newerDeleted;

  CopyOnWrite(WriteTxn txn, Tables stored) {
    this.txn = txn;
    this.stored = stored;
  }

  void put(byte[] key, byte[] value) {
    save(key, value);
    txn.put(key, value);
  }

  void delete(byte[] key) {
    save(key, null);
    txn.delete(key);
  }

  /** Saves the old value of a row if the rule requires it. A null value stands for a deletion. */
  private void save(byte[] key, byte @Nullable [] value) {
    if (Table.SNAPSHOTS.has(key)) {
      loaded = false;
      covered.clear();
    }
    boolean kept =
        RowHistory.isKept(key)
            || (RowHistory.isSetting(key) && stored.level() >= OldLevel.FROZEN_SETTINGS);
    SnapshotRow snapshot = kept ? newest() : null;
    if (snapshot == null || Keys.number(key, 0) >= snapshot.nextInode()) {
      return;
    }
    long inode = Keys.number(key, 0);
    if (RowHistory.isSavedFor(txn, key, snapshot.id())) {
      return;
    }
    byte[] old = txn.get(key);
    // seenBy returns the saved value that a snapshot reads. If a deleted, newer snapshot has left
    // one, the newest snapshot already reads it, and a second copy would hide it.
    if (!Arrays.equals(old, value)
        && isCovered(inode, 0)
        && (!newerDeleted || RowHistory.seenBy(stored, key, snapshot.id()) == null)) {
      RowHistory.save(txn::put, key, snapshot.id(), old);
    }
  }

  /** The row of an inode at the time of the newest snapshot, if any snapshot may have it. */
  @Nullable InodeRow newestFrozen(long inode) {
    SnapshotRow snapshot = newest();
    return snapshot == null || inode >= snapshot.nextInode() || !isCovered(inode, 0)
        ? null
        : Tables.plain(new FrozenTxn(txn, snapshot)).inode(inode);
  }

  private @Nullable SnapshotRow newest() {
    if (!loaded) {
      newest = SnapshotRow.newestBefore(stored, Long.MAX_VALUE);
      // Ids order the snapshots, and slots are their reusable numbers within inode numbers. The
      // head records the slot of the last snapshot taken, even if that has been deleted.
      newerDeleted = newest != null && newest.slot() != SnapshotRow.head(stored).lastSlot();
      loaded = true;
    }
    return newest;
  }

  /** Whether an inode may be in a snapshot. {@code level} counts the steps up the tree so far. */
  private boolean isCovered(long inode, int level) {
    Boolean known = covered.get(inode);
    if (known == null) {
      byte[] key = Table.INODES.key(inode);
      known =
          level == MAX_LEVELS
              || RowHistory.isSavedFor(txn, key, Objects.requireNonNull(newest).id())
              || isCoveredByName(stored.inode(inode), level)
              || RowHistory.seenBy(stored, key, BEFORE_ALL_SNAPSHOTS) != null;
      covered.put(inode, known);
    }
    return known;
  }

  /**
   * Whether an inode is covered through its place in the live tree. A file with several hard links
   * always is, because only one parent is followed, and another link may lie in a snapshot.
   */
  private boolean isCoveredByName(@Nullable InodeRow row, int level) {
    if (row == null) {
      return false;
    }
    Attr attr = row.attr();
    return (attr.isDirectory() ? SnapshotRow.anyOf(stored, attr.inode()) : attr.links() > 1)
        || (row.parent() != 0 && isCovered(row.parent(), level + 1));
  }
}
