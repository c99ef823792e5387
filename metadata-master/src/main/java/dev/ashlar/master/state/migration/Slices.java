package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.PackRow;
import dev.ashlar.master.state.table.Rows.SliceRow;
import java.util.Objects;

/**
 * The level-1 tables that map small files to their slices of packs. A pack exists as long as it has
 * files: when a method returns a pack that has become empty, the caller must delete it.
 */
record Slices(Changes c) {
  /** Returned when no pack became empty. */
  static final long NONE = 0;

  /** Registers an empty pack, with an extra reference that keeps it until {@link #end}. */
  void begin(long pack) {
    c.put(Table.PACKS.key(pack), new PackRow(1, 0));
  }

  /** Drops the extra reference of a new pack. Returns the pack if it has no files. */
  long end(long pack) {
    return count(pack, -1, 0);
  }

  /** Assigns a slice to a file that has none. */
  void put(long inode, SliceRow slice) {
    c.put(Table.SLICES.key(inode), slice);
    c.put(Table.PACK_FILES.key(slice.pack(), inode), new byte[0]);
    var _ = count(slice.pack(), 1, slice.length());
  }

  /** Removes a file's slice, if it has one. Returns the pack if it is now empty. */
  long drop(long inode) {
    SliceRow slice = c.slice(inode);
    if (slice == null) {
      return NONE;
    }
    c.delete(Table.SLICES.key(inode));
    c.delete(Table.PACK_FILES.key(slice.pack(), inode));
    return count(slice.pack(), -1, -slice.length());
  }

  /** Truncates a file's slice to {@code size}. Returns the pack if it is now empty. */
  long cut(long inode, long size) {
    SliceRow slice = c.slice(inode);
    if (slice == null || slice.length() <= size) {
      return NONE;
    }
    if (size == 0) {
      return drop(inode);
    }
    c.put(Table.SLICES.key(inode), new SliceRow(slice.pack(), slice.offset(), size));
    return count(slice.pack(), 0, size - slice.length());
  }

  /** Removes the row of a deleted pack. */
  void forget(long pack) {
    c.delete(Table.PACKS.key(pack));
  }

  /** Adds to the counters of a pack. Returns the pack if it is now empty. */
  private long count(long pack, int files, long bytes) {
    PackRow old = Objects.requireNonNull(c.pack(pack), "pack of a slice");
    PackRow left = new PackRow(old.files() + files, old.liveBytes() + bytes);
    c.put(Table.PACKS.key(pack), left);
    return left.files() == 0 ? pack : NONE;
  }
}
