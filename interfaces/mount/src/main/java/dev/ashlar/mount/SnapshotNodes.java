package dev.ashlar.mount;

import dev.ashlar.linux.Errno;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tells a snapshot's nodes from those of an earlier snapshot with the same slot, which the kernel
 * may still hold. A node id has the slot's <em>lap</em> in the highest bits of the live inode
 * number: how often this mount has seen the slot change its owner. Thread-safe.
 */
final class SnapshotNodes {
  private static final int LAP_SHIFT = 42;
  private static final long LAP_BITS = 0x3fL << LAP_SHIFT;

  /** See {@link dev.ashlar.client.Snapshots#ownerOf}. */
  interface Owners {
    long of(long inode) throws AshlarException;
  }

  private record Owner(long snapshot, long lap) {}

  private final Owners cluster;
  private final Map<Integer, Owner> slots = new ConcurrentHashMap<>();

  SnapshotNodes(Owners cluster) {
    this.cluster = cluster;
  }

  private static boolean isInSnapshot(long id) {
    return SnapshotIds.isFrozen(id) && SnapshotIds.slot(id) != SnapshotIds.LIST_SLOT;
  }

  long node(long inode) {
    return isInSnapshot(inode) ? inode | lap(inode) : inode;
  }

  /** Fails with ESTALE if the slot is known to have another snapshot. */
  long inode(long node) {
    if (isInSnapshot(node) && (node & LAP_BITS) != lap(node)) {
      throw new Errno(Errno.ESTALE, "removed snapshot");
    }
    return isInSnapshot(node) ? node & ~LAP_BITS : node;
  }

  private long lap(long id) {
    Owner owner = slots.get(SnapshotIds.slot(id));
    return owner == null ? 0 : (owner.lap << LAP_SHIFT) & LAP_BITS;
  }

  /** Call it before the kernel gets an entry of a directory. */
  void found(long directory, long inode) throws AshlarException {
    if (SnapshotIds.slot(directory) == SnapshotIds.LIST_SLOT) {
      update(inode);
    }
  }

  /** Fails with ESTALE if what was just read through a node may be of a later snapshot. */
  void confirm(long node) throws AshlarException {
    update(node);
    var _ = inode(node);
  }

  private void update(long id) throws AshlarException {
    long snapshot = isInSnapshot(id) ? cluster.of(id) : 0;
    if (snapshot != 0) {
      slots.merge(
          SnapshotIds.slot(id),
          new Owner(snapshot, 0),
          (known, _) -> snapshot > known.snapshot ? new Owner(snapshot, known.lap + 1) : known);
    }
  }
}
