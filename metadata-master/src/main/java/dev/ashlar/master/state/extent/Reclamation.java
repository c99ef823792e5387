package dev.ashlar.master.state.extent;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.ExtentRows.MapTotals;
import dev.ashlar.master.state.table.ExtentRows.ReadableVersions;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import java.util.List;

/**
 * Drops the extents of old versions and of deleted files, once the leader finds that no reader has
 * pinned them. An extent is <i>current</i> while the file's latest version has it, and
 * <i>retired</i> while only earlier versions do. There are three operations:
 *
 * <ul>
 *   <li>{@link #reclaim} drops the retired extents that no readable version needs.
 *   <li>{@link #retire} retires the current extents of a deleted file of which snapshots need only
 *       earlier versions.
 *   <li>{@link #purge} drops all extents of a deleted file that nothing needs, and then its map.
 * </ul>
 *
 * <p>A <i>frozen file</i>, such as a new snapshot of a volume, has no extents of its own. It shows
 * one version of another file, its {@link Origin}, and keeps that version readable. A
 * <i>continuation</i> is the rest of a command that spans several log entries. The three operations
 * skip a map that a continuation has pinned.
 */
public record Reclamation(Changes c) {
  /**
   * The most extents that one command drops. {@link #purge} counts against this limit of its own,
   * whereas {@link #retire} uses the general {@linkplain Changes#budget budget} of the log entry.
   */
  public static final int ROWS_PER_COMMAND = 1_024;

  /**
   * Retired extents of a file, each given by its end offset and the version that replaced it.
   *
   * @param keep the versions that readers may still ask for
   */
  public record Batch(long inode, ReadableVersions keep, long[] ends, long[] deaths) {}

  /** Marks the map of a file that is being deleted. Its extents stay until {@link #purge}. */
  public void markDeleted(Attr file) {
    if (file.size() > 0 || c.fileMap(file.inode()) != null) {
      // A small file from feature level 1 is a range of a pack. Convert that to an extent first.
      c.oldRows().migrateSlice(file.inode());
      FileMap map = new ExtentTable(c, file.inode()).map();
      if (Origin.isFrozen(c, file.inode())) {
        map = map.withTotals(MapTotals.EMPTY); // it has no extents to retire or purge
      }
      // The map is ahead of the file while a continuation builds the next version.
      c.fileMaps().put(file.inode(), map.deletedAt(Math.max(file.version(), map.version())));
      c.put(Table.DELETED_ATTRS.key(file.inode()), Attrs.links(file, 0, c.nowNs()));
    }
  }

  /** Gives up the versions that are not kept, and drops the named extents that only those had. */
  public void reclaim(Batch batch) {
    FileMap map = c.fileMap(batch.inode);
    if (map == null || c.isMapPinned(batch.inode)) {
      return;
    }
    ReadableVersions readable = map.readable().intersect(batch.keep);
    c.fileMaps().put(batch.inode, map.withReadable(readable));
    Origin origin = Origin.replaced(c, batch.inode);
    if (origin != null && !readable.needs(origin.life())) {
      releaseOrigin(c, batch.inode);
    }
    ExtentTable table = new ExtentTable(c, batch.inode);
    for (int i = 0; i < batch.ends.length; i++) {
      ExtentRow extent = table.find(batch.ends[i], batch.deaths[i]);
      if (extent != null && !extent.isCurrent() && !readable.needs(extent)) {
        table.remove(extent);
      }
    }
  }

  /** Drops extents of deleted files, up to {@link #ROWS_PER_COMMAND} in all. */
  public void purge(long[] inodes) {
    int budget = ROWS_PER_COMMAND;
    for (long inode : inodes) {
      FileMap map = c.fileMap(inode);
      if (budget <= 0 || map == null || !map.deleted() || c.isMapPinned(inode)) {
        continue;
      }
      c.fileMaps().put(inode, map.withReadable(ReadableVersions.NONE));
      // Convert any chunks from feature level 1 to extents, so that the loop below drops them too.
      c.oldRows().migrateRange(inode, 0, Long.MAX_VALUE, budget);
      ExtentTable table = new ExtentTable(c, inode);
      for (byte[] prefix : List.of(Table.EXTENTS.key(inode), Table.RETIRED_EXTENTS.key(inode))) {
        for (Found<ExtentRow> found : c.page(ExtentRow.class, prefix, prefix, budget)) {
          table.remove(found.row());
          budget--;
        }
      }
      if (budget > 0) {
        releaseOrigin(c, inode);
        c.fileMaps().remove(inode);
        c.delete(Table.TOMBSTONES.key(inode));
        c.delete(Table.DELETED_ATTRS.key(inode));
      }
    }
  }

  /**
   * Takes the deleted origins of these frozen files out of the queue of files to purge, so that the
   * leader stops examining them. {@link #releaseOrigin} queues an origin again.
   */
  public void keepOrigins(long[] frozenFiles) {
    for (long file : frozenFiles) {
      Origin origin = Origin.of(c, file);
      if (origin != null) {
        c.delete(Table.DELETED_FILES.key(origin.inode()));
      }
    }
  }

  /**
   * Retires the current extents of deleted files, as far as the log entry's budget allows. It
   * punches each file as a new version, which keeps only the extents that a readable version needs.
   */
  public void retire(long[] inodes) {
    for (long inode : inodes) {
      FileMap map = c.fileMap(inode);
      if (c.budget() > 0 && map != null && map.deleted() && !c.isMapPinned(inode)) {
        var _ = new ExtentEditor(c, inode, map.version() + 1).punchWithinBudget(0, Long.MAX_VALUE);
        c.delete(Table.DELETED_ATTRS.key(inode));
      }
    }
  }

  /** Removes the origin of a file if it has one, and queues its extents for reclamation. */
  static void releaseOrigin(Changes c, long file) {
    Origin origin = Origin.of(c, file);
    if (origin != null) {
      c.delete(Table.ORIGINS.key(file));
      c.delete(Table.KEPT_VERSIONS.key(origin.inode(), origin.version(), file));
      FileMap map = c.fileMap(origin.inode());
      if (map != null) {
        c.fileMaps().put(origin.inode(), map);
      }
    }
  }
}
