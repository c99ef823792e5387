package dev.ashlar.mount;

import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.mount.fuse.DirectoryOperations;
import dev.ashlar.mount.fuse.DirectoryReply;
import dev.ashlar.mount.fuse.NodeInfo;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;

/**
 * Pages through a directory by name, so concurrent changes neither skip nor repeat other entries.
 * Nothing is prefetched: old attributes would replace newer ones in the kernel.
 */
final class DirectoryCursor implements DirectoryOperations.Cursor {
  /** The offsets 1 and 2 are those of "." and "..". The positions of the names follow. */
  private static final int DOTS = 2;

  private static final int MAX_PAGE = 1024;

  private final PosixFileSystem posix;
  private final Inodes inodes;
  private final MountVolumes volumes;
  private final long inode;
  private final ListedNames listed = new ListedNames();
  private long endOffset = -1;

  DirectoryCursor(PosixFileSystem posix, Inodes inodes, MountVolumes volumes, long inode) {
    this.posix = posix;
    this.inodes = inodes;
    this.volumes = volumes;
    this.inode = inode;
    inodes.last().opened(inode);
  }

  @Override
  public void read(long offset, DirectoryReply reply) throws IOException {
    if (offset == endOffset) {
      return;
    }
    try {
      addDots(offset, reply);
      addNames(Math.max(0, offset - DOTS), reply);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      // Another client has removed the directory, so it is empty.
    }
  }

  private void addDots(long offset, DirectoryReply reply) throws IOException {
    int directory = NodeType.DIRECTORY.modeBits();
    if (offset == 0) {
      listed.rewind();
      reply.add(".", inode, directory, null);
    }
    if (offset < DOTS) {
      reply.add(
          "..", inode == inodes.root() ? inode : posix.parent(inode).inode(), directory, null);
    }
  }

  private void addNames(long start, DirectoryReply reply) throws IOException {
    String after = listed.at(start);
    if (after == null) {
      return;
    }
    MasterReply.Entries page =
        posix.readdir(inode, after, Math.clamp(reply.maxRemainingEntries(), 1, MAX_PAGE));
    endOffset = -1;
    long position = start;
    for (MasterReply.Entry entry : page.entries()) {
      if (!reply.fits(entry.name())) {
        return;
      }
      NodeInfo info = inodes.describeEntry(volumes.seen(inode, entry.name(), entry.attr()));
      position = listed.add(position, entry.name());
      reply.add(entry.name(), DOTS + position, info.stat().ino(), info.stat().mode(), info);
    }
    endOffset = page.more() ? -1 : DOTS + position;
  }

  @Override
  public void close() throws IOException {
    inodes.last().closed(inode);
    listed.close();
  }
}
