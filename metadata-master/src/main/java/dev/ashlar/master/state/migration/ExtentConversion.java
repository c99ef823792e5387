package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.extent.ExtentTable;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.SliceRow;
import dev.ashlar.master.state.table.Tables;
import java.util.List;
import java.util.Objects;

/**
 * Converts rows of level 1 to extents without moving a block. It keeps no cursor: the rows that are
 * left are the remaining work, so it resumes after any crash.
 */
record ExtentConversion(Changes c) {
  /** Migrates about {@code rows} chunks and slices. A pack is always migrated whole. */
  void step(int rows) {
    for (int done = 0; done < rows; ) {
      List<byte[]> next = c.keys(Table.CHUNKS.key(), 1);
      if (next.isEmpty()) {
        return;
      }
      long inode = Keys.number(next.getFirst(), 0);
      if (c.pack(inode) != null) {
        done += pack(inode);
      } else if (c.bytes(Table.ORPHANS.key(inode)) != null) {
        int index = Tables.index(next.getFirst());
        FixedChunkFormat.dropChunk(c, inode, index, Objects.requireNonNull(c.chunk(inode, index)));
        done++;
      } else {
        done += range(inode, 0, Long.MAX_VALUE, rows - done);
      }
    }
  }

  /** Migrates a file's slice and up to {@code limit} chunks in a range; returns how many rows. */
  int range(long inode, long from, long to, int limit) {
    int slices = slice(inode);
    List<ExtentRow> extents = new ExtentView(c).unmigrated(inode, from, to, limit);
    for (ExtentRow extent : extents) {
      convert(c.chunkOf(extent), inode, c.entryOf(extent).index(), 0);
      new ExtentTable(c, inode).add(extent);
    }
    c.spend(extents.size());
    return slices + extents.size();
  }

  /** Migrates one chunk if it exists and has the format of level 1. */
  void chunk(long group, long chunk) {
    ChunkEntry entry = c.chunkEntry(group, chunk);
    if (entry == null || entry.row() != null) {
      return;
    }
    if (c.pack(entry.inode()) != null) {
      pack(entry.inode());
    } else if (c.bytes(Table.ORPHANS.key(entry.inode())) == null) {
      long offset = entry.index() * Policies.of(c.policyOf(group)).chunkBytes();
      range(entry.inode(), offset, offset + 1, 1);
    }
  }

  /** Migrates the pack that a file has a slice of, if any; returns the number of its files. */
  int slice(long inode) {
    SliceRow slice = c.slice(inode);
    return slice == null ? 0 : pack(slice.pack());
  }

  private int pack(long pack) {
    ChunkRow row = Objects.requireNonNull(c.chunk(pack, 0));
    convert(row, pack, 0, pack);
    List<Long> files = c.packFiles(pack, Integer.MAX_VALUE);
    for (long file : files) {
      SliceRow slice = Objects.requireNonNull(c.slice(file));
      c.delete(Table.SLICES.key(file));
      c.delete(Table.PACK_FILES.key(pack, file));
      ExtentTable table = new ExtentTable(c, file);
      table.add(ExtentRow.of(0, slice.length(), row, slice.offset()));
      c.fileMaps().put(file, table.map().withPacked(true));
    }
    c.delete(Table.PACKS.key(pack));
    c.deleteAll(Table.XATTRS.key(pack));
    c.removeInode(pack);
    c.spend(files.size());
    return files.size();
  }

  private void convert(ChunkRow row, long inode, int index, long pack) {
    c.delete(Table.CHUNKS.key(inode, index));
    c.counters().countData(-row.validLength(), 0); // its extents count instead
    c.chunkChanges()
        .putChunkEntry(
            ChunkEntry.unreferenced(inode, Chunks.withValidLength(row, row.storedLength()))
                .asPack(pack));
  }
}
