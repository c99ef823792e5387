package dev.ashlar.master.state.content;

/** Disk capacity that only compaction may use, so that a full cluster can still free space. */
public final class SpaceReserve {
  private static final long MAX_BYTES = 1L << 30;
  private static final int PERCENT = 2;

  private SpaceReserve() {}

  /** The reserve of a disk of this capacity. */
  public static long bytes(long capacityBytes) {
    return Math.min(MAX_BYTES, capacityBytes / 100 * PERCENT);
  }
}
