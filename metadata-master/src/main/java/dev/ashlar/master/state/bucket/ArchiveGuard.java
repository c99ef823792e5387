package dev.ashlar.master.state.bucket;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.lease.GraceTable;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.List;

/**
 * Keeps file commands from changing a bucket's old versions or its settings. Only S3 may, and the
 * holder of a tree lock around the bucket.
 */
public record ArchiveGuard(Changes c) {
  /** Bounds the search for an old version among the names of a file. */
  private static final int MAX_LINKS = 4_096;

  /**
   * @param changed the inodes that the command changes
   */
  public void requireAllowed(Command command, List<Long> changed) {
    if (c.level() < OldLevel.BUCKET_HISTORY) {
      return;
    }
    switch (command) {
      case PosixCommand.HoldFile m when m.wish() == PosixCommand.LeaseWish.NONE -> {}
      case Command.Rmdir _ -> {} // an empty directory has no versions
      case TreeCommand _, ExtentCommand.SetFilePolicy _, ExtentCommand.Transition _ -> {}
      case Command.SetXattr m -> requireXattrChangeable(m.inode(), m.name());
      case Command.RemoveXattr m -> requireXattrChangeable(m.inode(), m.name());
      case Command.HardLink m -> {
        requireChangeable(m.inode());
        requireChangeable(m.parent(), m.name());
      }
      case PosixCommand.RenameWithWhiteout m -> requireAllowed(m.rename(), changed);
      case Command.Rename m -> {
        requireChangeable(m.parent(), m.name());
        requireChangeable(m.newParent(), m.newName());
      }
      default -> changed.forEach(this::requireChangeable);
    }
  }

  private void requireXattrChangeable(long inode, String xattr) {
    // Released gateways set the other settings with the same command as a mount of 0.5.0.
    if (xattr.equals(BucketXattrs.VERSIONING)
        || (BucketXattrs.SETTINGS.contains(xattr) && GraceTable.isFromMount(c))) {
      requireTreeLock(inode, inode, "only an S3 client can change " + xattr);
    } else if (!List.of(BucketXattrs.TAGS, BucketXattrs.ACL, Attributes.POLICY).contains(xattr)) {
      requireChangeable(inode);
    }
  }

  /** Refuses to create, replace or remove an entry among the old versions. */
  public void requireChangeable(long parent, String name) {
    if (c.level() >= OldLevel.BUCKET_HISTORY) {
      requireChangeable(parent);
      if (name.equals(ObjectVersion.DIRECTORY) && BucketTable.of(c, parent).isVersioned()) {
        requireTreeLock(
            parent, parent, "only S3 can change " + name + ", which has its old versions");
      }
    }
  }

  private void requireChangeable(long inode) {
    InodeRow row = c.inode(inode);
    if (row != null
        && !row.attr().isDirectory()
        && row.attr().links() > 1
        && VersionChain.stored(c, inode).id() != 0) {
      if (row.attr().links() > MAX_LINKS) {
        requireTreeLock(
            row.parent(),
            inode,
            "has too many names to tell whether it is an old version: remove some");
      }
      for (byte[] link : c.keys(Table.LINKS.key(inode), MAX_LINKS)) {
        if (Keys.name(link, 2).startsWith(ObjectVersion.RESERVED)) {
          requireChangeable(Keys.number(link, 1));
        }
      }
    }
    // This spares other files the walk to the root.
    if (row != null
        && (row.name().startsWith(ObjectVersion.RESERVED)
            || (row.attr().isDirectory()
                && c.bytes(Inodes.xattrKey(inode, ObjectCommand.IMPLICIT)) != null))) {
      VersionPlace.find(c, inode)
          .filter(VersionPlace::isArchived)
          .ifPresent(place ->
              requireTreeLock(
                  place.bucket(),
                  inode,
                  "belongs to the old versions of a bucket. Delete those with an S3 client or a lifecycle rule"));
    }
  }

  private void requireTreeLock(long bucket, long inode, String problem) {
    if (!LockTable.holdsTree(c, bucket)) {
      throw new Refusal(ErrorCode.PERMISSION, Inodes.path(c, inode) + ": " + problem);
    }
  }
}
