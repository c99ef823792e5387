package dev.ashlar.master.state.bucket;

import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.List;

/**
 * The files in versioned buckets that are still being written. Only those can change in place.
 *
 * <pre>
 * new or empty --opened for writing--> draft --closed by all--> version
 * </pre>
 *
 * <p>A version has an id and the default retention of its bucket. A draft that is closed while it
 * is empty stays a new file, because many programs create a file in one step and fill it in
 * another.
 */
public record Drafts(Changes c) {

  /** Whether a file has no content, and has never been a version. */
  public boolean isNew(Attr file) {
    return file.size() == 0
        && VersionChain.stored(c, file.inode()).id() == 0
        && !KeyPath.hasDigest(c, file.inode());
  }

  public boolean isDraft(long inode) {
    return c.level() >= FeatureLevel.VERSIONED_FILE_COMMANDS && c.bytes(key(inode)) != null;
  }

  private static byte[] key(long inode) {
    return Inodes.xattrKey(inode, BucketXattrs.DRAFT);
  }

  public void mark(long inode) {
    c.put(key(inode), new byte[0]);
  }

  /** Makes a file that has just got its name the next version, as soon as nobody has it open. */
  public void begin(long inode) {
    if (KeyPath.isRegularFile(Inodes.existing(c, inode).attr())) {
      c.delete(Inodes.xattrKey(inode, ObjectVersion.XATTR));
      mark(inode);
      finishIfClosed(inode);
    }
  }

  /** Call when a lease, a hold, a journal or an edit of a file has ended. It cannot fail. */
  public void finishIfClosed(long inode) {
    if (!isDraft(inode)
        || c.lease(inode) != null
        || Holds.isHeld(c, inode)
        || c.isBeingEdited(inode)
        || Journals.openOf(c, inode) != null) {
      return;
    }
    c.delete(key(inode));
    InodeRow file = Inodes.existing(c, inode);
    EntryRow entry = c.entry(file.parent(), file.name());
    if (entry != null && entry.inode() == inode && !isNew(file.attr())) {
      VersionedKey key = VersionedKey.locate(c, file.parent(), List.of(file.name()));
      if (key != null && key.isValid()) {
        VersionChain.stamp(c, key.settings(), key.chain(), inode);
        retain(inode, key.bucket());
        c.spendReads();
      }
    }
  }

  /** Ends a draft that becomes an old version while it is open. */
  public void cutOff(long inode, long bucket) {
    if (isDraft(inode)) {
      c.delete(key(inode));
      retain(inode, bucket);
    }
  }

  /** See {@link ObjectCommand.SettleRestored}. */
  public void settleRestored(long inode) {
    c.requireLevel(FeatureLevel.VERSIONED_FILE_COMMANDS, "Versioning a restored file");
    Inodes.requireLive(inode);
    InodeRow file = Inodes.file(c, inode);
    VersionedKey key = VersionedKey.locate(c, file.parent(), List.of(file.name()));
    VersionChain.Entry current = key == null ? null : key.current();
    if (key != null && current != null && !ObjectLocks.hasOrHad(c, inode)) {
      if (current.version().id() == 0) {
        VersionChain.stamp(c, key.settings(), key.chain(), inode);
      } else {
        key.chain().keepCurrentId(c);
      }
      retain(inode, key.bucket());
      Inodes.noteChange(c, inode);
    }
  }

  private void retain(long inode, long bucket) {
    ObjectLocks.lockNew(c, inode, ObjectLock.NONE, bucket);
  }
}
