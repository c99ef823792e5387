package dev.ashlar.master.state.level1;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.PackRow;
import dev.ashlar.master.state.table.Rows.SliceRow;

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
    PackRow all = pack(pack);
    PackRow left = new PackRow(all.files() - 1, all.liveBytes());
    c.put(Table.PACKS.key(pack), left);
    return left.files() == 0 ? pack : NONE;
  }

  /** Assigns a slice to a file that has none. */
  void put(long inode, SliceRow slice) {
    PackRow pack = pack(slice.pack());
    c.put(Table.SLICES.key(inode), slice);
    c.put(Table.PACK_FILES.key(slice.pack(), inode), new byte[0]);
    c.put(
        Table.PACKS.key(slice.pack()),
        new PackRow(pack.files() + 1, pack.liveBytes() + slice.length()));
  }

  /** Removes a file's slice, if it has one. Returns the pack if it is now empty. */
  long drop(long inode) {
    SliceRow slice = c.slice(inode);
    if (slice == null) {
      return NONE;
    }
    PackRow pack = pack(slice.pack());
    c.delete(Table.SLICES.key(inode));
    c.delete(Table.PACK_FILES.key(slice.pack(), inode));
    PackRow left = new PackRow(pack.files() - 1, pack.liveBytes() - slice.length());
    c.put(Table.PACKS.key(slice.pack()), left);
    return left.files() == 0 ? slice.pack() : NONE;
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
    PackRow pack = pack(slice.pack());
    c.put(Table.SLICES.key(inode), new SliceRow(slice.pack(), slice.offset(), size));
    c.put(
        Table.PACKS.key(slice.pack()),
        new PackRow(pack.files(), pack.liveBytes() - slice.length() + size));
    return NONE;
  }

  /** Removes the row of a deleted pack. */
  void forget(long pack) {
    c.delete(Table.PACKS.key(pack));
  }

  private PackRow pack(long inode) {
    PackRow pack = c.pack(inode);
    if (pack == null) {
      throw new IllegalStateException("Pack " + inode + " is named by a slice, but does not exist");
    }
    return pack;
  }
}
