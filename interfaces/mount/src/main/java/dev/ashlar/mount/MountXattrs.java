package dev.ashlar.mount;

import dev.ashlar.client.AttrChange;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.linux.Errno;
import dev.ashlar.mount.fuse.FuseCaller;
import dev.ashlar.mount.fuse.NewNode;
import dev.ashlar.mount.fuse.XattrOperations;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Implements the FUSE operations on extended attributes, including POSIX ACLs. */
record MountXattrs(PosixFileSystem posix, Inodes inodes, HandleTable handles, AclExpiry aclExpiry)
    implements XattrOperations {
  /**
   * Reading this attribute syncs the mount. Unlike an fsync, it needs no request to open anything.
   */
  static final String SYNC = "system.ashlar.sync";

  private boolean isSupported(String name) {
    return name.startsWith("user.")
        || name.startsWith("trusted.")
        || name.startsWith("security.")
        || Acl.isAttribute(name);
  }

  private String checked(String name) {
    if (!isSupported(name)) {
      throw new Errno(Errno.EOPNOTSUPP, name);
    }
    return name;
  }

  /** The mode for a new node. The umask is ignored if the masters will apply a default ACL. */
  int permissions(NewNode node) throws AshlarException {
    boolean inherits =
        node.permissions() != node.unmaskedPermissions()
            && posix.xattrs().get(inodes.inode(node.parent()), Acl.DEFAULT) != null;
    return inherits ? node.unmaskedPermissions() : node.permissions();
  }

  @Override
  public byte[] get(long node, String name) throws IOException {
    if (name.equals(SYNC)) {
      ErrorNumbers.syncing(posix::sync);
      return new byte[0];
    }
    if (Acl.isAttribute(name)) {
      aclExpiry.schedule(node);
    }
    byte[] value =
        ErrorNumbers.<byte @Nullable [], AshlarException>unlessRemoved(
            () -> posix.xattrs().get(inodes.inode(node), checked(name)),
            () -> ofRemoved(node, null));
    if (value == null) {
      throw new Errno(Errno.ENODATA, name);
    }
    return value;
  }

  /** Answers for a removed inode. ESTALE makes the kernel retry for an unopened regular file. */
  private <T extends @Nullable Object> T ofRemoved(long node, T none) {
    long inode = inodes.inode(node);
    if (handles.count(inode) == 0 && inodes.last().isRegularFile(inode)) {
      throw new Errno(Errno.ESTALE, "removed file");
    }
    return none;
  }

  @Override
  public void set(long node, String name, byte[] value, boolean create, boolean replace)
      throws IOException {
    long inode = inodes.inode(node);
    ErrorNumbers.mapping(
        ErrorCode.TOO_LARGE,
        Errno.E2BIG,
        () ->
            ErrorNumbers.onInode(
                Calls.asCall(
                    () -> posix.xattrs().set(inode, checked(name), value, create, replace))));
    handles.attributesChanged();
    if (name.equals(Acl.ACCESS) && FuseCaller.current().uid() != 0) { // like a chmod
      Attr attr = posix.getattr(inode);
      if ((attr.mode() & Attrs.SET_GID) != 0 && !MountAttributes.mayKeepSetGid(attr)) {
        posix.setattr(inode, AttrChange.NONE.mode(attr.mode() & ~Attrs.SET_GID));
      }
    }
  }

  @Override
  public List<String> list(long node) throws IOException {
    return ErrorNumbers.unlessRemoved(
            () -> posix.xattrs().list(inodes.inode(node)), () -> ofRemoved(node, List.<String>of()))
        .stream()
        .filter(this::isSupported)
        .toList();
  }

  @Override
  public void remove(long node, String name) throws IOException {
    try {
      ErrorNumbers.onInode(
          Calls.asCall(() -> posix.xattrs().remove(inodes.inode(node), checked(name))));
      handles.attributesChanged();
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NO_ATTRIBUTE || !Acl.isAttribute(name)) {
        throw e;
      }
      // As on ext4, removing an ACL that does not exist is no error.
    }
  }
}
