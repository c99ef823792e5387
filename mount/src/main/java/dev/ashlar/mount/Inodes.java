package dev.ashlar.mount;

import dev.ashlar.mount.fuse.FuseFileSystem;
import dev.ashlar.mount.fuse.NodeInfo;
import dev.ashlar.mount.linux.FileStat;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import java.time.Duration;

/**
 * Translates between inodes and the kernel's nodes. Inode numbers are never reused, so they serve
 * as node ids and no table is needed.
 */
record Inodes(long root) {
  private static final Duration TTL = Duration.ofMillis(500);
  private static final int SECTOR = 512;

  long inode(long node) {
    return node == FuseFileSystem.ROOT ? root : node;
  }

  long node(long inode) {
    return inode == root ? FuseFileSystem.ROOT : inode;
  }

  /** File names are not cached: an open must find the file that has the name now. */
  NodeInfo describe(Attr attr) {
    return describe(attr, attr.isDirectory() ? TTL : Duration.ZERO);
  }

  /** Listed names are cached, or {@code ls -l} would need a request per file. */
  NodeInfo describeListed(Attr attr) {
    return describe(attr, TTL);
  }

  private NodeInfo describe(Attr a, Duration nameTtl) {
    FileStat stat =
        new FileStat(
            a.inode(),
            a.size(),
            Math.ceilDiv(a.size(), SECTOR),
            NodeType.statMode(a),
            a.links(),
            a.uid(),
            a.gid(),
            (int) NodeType.rdev(a),
            FileStat.Time.ofNanos(a.accessedNs()),
            FileStat.Time.ofNanos(a.modifiedNs()),
            FileStat.Time.ofNanos(a.changedNs()));
    return new NodeInfo(node(a.inode()), stat, nameTtl, TTL);
  }
}
