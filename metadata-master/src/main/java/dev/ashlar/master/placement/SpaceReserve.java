package dev.ashlar.master.placement;

import java.util.function.ToLongFunction;

/** Disk capacity that is kept for the work that frees space on a full cluster. */
public final class SpaceReserve {
  private static final long MAX_BYTES = 1L << 30;
  private static final int PERCENT = 2;
  private static final long MAX_JOURNAL_BYTES = 4L << 30;
  private static final int JOURNAL_PERCENT = 10;
  private static final long MIN_USABLE_BYTES = 1L << 20;

  private SpaceReserve() {}

  /** The reserve of a disk of this capacity. */
  public static long bytes(long capacityBytes) {
    return Math.min(MAX_BYTES, capacityBytes / 100 * PERCENT);
  }

  /** The space on an SSD of this capacity that only journals may use, besides the reserve. */
  public static long journalBytes(long capacityBytes) {
    return Math.min(MAX_JOURNAL_BYTES, capacityBytes / 100 * JOURNAL_PERCENT);
  }

  /** The disks as ordinary writes see them: with the reserve taken off their free space. */
  public static ClusterView excludedFrom(ClusterView view) {
    return withFreeBytes(view, v -> Math.max(0, v.freeBytes() - bytes(v.capacityBytes())));
  }

  /**
   * The disks as compaction sees them: writable to the last MiB. A fast writer can overrun the
   * reserve between two heartbeats, and then only the headroom that chunk servers enforce is left.
   */
  public static ClusterView includedIn(ClusterView view) {
    return withFreeBytes(
        view,
        v ->
            v.freeBytes() < MIN_USABLE_BYTES
                ? 0
                : Math.max(v.freeBytes(), Placement.MIN_FREE_BYTES));
  }

  private static ClusterView withFreeBytes(
      ClusterView view, ToLongFunction<ClusterView.DiskView> free) {
    return new ClusterView() {
      @Override
      public ClusterView reported() {
        return view.reported();
      }

      @Override
      public DiskView disk(long disk) {
        DiskView v = view.disk(disk);
        return new DiskView(
            v.health(),
            v.address(),
            v.capacityBytes(),
            free.applyAsLong(v),
            v.usedBytes(),
            v.fileSystem(),
            v.fileSystemFreeBytes(),
            v.ailment());
      }
    };
  }
}
