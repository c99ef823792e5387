package dev.ashlar.master.state.attribute;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ObjectCommand;
import org.jspecify.annotations.Nullable;

/** Stores and inherits access control lists. They have no effect below feature level 4. */
public final class Acls {
  private static final int PERMISSIONS = 0777;

  private Acls() {}

  /** Whether this extended attribute holds an access control list. */
  public static boolean governs(Tables t, String name) {
    return Acl.isAttribute(name) && t.level() >= OldLevel.POSIX_PERMISSIONS;
  }

  public static @Nullable Acl find(Tables t, long inode, String name) {
    Acl acl = Acl.parse(t.bytes(Inodes.xattrKey(inode, name)));
    return acl != null && governs(t, name) ? acl : null;
  }

  /** Refuses a list that an inode of this type cannot have. */
  static Acl parse(FileType type, String name, byte[] value) {
    Acl acl = Acl.parse(value);
    if (acl == null) {
      throw new Refusal(
          ErrorCode.INVALID,
          name
              + " must be a list of at most "
              + Acl.MAX_ENTRIES
              + " entries in the format of Linux");
    }
    if (type == FileType.SYMLINK || (name.equals(Acl.DEFAULT) && type != FileType.DIRECTORY)) {
      throw new Refusal(
          ErrorCode.INVALID, "Only a directory has a default ACL, and a symbolic link has no ACL");
    }
    return acl;
  }

  /** Sets the access list, and the permission bits with it. */
  static void setAccess(Changes c, long inode, Acl acl) {
    InodeRow row = Inodes.existing(c, inode);
    if (acl.isMinimal()) {
      c.delete(Inodes.xattrKey(inode, Acl.ACCESS));
    } else {
      c.put(Inodes.xattrKey(inode, Acl.ACCESS), acl.toBytes());
    }
    int mode = (row.attr().mode() & ~PERMISSIONS) | acl.mode();
    c.putAttr(
        row,
        Attrs.set(
            row.attr(),
            new Command.SetAttr(inode, Command.SetAttr.MODE, mode, 0, 0, 0, 0),
            c.nowNs()));
  }

  /** The mode of a new S3 object or folder. As in POSIX, a default list replaces the umask. */
  public static int objectMode(Tables t, long directory, int requested) {
    return t.level() >= FeatureLevel.PRIVATE_OBJECTS && find(t, directory, Acl.DEFAULT) == null
        ? requested & ~ObjectCommand.UMASK
        : requested;
  }

  /** Gives a new inode the default list of its directory, limited by the mode that it has. */
  public static void inherit(Changes c, long directory, long inode) {
    Acl inherited = find(c, directory, Acl.DEFAULT);
    if (inherited == null) {
      return;
    }
    Attr attr = Inodes.existing(c, inode).attr();
    if (attr.type() != FileType.SYMLINK) {
      setAccess(c, inode, inherited.withMode(inherited.mode() & attr.mode()));
    }
    if (attr.isDirectory()) {
      c.put(Inodes.xattrKey(inode, Acl.DEFAULT), inherited.toBytes());
    }
  }
}
