package dev.ashlar.master.state.object;

import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ObjectCommand;
import org.jspecify.annotations.Nullable;

/**
 * The steps that the commands on keys share: finding a key, its condition, and changing a folder.
 */
record ObjectKeys(Changes c, DirectoryEntries entries) {
  /** Bounds the work for a directory to which users have added extended attributes. */
  private static final int MAX_XATTRS = 16;

  KeyPath live(long bucket, String key) {
    Inodes.requireLive(bucket);
    KeyPath path = KeyPath.of(c, bucket, key);
    int found = path.rows().size() - 1;
    if (found < path.names().size()) {
      Inodes.requireLive(c, path.rows().getLast().attr().inode(), path.names().get(found));
    }
    return path;
  }

  /** Checks a condition. A file with an open journal has changes beyond its version. */
  void require(CommitFiles.Condition condition, @Nullable Attr object, String key) {
    if (object == null) {
      if (condition.expectsFile()) {
        throw missing(key);
      }
    } else if (!condition.equals(CommitFiles.Condition.ANY)
        && (!condition.equals(new CommitFiles.Condition(object.inode(), object.version()))
            || Journals.openOf(c, object.inode()) != null)) {
      throw new Refusal(ErrorCode.EXISTS, key + ": was created or changed since it was read");
    }
  }

  static Refusal missing(String key) {
    return Refusal.noSuchName(key + ": no such object");
  }

  /** Tells watchers, and from level 6 the comparisons of snapshots, that a folder has changed. */
  void noteAttributes(long directory) {
    entries.noteAttributes(directory);
    if (c.level() >= OldLevel.BUCKET_HISTORY) {
      InodeRow row = Inodes.existing(c, directory);
      c.putAttr(row, Attrs.links(row.attr(), row.attr().links(), c.nowNs()));
    }
  }

  void unmark(long directory) {
    c.delete(Inodes.xattrKey(directory, ObjectCommand.DIGEST));
    c.keys(Inodes.xattrKey(directory, ObjectCommand.XATTR_PREFIX), MAX_XATTRS).forEach(c::delete);
  }
}
