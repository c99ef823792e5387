package dev.ashlar.mount;

import dev.ashlar.linux.Errno;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.bounded.BoundedMap;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import java.util.HashMap;
import java.util.Map;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the attributes last sent to the kernel, so that stat still works on a removed inode
 * that is in use. The masters keep only regular files after removal, and the kernel does not report
 * when it opens a FIFO, a device or a path. Thread-safe.
 */
final class LastAttributes {
  private static final int MAX_INODES = 65_536;

  private record Open(@Nullable Attr attr, int count) {}

  // Special files have their own table, so that a walk of a large tree does not displace them.
  private final SequencedMap<Long, Attr> ordinary = new BoundedMap<>(MAX_INODES);
  private final SequencedMap<Long, Attr> special = new BoundedMap<>(MAX_INODES);
  private final Map<Long, Open> openDirectories = new HashMap<>();

  /** The top of the mount, which is never displaced. */
  volatile @Nullable Attr root;

  synchronized void put(Attr attr) {
    SequencedMap<Long, Attr> table = attr.nodeType().isSpecial() ? special : ordinary;
    table.putLast(attr.inode(), attr);
    openDirectories.computeIfPresent(attr.inode(), (_, open) -> new Open(attr, open.count));
  }

  synchronized void opened(long directory) {
    openDirectories.merge(
        directory,
        new Open(ordinary.get(directory), 1),
        (open, _) -> new Open(open.attr, open.count + 1));
  }

  synchronized void closed(long directory) {
    openDirectories.computeIfPresent(
        directory, (_, open) -> open.count == 1 ? null : new Open(open.attr, open.count - 1));
  }

  synchronized boolean isRegularFile(long inode) {
    Attr last = ordinary.get(inode);
    return last != null && last.nodeType() == NodeType.FILE;
  }

  /** The attributes of an inode that no longer exists. Fails with ESTALE if they are forgotten. */
  synchronized Attr ofRemoved(long inode) {
    Open open = openDirectories.get(inode);
    Attr last = open != null ? open.attr : special.getOrDefault(inode, ordinary.get(inode));
    if (last == null) {
      throw new Errno(Errno.ESTALE, "inode " + inode);
    }
    return Attrs.links(last, 0, last.changedNs());
  }
}
