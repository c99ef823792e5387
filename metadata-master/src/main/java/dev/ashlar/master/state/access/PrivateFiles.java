package dev.ashlar.master.state.access;

import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import java.util.List;

/**
 * Identifies the files that have never had a name: staged files, and the metadata backups that
 * earlier releases have left on the disks. Such a backup is a file that was deleted without a
 * {@linkplain Tombstones tombstone}, so it needs no marker.
 *
 * <p>A file that is not private never becomes private while it has content, so the leader can check
 * a command before it proposes it.
 *
 * @param stager the identity whose own staged files are not private; empty for none
 */
public record PrivateFiles(Tables t, String stager) {
  /** Whether the content of an inode, which may be deleted or in a snapshot, is private. */
  public boolean contains(long id) {
    if (SnapshotIds.isFrozen(id) && t.inode(id) != null) {
      return false;
    }
    long inode = SnapshotIds.inode(id);
    InodeRow row = t.inode(inode);
    return row == null
        ? Tombstones.find(t, inode) == null && new Retention(t).holders(inode).isEmpty()
        : isStagedByOther(row.attr());
  }

  /** Whether another identity has staged this inode, or could still do so. */
  public boolean mayBeStaged(long id) {
    long inode = SnapshotIds.inode(id);
    InodeRow row = t.inode(inode);
    return row == null ? inode >= t.cluster().nextInode() : isStagedByOther(row.attr());
  }

  private boolean isStagedByOther(Attr file) {
    if (file.links() > 0 || Holds.isHeld(t, file.inode())) {
      return false;
    }
    LeaseRow lease = t.lease(file.inode());
    Caller owner = lease == null ? null : SessionOwners.of(t, lease.client());
    return owner != null && !owner.name().equals(stager);
  }

  /** Whether only private files refer to a chunk, which may not be committed yet. */
  public boolean containsChunk(long group, long chunk) {
    byte[] references = Table.CHUNK_REFERENCES.key(chunk);
    for (List<byte[]> next = t.keys(references, 1); !next.isEmpty(); ) {
      long inode = Keys.number(next.getFirst(), 1);
      if (!contains(inode)) {
        return false;
      }
      next = t.keysFrom(references, Table.CHUNK_REFERENCES.key(chunk, inode + 1), 1);
    }
    ChunkEntry entry = t.chunkEntry(group, chunk);
    return entry == null || entry.row() != null; // a level-1 chunk has no references
  }
}
