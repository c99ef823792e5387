package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Gives an object the owner, extended attributes, mode and time of its {@link Change.Metadata}. */
record MetadataWriter(AshlarFileSystem fs, boolean withPolicies) {
  private static final int PERMISSIONS = 07777;

  /** The mode for a new object. The set-ID bits come only after its owner and content. */
  static int initialMode(Change.Metadata wanted) {
    return wanted.mode() & 0777;
  }

  /**
   * @param attr the present attributes
   * @param mayHaveXattrs false if the object is known to have none
   */
  void apply(Attr attr, Change.Metadata wanted, boolean mayHaveXattrs) throws AshlarException {
    Attr now = attr;
    if (now.uid() != wanted.uid()
        || now.gid() != wanted.gid()) { // first, because it drops capabilities
      now = fs.setattr(attr.inode(), AttrChange.NONE.uid(wanted.uid()).gid(wanted.gid()));
    }
    boolean changed =
        setXattrs(
            attr.inode(), wanted.xattrs(), mayHaveXattrs ? fs.listxattrs(attr.inode()) : List.of());
    if (changed
        || (now.mode() & PERMISSIONS) != (wanted.mode() & PERMISSIONS)
        || now.modifiedNs() != wanted.modifiedNs()) {
      fs.setattr(
          attr.inode(),
          AttrChange.NONE.mode(wanted.mode() & PERMISSIONS).modifiedNs(wanted.modifiedNs()));
    }
  }

  /** Returns whether anything was set, which for an ACL also changes the mode. */
  private boolean setXattrs(long inode, List<CommitFiles.Xattr> wanted, List<String> present)
      throws AshlarException {
    Set<String> surplus = new TreeSet<>(present);
    boolean changed = false;
    for (CommitFiles.Xattr xattr : wanted) {
      if (isCopied(xattr.name())
          && !(surplus.remove(xattr.name())
              && Arrays.equals(fs.getxattr(inode, xattr.name()), xattr.value()))) {
        fs.setxattr(inode, xattr.name(), xattr.value(), false, false);
        changed = true;
      }
    }
    for (String name : surplus) {
      if (isCopied(name)) {
        fs.removexattr(inode, name);
      }
    }
    return changed;
  }

  private boolean isCopied(String name) {
    return withPolicies || !name.equals(TreeSender.POLICY);
  }
}
