package dev.ashlar.mount;

import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.mount.fuse.FuseCaller;
import dev.ashlar.mount.fuse.FuseFileSystem;
import dev.ashlar.mount.fuse.NodeInfo;
import dev.ashlar.mount.linux.FileStat;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.NodeRequest;
import java.time.Duration;
import org.jspecify.annotations.NullMarked;

/**
 * Translates between inodes and the kernel's nodes. Inode numbers are never reused, so they serve
 * as node ids and no table is needed.
 */
@NullMarked
record Inodes(long root, PosixFileSystem posix, CachedNames names, LastAttributes last) {
  static final Duration TTL = Duration.ofMillis(500);
  private static final int SECTOR = 512;

  long inode(long node) {
    return node == FuseFileSystem.ROOT ? root : node;
  }

  long node(long inode) {
    return inode == root ? FuseFileSystem.ROOT : inode;
  }

  /** Attributes without a name. */
  NodeInfo describe(Attr attr) throws AshlarException {
    return describe(attr, Duration.ZERO, TTL);
  }

  /**
   * A file's name is not cached, because checking it at the next open would cost as much as a
   * lookup.
   */
  NodeInfo describeEntry(long parent, String name, Attr attr) throws AshlarException {
    return describeName(parent, name, attr, attr.isDirectory() || posix.isDelegated(attr.inode()));
  }

  /** Listed names are cached, or {@code ls -l} would need a request per file. */
  NodeInfo describeListed(long parent, String name, Attr attr) throws AshlarException {
    return describeName(parent, name, attr, true);
  }

  /** A symbolic link is never cached, because nothing tells that a path led through it. */
  private NodeInfo describeName(long parent, String name, Attr attr, boolean worthCaching)
      throws AshlarException {
    boolean cached =
        names.add(
            new NodeRequest.Link(parent, name, attr.inode()),
            FuseCaller.current().pid(),
            worthCaching && attr.type() != FileType.SYMLINK);
    return describe(attr, cached ? TTL : Duration.ZERO, TTL);
  }

  NodeInfo describe(Attr a, Duration nameTtl, Duration attributeTtl) throws AshlarException {
    last.put(a);
    FileStat stat =
        new FileStat(
            a.inode(),
            a.size(),
            Math.ceilDiv(posix.allocatedBytes(a), SECTOR),
            NodeType.statMode(a),
            a.links(),
            a.uid(),
            a.gid(),
            (int) NodeType.rdev(a),
            FileStat.Time.ofNanos(a.accessedNs()),
            FileStat.Time.ofNanos(a.modifiedNs()),
            FileStat.Time.ofNanos(a.changedNs()));
    return new NodeInfo(node(a.inode()), stat, nameTtl, attributeTtl);
  }
}
