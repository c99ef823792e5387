package dev.ashlar.master.state.extent;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Tables;
import java.util.List;

/**
 * A hidden file that keeps new chunks alive until extents refer to them, for a command that spans
 * several log entries. It is created as deleted, so it is purged once no such command uses it.
 */
public final class ChunkHolder {
  /** The only version of a holder. */
  public static final long VERSION = 0;

  private ChunkHolder() {}

  /** Creates an empty holder and returns its inode number. */
  public static long create(Changes c) {
    long inode = c.counters().nextInode();
    c.fileMaps().put(inode, FileMap.empty(VERSION).deletedAt(VERSION));
    return inode;
  }

  /** The file offset of a chunk in a holder. The slot is the chunk's index in its command. */
  public static long offset(int slot) {
    return slot * ExtentView.MAX_EXTENT_BYTES;
  }

  public static void add(Changes c, long holder, int slot, ChunkRow chunk) {
    new ExtentTable(c, holder).add(ExtentRow.of(offset(slot), chunk.storedLength(), chunk));
  }

  /** The length of the chunk in a slot; 0 if there is none. */
  public static long length(Tables t, long holder, int slot) {
    List<ExtentRow> found =
        slot < 0 ? List.of() : new ExtentView(t).current(holder, offset(slot), offset(slot) + 1, 1);
    return found.isEmpty() ? 0 : found.getFirst().length();
  }
}
