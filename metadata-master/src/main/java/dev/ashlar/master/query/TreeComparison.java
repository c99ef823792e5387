package dev.ashlar.master.query;

import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.RowHistory;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Difference;
import dev.ashlar.protocol.message.TreeRequest;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Lists the differences between two snapshots of a tree, or a snapshot and the live tree, one page
 * at a time. It examines only the rows that the {@link RowHistory} saved between the two states.
 *
 * <p>The request chooses one of two modes. With {@code entries}, it lists the directory entries
 * that were added, removed or replaced. Otherwise it lists the inodes whose content, attributes or
 * extended attributes differ.
 */
final class TreeComparison {
  /** Stands in for the snapshot id of the live tree, which is newer than every snapshot. */
  private static final long LIVE_TREE = Long.MAX_VALUE;

  // The two selections of xattrs().
  private static final boolean OBJECT_LOCK = true;
  private static final boolean LISTED_XATTRS = false;

  private final Tables t;
  private final TreeRequest.Compare request;
  private final Subtree from;
  private final Subtree to;

  TreeComparison(Tables t, TreeRequest.Compare request) {
    this.t = t;
    this.request = request;
    from = subtree(t, request.from());
    to = subtree(t, request.to());
    if (from.top() != to.top()) {
      throw new Refusal(ErrorCode.INVALID, "Only two states of one directory can be compared");
    }
  }

  private long snapshotId(long directory) {
    SnapshotRow snapshot = SnapshotRow.bySlot(t, SnapshotIds.slot(directory));
    return snapshot == null ? LIVE_TREE : snapshot.id();
  }

  TreeReply.Differences page() {
    Table table = request.entries() ? Table.ENTRIES : Table.INODES;
    byte[] cursor = request.cursor().length == 0 ? table.key() : request.cursor();
    if (!table.has(cursor) || cursor.length > table.key(0).length + Keys.MAX_NAME_BYTES + 1) {
      throw new Refusal(ErrorCode.INVALID, "The cursor does not belong to this comparison");
    }
    long one = snapshotId(request.from());
    long other = snapshotId(request.to());
    List<byte[]> keys =
        RowHistory.changedKeys(
            t, table, cursor, Math.min(one, other), Math.max(one, other), TreeRequest.PAGE);
    List<Difference> found = new ArrayList<>();
    long characters = 0;
    for (byte[] key : keys) {
      if (characters > TreeQueries.PAGE_CHARACTERS) {
        return new TreeReply.Differences(found, key);
      }
      Difference difference = compare(key);
      if (difference != null) {
        found.add(difference);
        characters +=
            (long) difference.oldPath().length()
                + difference.newPath().length()
                + difference.name().length();
      }
    }
    return new TreeReply.Differences(
        found, keys.size() < TreeRequest.PAGE ? new byte[0] : Keys.next(keys.getLast()));
  }

  /**
   * Compares the row of an inode or of a directory entry. Returns null if there is no difference to
   * list.
   */
  private @Nullable Difference compare(byte[] key) {
    long inode = Keys.number(key, 0);
    String oldPath = from.path(inode);
    String newPath = oldPath == null ? null : to.path(inode);
    if (oldPath == null || newPath == null) {
      // The inode is outside the tree in one state. If it entered or left the tree, that shows as
      // a changed entry of a directory above it.
      return null;
    }
    if (!request.entries()) {
      Attr before = from.attr(inode);
      Attr after = to.attr(inode);
      boolean xattrsDiffer =
          !xattrs(from, inode, LISTED_XATTRS).equals(xattrs(to, inode, LISTED_XATTRS));
      boolean changed =
          xattrsDiffer
              || differ(before, after)
              || !xattrs(from, inode, OBJECT_LOCK).equals(xattrs(to, inode, OBJECT_LOCK));
      return changed ? new Difference(oldPath, newPath, "", before, after, xattrsDiffer) : null;
    }
    String name = Keys.name(key, 1);
    EntryRow before = from.tables().entry(inode, name);
    EntryRow after = to.tables().entry(inode, name);
    return Objects.equals(before, after)
        ? null
        : new Difference(
            oldPath,
            newPath,
            name,
            before == null ? null : from.attr(before.inode()),
            after == null ? null : to.attr(after.inode()),
            false);
  }

  /** Compares attributes, ignoring the access time and the effects of renames and links. */
  private static boolean differ(Attr a, Attr b) {
    return a.version() != b.version()
        || a.mode() != b.mode()
        || a.uid() != b.uid()
        || a.gid() != b.gid()
        || a.modifiedNs() != b.modifiedNs()
        || !a.policy().equals(b.policy());
  }

  /**
   * Returns the keys and values of some extended attributes of an inode, alternating.
   *
   * @param lock whether to return only the S3 object lock, or else the attributes that clients can
   *     list and that replication sends
   */
  private static List<ByteBuffer> xattrs(Subtree tree, long inode, boolean lock) {
    List<ByteBuffer> rows = new ArrayList<>();
    byte[] prefix = lock ? Inodes.xattrKey(inode, ObjectLock.XATTR) : Table.XATTRS.key(inode);
    tree.tables()
        .scan(
            prefix,
            prefix,
            (key, value) -> {
              if (lock || !BucketXattrs.UNLISTED.contains(Keys.name(key, 1))) {
                rows.add(ByteBuffer.wrap(key));
                rows.add(ByteBuffer.wrap(value));
              }
              return true; // continues the scan
            });
    return rows;
  }

  /** The tree below a directory, which may be in a snapshot. */
  static Subtree subtree(Tables t, long directory) {
    Inodes.directory(t, directory);
    if (SnapshotIds.slot(directory) == SnapshotIds.LIST_SLOT) {
      throw new Refusal(
          ErrorCode.INVALID, Inodes.path(t, directory) + ": name one of these snapshots");
    }
    return Subtree.of(
        t, SnapshotRow.bySlot(t, SnapshotIds.slot(directory)), SnapshotIds.inode(directory));
  }
}
