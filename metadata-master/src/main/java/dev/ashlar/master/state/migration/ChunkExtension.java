package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.FileType;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Lets level-1 clients append to the chunks of extent maps, from feature level 2 on. */
final class ChunkExtension {
  /** A chunk with more references is rewritten instead of being extended. */
  private static final int MAX_EXTENDED_REFERENCES = 1_024;

  private ChunkExtension() {}

  /** The only extent in the range of a chunk index, if it starts both that range and its chunk. */
  private static @Nullable ExtentRow alignedExtent(Tables t, long inode, int index) {
    InodeRow file = t.inode(inode);
    if (file == null || file.attr().type() != FileType.FILE || index < 0) {
      return null;
    }
    Policy policy = LeaseTable.writerPolicy(t, file.attr());
    long start = index * policy.chunkBytes();
    List<ExtentRow> extents =
        new ExtentView(t)
            .page(inode, file.attr().version(), start, start + policy.chunkBytes(), 2)
            .extents();
    if (extents.size() != 1) {
      return null;
    }
    ExtentRow extent = extents.getFirst();
    boolean aligned = extent.offset() == start && extent.chunkOffset() == 0;
    return aligned && t.policyOf(extent.group()).equals(policy.toString()) ? extent : null;
  }

  /**
   * The chunk that a level-1 client may extend with a new version. It must be the file's alone and
   * uncut, so that the new version keeps every byte that any extent refers to.
   */
  static @Nullable ChunkRow appendable(Tables t, long inode, int index) {
    ExtentRow extent = alignedExtent(t, inode, index);
    if (extent == null) {
      return null;
    }
    ChunkEntry entry = t.entryOf(extent);
    ChunkRow row = t.chunkOf(extent);
    boolean exclusive = entry.inode() == inode && entry.pack() == 0 && !entry.cloned();
    return exclusive
            && extent.length() == row.storedLength()
            && !BackupPins.isPinned(t, row.chunk())
        ? row
        : null;
  }

  /** Replaces a chunk with its longer version; returns how many of its bytes the file had. */
  static long extend(Changes c, long inode, int index, ChunkRow row) {
    c.oldRows().migrateChunk(row.group(), row.chunk());
    ExtentRow prefix = alignedExtent(c, inode, index);
    if (prefix == null
        || prefix.chunk() != row.chunk()
        || prefix.length() > row.storedLength()
        || BackupPins.isPinned(c, row.chunk())
        || (c.has(OldLevel.ENTRY_BUDGET)
            && c.entryOf(prefix).references() > MAX_EXTENDED_REFERENCES)
        || !new ExtentView(c)
            .liveRanges(row.chunk())
            .equals(List.of(new Range(0, prefix.length())))) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          "Chunk " + index + " cannot be extended in place: allocate it again with 'fresh'");
    }
    ChunkRow old = c.chunkOf(prefix);
    c.chunkChanges().queueDeletion(old.group(), old.chunk(), old.version(), inode);
    c.chunkChanges().updateChunk(old, row);
    return prefix.length();
  }
}
