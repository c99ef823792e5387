package dev.ashlar.master.state.bucket;

import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.PathWalk;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.SafetyDetails;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * An S3 object key resolved to inodes, as far as they exist. No symbolic link is followed.
 *
 * @param rows the bucket, and then one for each name that exists
 * @param wantsDirectory whether the key is empty or ends with a slash
 */
public record KeyPath(List<String> names, List<InodeRow> rows, boolean wantsDirectory) {
  public static KeyPath of(Tables t, long bucket, String key) {
    if (FileNames.toBytes(key).length > ObjectRequest.MAX_KEY_BYTES) {
      throw new Refusal(
          ErrorCode.NAME_TOO_LONG, "A key has at most " + ObjectRequest.MAX_KEY_BYTES + " bytes");
    }
    List<String> parts = List.of(key.split("/", -1));
    boolean directory = parts.getLast().isEmpty();
    List<String> names = directory ? parts.subList(0, parts.size() - 1) : parts;
    return of(t, bucket, names, directory);
  }

  public static KeyPath of(Tables t, long bucket, List<String> names, boolean directory) {
    List<InodeRow> rows = new ArrayList<>(List.of(Inodes.directory(t, bucket)));
    for (String name : names) {
      Attr parent = rows.getLast().attr();
      EntryRow entry = parent.isDirectory() ? Inodes.entryIfValid(t, parent.inode(), name) : null;
      // A gateway ignores modes, so they do not close a safety snapshot to it.
      if (entry == null || SafetyDetails.isPrivate(t, entry.inode())) {
        break;
      }
      rows.add(Inodes.existing(t, entry.inode()));
    }
    return new KeyPath(names, rows, directory);
  }

  /** Returns the inode of a bucket, or 0. Passes each directory on the way to {@code visitor}. */
  public static long bucket(Tables t, ObjectRequest.Find m, LongConsumer visitor) {
    Attr root;
    try {
      root =
          new PathWalk(
                  t, m.root(), true, (directory, _) -> visitor.accept(directory.attr().inode()))
              .walk()
              .attr();
    } catch (Refusal refusal) {
      if (refusal.reply().code() != ErrorCode.NOT_FOUND) {
        throw refusal;
      }
      return 0;
    }
    visitor.accept(root.inode());
    EntryRow entry = Inodes.entryIfValid(t, root.inode(), m.bucket());
    return entry != null && entry.type() == FileType.DIRECTORY ? entry.inode() : 0;
  }

  public static boolean isRegularFile(Attr attr) {
    return attr.type() == FileType.FILE && attr.nodeType() == NodeType.FILE;
  }

  public static boolean hasDigest(Tables t, long inode) {
    return t.bytes(Inodes.xattrKey(inode, ObjectCommand.DIGEST)) != null;
  }

  /** Whether a folder remains only as an old version. */
  public static boolean isDeleted(Tables t, long inode) {
    return t.level() >= OldLevel.BUCKET_HISTORY
        && t.bytes(Inodes.xattrKey(inode, BucketXattrs.DELETED)) != null;
  }

  public long bucket() {
    return rows.getFirst().attr().inode();
  }

  /** The number of names that do not exist. */
  public int missing() {
    return names.size() + 1 - rows.size();
  }

  private boolean isComplete() {
    return rows.size() > names.size();
  }

  /** The regular file or the directory that the key names, if it is of the right kind. */
  public @Nullable Attr target() {
    Attr last = rows.getLast().attr();
    return isComplete() && (wantsDirectory ? last.isDirectory() : isRegularFile(last))
        ? last
        : null;
  }

  /**
   * Like {@link #target}, except for a directory that is neither an object nor the bucket.
   *
   * @param orOld whether a deleted folder counts
   */
  public @Nullable Attr object(Tables t, boolean orOld) {
    Attr target = target();
    return target == null
            || !wantsDirectory
            || names.isEmpty()
            || (hasDigest(t, target.inode()) && (orOld || !isDeleted(t, target.inode())))
        ? target
        : null;
  }

  /** Whether an existing inode of the wrong type, file or directory, is in the key's way. */
  public boolean isBlocked() {
    return rows.getLast().attr().isDirectory() != (wantsDirectory || !isComplete());
  }

  public long deepestDirectory() {
    Attr last = rows.getLast().attr();
    return (last.isDirectory() ? last : rows.get(rows.size() - 2).attr()).inode();
  }
}
