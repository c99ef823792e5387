package dev.ashlar.mount;

import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.mount.fuse.FuseCaller;
import dev.ashlar.mount.fuse.NameOperations;
import dev.ashlar.mount.fuse.NewNode;
import dev.ashlar.mount.fuse.NodeInfo;
import dev.ashlar.mount.linux.Errno;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import org.jspecify.annotations.NullMarked;

/**
 * Implements the FUSE namespace operations. The kernel looks a new name up just before it creates
 * it, so only the other operations check their paths.
 */
@NullMarked
record MountNames(
    PosixFileSystem posix,
    Inodes inodes,
    HandleTable handles,
    PathGuard paths,
    MountXattrs xattrs,
    MountVolumes volumes)
    implements NameOperations {
  static Owner owner(NewNode node) {
    return new Owner(node.uid(), node.gid());
  }

  @Override
  public NodeInfo lookup(long parent, String name) throws IOException {
    long directory = inodes.inode(parent);
    if (name.equals(".")
        || name.equals("..")) { // for a file handle, which may be that of any inode
      return inodes.describe(name.equals(".") ? posix.getattr(directory) : posix.parent(directory));
    }
    Attr attr = paths.lookup(directory, name);
    if (attr == null) {
      throw new Errno(Errno.ENOENT, "lookup");
    }
    return inodes.describeEntry(directory, name, volumes.seen(directory, name, attr));
  }

  @Override
  public NodeInfo mkdir(NewNode node) throws IOException {
    long parent = inodes.inode(node.parent());
    return describe(
        node,
        volumes.seen(
            parent,
            node.name(),
            posix.mkdir(parent, node.name(), xattrs.permissions(node), owner(node))));
  }

  @Override
  public NodeInfo mknod(NewNode node, int rdev) throws IOException {
    return describe(
        node,
        posix.mknod(
            inodes.inode(node.parent()),
            node.name(),
            NodeType.ofMode(node.mode()),
            xattrs.permissions(node),
            Integer.toUnsignedLong(rdev),
            owner(node)));
  }

  @Override
  public NodeInfo symlink(NewNode node, String target) throws IOException {
    return describe(
        node, posix.symlink(inodes.inode(node.parent()), node.name(), target, owner(node)));
  }

  private NodeInfo describe(NewNode node, Attr attr) throws AshlarException {
    return inodes.describeEntry(inodes.inode(node.parent()), node.name(), attr);
  }

  @Override
  public String readlink(long node) throws IOException {
    return ErrorNumbers.onInode(() -> posix.readlink(inodes.inode(node)));
  }

  @Override
  public NodeInfo link(long node, long parent, String name) throws IOException {
    paths.check(inodes.inode(node));
    volumes.checkFile(inodes.inode(node)); // the other name would not be guarded
    return inodes.describeEntry(
        inodes.inode(parent), name, posix.link(inodes.inode(node), inodes.inode(parent), name));
  }

  @Override
  public void unlink(long parent, String name) throws IOException {
    long directory = inodes.inode(parent);
    paths.check(directory);
    volumes.checkEntry(directory, name);
    posix.unlink(directory, name);
    inodes.names().remove(directory, name);
    handles.attributesChanged();
  }

  @Override
  public void rmdir(long parent, String name) throws IOException {
    long directory = inodes.inode(parent);
    paths.check(directory);
    posix.rmdir(directory, name);
    inodes.names().remove(directory, name);
  }

  @Override
  public void rename(long parent, String name, long newParent, String newName, int flags)
      throws IOException {
    if ((flags & ~(RENAME_NOREPLACE | RENAME_EXCHANGE | RENAME_WHITEOUT)) != 0) {
      throw new Errno(Errno.EINVAL, "rename flags");
    }
    long from = inodes.inode(parent);
    long to = inodes.inode(newParent);
    paths.check(from, to);
    volumes.checkEntry(from, name);
    volumes.checkEntry(to, newName);
    boolean noReplace = (flags & RENAME_NOREPLACE) != 0;
    if ((flags & RENAME_WHITEOUT) == 0) {
      posix.rename(from, name, to, newName, noReplace, flags == RENAME_EXCHANGE);
    } else {
      Owner owner = new Owner(FuseCaller.current().uid(), FuseCaller.current().gid());
      ErrorNumbers.mapping(
          ErrorCode.UNSUPPORTED_VERSION,
          Errno.EINVAL,
          () -> {
            posix.renameWithWhiteout(from, name, to, newName, noReplace, owner);
            return true;
          });
    }
    inodes.names().rename(from, name, to, newName, flags == RENAME_EXCHANGE);
    handles.attributesChanged();
    volumes.named(to, newName);
  }
}
