package dev.ashlar.master.state.content;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import java.util.List;

/** The content of files as a whole: cutting, deleting, letting go. */
public final class Contents {
  private static final int PAGE = 1000;

  private final Changes c;
  private final Leases leases;
  private final Slices slices;

  public Contents(Changes c, Leases leases) {
    this.c = c;
    this.leases = leases;
    this.slices = new Slices(c);
  }

  Slices slices() {
    return slices;
  }

  static void validSize(long size, Policy policy) {
    if (size < 0) {
      throw new Refusal(ErrorCode.INVALID, "A file cannot have " + size + " bytes");
    }
    if (size > Integer.MAX_VALUE * policy.chunkBytes()) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A file of "
              + size
              + " bytes is too large: with policy "
              + policy
              + " at most "
              + Integer.MAX_VALUE * policy.chunkBytes()
              + " are possible");
    }
  }

  /**
   * Lets bytes from {@code size} on read as zeros: chunks beyond are dropped, the one it falls into
   * is cut. What is staged from there on is dropped too.
   */
  void cut(InodeRow file, long size) {
    long inode = file.attr().inode();
    long chunkBytes = Inodes.policy(file.attr().policy()).chunkBytes();
    if (size / chunkBytes > Integer.MAX_VALUE) {
      return;
    }
    int first = (int) (size / chunkBytes);
    leases.dropStaged(inode, first);
    unpacked(slices.cut(inode, size));
    long kept = size % chunkBytes;
    if (kept > 0) {
      ChunkRow row = c.chunk(inode, first);
      if (row != null && row.validLength() > kept) {
        c.putChunk(inode, first, row, Chunks.cut(row, kept), c.groupOf(row));
      }
    }
    dropChunks(inode, kept > 0 ? first + 1L : first);
  }

  private void dropChunks(long inode, long from) {
    while (from <= Integer.MAX_VALUE && dropPage(inode, (int) from)) {
      // the next page
    }
  }

  /** Drops some chunks; false if there are no more. */
  private boolean dropPage(long inode, int from) {
    List<Found<ChunkRow>> page = c.chunks(inode, from, PAGE);
    for (Found<ChunkRow> f : page) {
      c.dropChunk(inode, Tables.index(f.key()), f.row());
    }
    return page.size() == PAGE;
  }

  /**
   * Drops all chunks of an inode that goes. Those of a large file would keep all masters busy for
   * seconds: after the first ones it is an orphan, whose others the leader has dropped little by
   * little.
   */
  private void abandonChunks(long inode) {
    if (dropPage(inode, 0)) {
      c.put(Table.ORPHANS.key(inode), new byte[0]);
    }
  }

  /** Drops more chunks of an orphan, if it still is one. */
  public void dropOrphan(long inode) {
    byte[] key = Table.ORPHANS.key(inode);
    if (c.bytes(key) != null && !dropPage(inode, 0)) {
      c.delete(key);
    }
  }

  /** Removes an inode that has no name any more, with its lease, chunks and attributes. */
  public void deleteInode(InodeRow row) {
    long inode = row.attr().inode();
    leases.end(inode);
    switch (row.attr().type()) {
      case FILE -> {
        abandonChunks(inode);
        dropSlice(inode);
      }
      case PACK -> {
        abandonChunks(inode);
        slices.forget(inode);
      }
      case DIRECTORY, SYMLINK -> {}
    }
    for (byte[] key : c.keys(Table.XATTRS.key(inode), Integer.MAX_VALUE)) {
      c.delete(key);
    }
    c.removeInode(inode);
  }

  /** Takes the bytes that a file has in a pack away. */
  void dropSlice(long inode) {
    unpacked(slices.drop(inode));
  }

  /** Deletes a pack that has become empty, if there is one. */
  void unpacked(long pack) {
    if (pack != Slices.NONE) {
      deleteInode(Inodes.existing(c, pack));
    }
  }

  /** Ends the lease; a file that never got a name goes with it. */
  public void letGo(long inode) {
    leases.end(inode);
    InodeRow row = c.inode(inode);
    if (row != null && row.attr().links() == 0) {
      deleteInode(row);
    }
  }

  /** Whether a file can get this name in place of what has it now; refuses if not. */
  void linkable(long parent, String name, boolean replace) {
    Inodes.directory(c, parent);
    Inodes.validName(name);
    EntryRow there = c.entry(parent, name);
    if (there == null) {
      return;
    }
    if (!replace) {
      throw new Refusal(ErrorCode.EXISTS, Inodes.path(c, parent, name) + ": exists already");
    }
    Attr attr = Inodes.existing(c, there.inode()).attr();
    if (attr.isDirectory()) {
      throw new Refusal(
          ErrorCode.IS_DIRECTORY,
          Inodes.path(c, parent, name) + ": is a directory, so a file cannot take its place");
    }
  }
}
