package dev.ashlar.master.state.content;

import dev.ashlar.master.placement.ClusterView;

/** Disk capacity that only compaction may use, so that a full cluster can still free space. */
public final class SpaceReserve {
  private static final long MAX_BYTES = 1L << 30;
  private static final int PERCENT = 2;

  private SpaceReserve() {}

  /** The reserve of a disk of this capacity. */
  public static long bytes(long capacityBytes) {
    return Math.min(MAX_BYTES, capacityBytes / 100 * PERCENT);
  }

  /** The disks as ordinary writes see them: with the reserve taken off their free space. */
  public static ClusterView excludedFrom(ClusterView view) {
    return disk -> {
      ClusterView.DiskView v = view.disk(disk);
      return new ClusterView.DiskView(
          v.health(),
          v.address(),
          v.capacityBytes(),
          Math.max(0, v.freeBytes() - bytes(v.capacityBytes())),
          v.usedBytes(),
          v.fileSystem(),
          v.fileSystemFreeBytes());
    };
  }
}
