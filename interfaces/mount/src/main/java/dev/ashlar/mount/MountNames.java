package dev.ashlar.mount;

import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.linux.Errno;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.mount.MovedDirectories.Entry;
import dev.ashlar.mount.fuse.FuseCaller;
import dev.ashlar.mount.fuse.NameOperations;
import dev.ashlar.mount.fuse.NewNode;
import dev.ashlar.mount.fuse.NodeInfo;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Implements the FUSE namespace operations. */
record MountNames(
    PosixFileSystem posix,
    Inodes inodes,
    HandleTable handles,
    RetriedCalls retried,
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
    long startedNs = System.nanoTime();
    Attr attr = volumes.seen(directory, name, retried.lookup(directory, name));
    int thread = FuseCaller.current().pid();
    Entry entry = new Entry(parent, name);
    List<Entry> sources =
        new ArrayList<>(
            inodes.recent().found(thread, entry, attr.inode(), startedNs, System.nanoTime()));
    inodes
        .recent()
        .cachedElsewhere(entry, attr.inode())
        .filter(
            _ -> !attr.isDirectory() || ProcFs.mayBeRenaming(thread)) // it would keep the new id
        .ifPresent(sources::add);
    for (Entry source : sources) {
      if (wasMoved(source, attr)) {
        // With two different nodes, the kernel sends the rename, and the masters refuse it.
        return attr.isDirectory()
            ? inodes.moved().substitute(entry, inodes.describe(attr))
            : inodes.temporary().create(inodes.describe(attr));
      }
    }
    NodeInfo found = inodes.describeEntry(parent, name, attr);
    return attr.isDirectory() ? inodes.moved().lookedUp(thread, entry, found, startedNs) : found;
  }

  @Override
  public void confirm(long node) throws IOException {
    inodes.confirm(node);
  }

  private boolean wasMoved(Entry from, Attr attr) throws AshlarException {
    if (attr.isDirectory() || attr.links() == 1) {
      return true;
    }
    Attr now =
        Calls.orNull(
            () -> posix.lookup(inodes.inode(from.parent()), from.name()), ErrorCode.NOT_FOUND);
    return now == null || now.inode() != attr.inode();
  }

  @Override
  public void forget(long node, long count) {
    inodes.moved().forget(node, count);
  }

  @Override
  public void expectRetry() {
    retried.expect();
  }

  @Override
  public NodeInfo mkdir(NewNode node) throws IOException {
    long parent = inodes.inode(node.parent());
    Attr attr = posix.mkdir(parent, node.name(), xattrs.permissions(node), owner(node));
    var _ =
        inodes
            .moved()
            .noteUnlessMoved(
                new Entry(node.parent(), node.name()), attr.inode(), System.nanoTime());
    return inodes.describeEntry(
        node.parent(), node.name(), volumes.seen(parent, node.name(), attr));
  }

  @Override
  public NodeInfo mknod(NewNode node, int rdev) throws IOException {
    return inodes.describeEntry(
        node.parent(),
        node.name(),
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
    return inodes.describeEntry(
        node.parent(),
        node.name(),
        posix.symlink(inodes.inode(node.parent()), node.name(), target, owner(node)));
  }

  @Override
  public String readlink(long node) throws IOException {
    long inode = inodes.inode(node);
    String kept = retried.linkTarget(inode);
    return kept != null ? kept : ErrorNumbers.onInode(() -> posix.readlink(inode));
  }

  @Override
  public NodeInfo link(long node, long parent, String name) throws IOException {
    volumes.checkFile(inodes.inode(node)); // the other name would not be guarded
    return inodes.describeEntry(
        parent, name, posix.link(inodes.inode(node), inodes.inode(parent), name));
  }

  @Override
  public void unlink(long parent, String name) throws IOException {
    long directory = inodes.inode(parent);
    volumes.checkEntry(directory, name);
    posix.unlink(directory, name);
    inodes.recent().removed(new Entry(parent, name), System.nanoTime());
    handles.attributesChanged();
  }

  @Override
  public void rmdir(long parent, String name) throws IOException {
    posix.rmdir(inodes.inode(parent), name);
  }

  @Override
  public void rename(long parent, String name, long newParent, String newName, int flags)
      throws IOException {
    if ((flags & ~(RENAME_NOREPLACE | RENAME_EXCHANGE | RENAME_WHITEOUT)) != 0) {
      throw new Errno(Errno.EINVAL, "rename flags");
    }
    long from = inodes.inode(parent);
    long to = inodes.inode(newParent);
    volumes.checkEntry(from, name);
    volumes.checkEntry(to, newName);
    boolean noReplace = (flags & RENAME_NOREPLACE) != 0;
    if ((flags & RENAME_WHITEOUT) == 0) {
      posix.rename(from, name, to, newName, noReplace, flags == RENAME_EXCHANGE);
    } else {
      Owner owner = new Owner(FuseCaller.current().uid(), FuseCaller.current().gid());
      posix.renameWithWhiteout(from, name, to, newName, noReplace, owner);
    }
    handles.attributesChanged();
    Entry source = new Entry(parent, name);
    Entry target = new Entry(newParent, newName);
    inodes.recent().removed(source, System.nanoTime());
    inodes.recent().removed(target, System.nanoTime());
    inodes.moved().renamed(source, target, flags == RENAME_EXCHANGE);
    volumes.named(to, newName);
  }
}
