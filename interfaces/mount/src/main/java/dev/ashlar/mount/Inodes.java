package dev.ashlar.mount;

import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.linux.Errno;
import dev.ashlar.linux.FileStat;
import dev.ashlar.mount.MovedDirectories.Entry;
import dev.ashlar.mount.fuse.FuseFileSystem;
import dev.ashlar.mount.fuse.NodeInfo;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import java.time.Duration;

/**
 * Translates between inodes and the kernel's nodes. Inode numbers are never reused, so they serve
 * as node ids, except for the temporary ids of {@link TemporaryNodes} and the ids of {@link
 * SnapshotNodes}.
 *
 * @param nameTtl how long the kernel may cache a name. It answers many calls on a cached name
 *     without a request, so only zero makes every call by path act on the current file
 */
record Inodes(
    long root,
    PosixFileSystem posix,
    Duration nameTtl,
    LastAttributes last,
    TemporaryNodes temporary,
    SnapshotNodes snapshots,
    MovedDirectories moved,
    RecentLookups recent) {
  private static final int SECTOR = 512;

  long inode(long node) {
    return snapshots.inode(lastingId(node));
  }

  /** See {@link SnapshotNodes#confirm}. */
  void confirm(long node) throws AshlarException {
    snapshots.confirm(lastingId(node));
  }

  private long lastingId(long node) {
    return node == FuseFileSystem.ROOT ? root : node > 0 ? node : temporary.inode(node);
  }

  /**
   * A temporary id would have its own page cache, so ESTALE makes the kernel look the file up
   * again.
   */
  long forContent(long node) {
    if (temporary.inode(node) != node) {
      throw new Errno(Errno.ESTALE, "temporary node");
    }
    return inode(node);
  }

  long node(long inode) {
    return inode == root ? FuseFileSystem.ROOT : snapshots.node(inode);
  }

  /** Describes an inode for a reply that lets the kernel cache its attributes but no name. */
  NodeInfo describe(Attr attr) throws AshlarException {
    return describe(attr, Duration.ZERO, KernelCaching.TTL);
  }

  /** Like {@link #describe(Attr)}, but also lets the kernel cache its name for {@code nameTtl}. */
  NodeInfo describeEntry(long parent, String name, Attr attr) throws AshlarException {
    snapshots.found(lastingId(parent), attr.inode());
    boolean cached =
        nameTtl.isPositive()
            && recent.cache(new Entry(parent, name), attr.inode(), System.nanoTime());
    return describe(attr, cached ? nameTtl : Duration.ZERO, KernelCaching.TTL);
  }

  NodeInfo describe(Attr a, Duration entryTtl, Duration attributeTtl) throws AshlarException {
    last.put(a);
    FileStat stat =
        new FileStat(
            a.inode(),
            a.size(),
            Math.ceilDiv(posix.allocatedBytes(a), SECTOR),
            a.statMode(),
            a.links(),
            a.uid(),
            a.gid(),
            (int) a.rdev(),
            FileStat.Time.ofNanos(a.accessedNs()),
            FileStat.Time.ofNanos(a.modifiedNs()),
            FileStat.Time.ofNanos(a.changedNs()));
    return new NodeInfo(node(a.inode()), stat, entryTtl, attributeTtl);
  }
}
