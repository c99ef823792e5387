package dev.ashlar.mount;

import static dev.ashlar.mount.DirectoryOffsets.DOTS;

import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.linux.Errno;
import dev.ashlar.mount.fuse.DirectoryOperations;
import dev.ashlar.mount.fuse.DirectoryReply;
import dev.ashlar.mount.fuse.NodeInfo;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.util.function.Predicate;

/**
 * Pages through a directory by name, so concurrent changes neither skip nor repeat other entries.
 * Nothing is prefetched: old attributes would replace newer ones in the kernel.
 */
final class DirectoryCursor implements DirectoryOperations.Cursor {

  private static final int MAX_PAGE = 1024;

  private final PosixFileSystem posix;
  private final Inodes inodes;
  private final MountVolumes volumes;
  private final DirectoryOffsets offsets;
  private final long node;
  private final long inode;
  private final ListedNames listed = new ListedNames();
  private long endOffset = -1;

  DirectoryCursor(
      PosixFileSystem posix,
      Inodes inodes,
      MountVolumes volumes,
      DirectoryOffsets offsets,
      long node) {
    this.posix = posix;
    this.inodes = inodes;
    this.volumes = volumes;
    this.offsets = offsets;
    this.node = node;
    this.inode = inodes.inode(node);
    inodes.last().opened(inode);
  }

  @Override
  public void read(long offset, DirectoryReply reply) throws IOException {
    if (offset == endOffset) {
      return;
    }
    // If another client has removed the directory, it is empty.
    Calls.attempt(
        () -> {
          addDots(offset, reply);
          addNames(Math.max(DOTS, offset), reply);
        },
        ErrorCode.NOT_FOUND);
  }

  private void addDots(long offset, DirectoryReply reply) throws IOException {
    int directory = NodeType.DIRECTORY.modeBits();
    if (offset == 0) {
      listed.close(); // offsets need not survive rewinddir(3)
      reply.add(".", inode, directory, null);
    }
    if (offset < DOTS) {
      reply.add(
          "..", inode == inodes.root() ? inode : posix.parent(inode).inode(), directory, null);
    }
  }

  private void addNames(long start, DirectoryReply reply) throws IOException {
    String after = start == DOTS ? "" : nameAt(start);
    MasterReply.Entries page =
        posix.readdir(inode, after, Math.clamp(reply.maxRemainingEntries(), 1, MAX_PAGE));
    endOffset = -1;
    long offset = start;
    for (MasterReply.Entry entry : page.entries()) {
      if (!reply.fits(entry.name())) {
        return;
      }
      NodeInfo info =
          inodes.describeEntry(node, entry.name(), volumes.seen(inode, entry.name(), entry.attr()));
      if (entry.attr().isDirectory() && inodes.nameTtl().isPositive()) { // READDIRPLUS
        info = inodes.temporary().current(info);
        var name = new MovedDirectories.Entry(node, entry.name());
        var _ = inodes.moved().noteUnlessMoved(name, info.node(), System.nanoTime());
      }
      listed.add(entry.name());
      offset = offsets.add(inode, entry.name());
      reply.add(entry.name(), offset, info.stat().ino(), info.stat().mode(), info);
    }
    endOffset = page.more() ? -1 : offset;
  }

  /** Fails for an unknown offset, because an empty page would silently cut the listing short. */
  private String nameAt(long offset) throws IOException {
    Predicate<String> wanted = name -> DirectoryOffsets.of(inode, name) == offset;
    String known = offsets.recentName(offset);
    if (known == null) {
      known = listed.find(wanted);
    }
    if (known != null) {
      return known;
    }
    String after = "";
    for (boolean more = true; more; ) {
      MasterReply.Entries page = posix.readdir(inode, after, MAX_PAGE);
      for (MasterReply.Entry entry : page.entries()) {
        after = entry.name();
        if (wanted.test(after)) {
          return after;
        }
      }
      more = page.more();
    }
    throw new Errno(Errno.EINVAL, "directory offset");
  }

  @Override
  public void close() throws IOException {
    inodes.last().closed(inode);
    listed.close();
  }
}
