package dev.ashlar.master.state.access;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import org.jspecify.annotations.Nullable;

/**
 * The last location and mode of deleted files, kept until their extents are purged. With them a new
 * leader can authorize a reader that still has such a file open.
 */
public final class Tombstones {
  record Tombstone(Location location, Mode mode) {}

  private Tombstones() {}

  /** Call before a file loses its last name. Does nothing in a cluster without credentials. */
  public static void record(Changes c, InodeRow file) {
    Attr attr = file.attr();
    if (c.caller() != null
        && attr.type() == FileType.FILE
        && (attr.size() > 0 || c.fileMap(attr.inode()) != null)) {
      try {
        c.put(
            Table.TOMBSTONES.key(attr.inode()),
            new Tombstone(Location.of(c, file), Mode.of(c, attr)));
      } catch (Refusal tooDeep) {
        // Skip the tombstone: deletion must work, and no restricted caller can open so deep a file.
      }
    }
  }

  static @Nullable Tombstone find(Tables t, long inode) {
    return t.get(Tombstone.class, Table.TOMBSTONES.key(inode));
  }
}
