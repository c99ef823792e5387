package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkOwner;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.SliceRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FileType;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Feature level 1: a chunk belongs to one position of one file, and a pack is an inode with slices.
 * Old log entries replay through this class, so its results must never change.
 */
final class FixedChunkFormat {
  private static final int PAGE = 1000;

  private final Changes c;
  private final FileContents contents;
  private final Slices slices;

  FixedChunkFormat(Changes c) {
    this.c = c;
    contents = new FileContents(c);
    slices = new Slices(c);
  }

  void putChunk(long inode, int index, ChunkRow row) {
    ChunkRow old = c.chunk(inode, index);
    if (index == 0) {
      dropSlice(inode);
    }
    if (old != null && old.chunk() == row.chunk()) {
      c.chunkChanges().queueDeletion(old.group(), old.chunk(), old.version(), inode);
      putChunk(c, inode, index, old, row);
    } else {
      if (old != null) {
        dropChunk(c, inode, index, old);
      }
      putChunk(c, inode, index, null, row);
    }
  }

  void resize(Attr file, long size) {
    if (size >= file.size()) {
      return;
    }
    long inode = file.inode();
    long chunkBytes = Inodes.policy(file.policy()).chunkBytes();
    int first = (int) (size / chunkBytes);
    deleteEmptyPack(slices.cut(inode, size));
    long kept = size % chunkBytes;
    if (kept > 0) {
      ChunkRow row = c.chunk(inode, first);
      if (row != null && row.validLength() > kept) {
        putChunk(c, inode, first, row, Chunks.withValidLength(row, kept));
      }
    }
    dropChunks(inode, kept > 0 ? first + 1L : first);
  }

  void delete(Attr attr) {
    abandonChunks(attr.inode());
    if (attr.type() == FileType.PACK) {
      slices.forget(attr.inode());
    } else {
      dropSlice(attr.inode());
    }
  }

  /** Turns an unnamed file into a pack that consists of its only chunk. */
  void beginPack(InodeRow staged, long bytes) {
    c.putAttr(staged, packed(Attrs.content(staged.attr(), bytes, 0, c.nowNs())));
    slices.begin(staged.attr().inode());
  }

  /** Takes over slices of other packs. The pack is deleted if no file refers to it then. */
  void finishPack(long inode, List<Command.PackedMove> moves) {
    Attr pack = Inodes.existing(c, inode).attr();
    moves.forEach(m -> move(m, pack));
    deleteEmptyPack(slices.end(inode));
  }

  private void move(Command.PackedMove m, Attr pack) {
    SliceRow now = c.slice(m.inode());
    InodeRow file = c.inode(m.inode());
    if (now == null
        || file == null
        || !file.attr().policy().equals(pack.policy())
        || now.pack() != m.from()
        || now.offset() != m.fromOffset()
        || now.length() > m.length()
        || m.offset() < 0
        || m.offset() > pack.size() - m.length()) {
      return;
    }
    dropSlice(m.inode());
    slices.put(m.inode(), new SliceRow(pack.inode(), m.offset(), now.length()));
  }

  private static Attr packed(Attr a) {
    return new Attr(
        a.inode(),
        FileType.PACK,
        0,
        0,
        0,
        0,
        a.size(),
        a.version(),
        a.accessedNs(),
        a.modifiedNs(),
        a.changedNs(),
        a.policy());
  }

  private void dropChunks(long inode, long from) {
    while (from <= Integer.MAX_VALUE && dropPage(inode, (int) from)) {
      // dropPage does the work
    }
  }

  /** Drops one page of chunks, and returns whether more may remain. */
  private boolean dropPage(long inode, int from) {
    List<Found<ChunkRow>> page = c.chunks(inode, from, PAGE);
    for (Found<ChunkRow> f : page) {
      dropChunk(c, inode, Tables.index(f.key()), f.row());
    }
    return page.size() == PAGE;
  }

  /**
   * Drops the chunks of a deleted inode. For a large file that would stall all masters for seconds,
   * so after the first page it becomes an orphan, whose remaining chunks the leader drops
   * incrementally.
   */
  private void abandonChunks(long inode) {
    if (dropPage(inode, 0)) {
      c.put(Table.ORPHANS.key(inode), new byte[0]);
    }
  }

  /** Drops more chunks of an orphan, if it still is one. */
  void dropOrphan(long inode) {
    byte[] key = Table.ORPHANS.key(inode);
    if (c.bytes(key) != null && !dropPage(inode, 0)) {
      c.delete(key);
    }
  }

  /** Removes a file's slice from its pack. */
  private void dropSlice(long inode) {
    deleteEmptyPack(slices.drop(inode));
  }

  /** Deletes a pack that has become empty, if there is one. */
  private void deleteEmptyPack(long pack) {
    if (pack != Slices.NONE) {
      contents.deleteInode(Inodes.existing(c, pack));
    }
  }

  /**
   * Writes a chunk row, whose masks must refer to the group's current epoch. It replaces {@code
   * old}, if given.
   */
  static void putChunk(Changes c, long inode, int index, @Nullable ChunkRow old, ChunkRow row) {
    if (old != null) {
      uncount(c, old);
    }
    c.put(Table.CHUNKS.key(inode, index), row);
    c.put(Table.CHUNK_INDEX.key(row.group(), row.chunk()), new ChunkOwner(inode, index));
    c.chunkChanges().countChunk(row, 1);
    c.counters().countData(row.validLength(), 0);
  }

  /** Removes a chunk from its file and queues its blocks for deletion. */
  static void dropChunk(Changes c, long inode, int index, ChunkRow row) {
    uncount(c, row);
    c.delete(Table.CHUNKS.key(inode, index));
    c.chunkChanges().queueDeletion(row.group(), row.chunk(), row.version(), inode);
  }

  private static void uncount(Changes c, ChunkRow row) {
    c.chunkChanges().countChunk(row, -1);
    c.counters().countData(-row.validLength(), 0);
    c.delete(Table.CHUNK_INDEX.key(row.group(), row.chunk()));
  }
}
