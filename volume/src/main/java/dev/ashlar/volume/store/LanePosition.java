package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

/**
 * A place in a <i>lane</i>, one of the data files of a volume's store. Pages and tables hold it as
 * a bare number, for which the static methods are.
 *
 * @param packed the lane above the number of the block in it
 */
public record LanePosition(long packed) {
  /** The position of trimmed blocks, which only hide older versions. */
  static final LanePosition ZEROS = new LanePosition(-1);

  private static final int PLACE_BITS = 40;

  static long pack(int lane, long place) {
    return (long) lane << PLACE_BITS | place;
  }

  static int laneOf(long packed) {
    return (int) (packed >>> PLACE_BITS);
  }

  static long offsetOf(long packed) {
    return (packed & ((1L << PLACE_BITS) - 1)) * BLOCK_BYTES;
  }

  /** The number of the data file. */
  public int lane() {
    return laneOf(packed);
  }

  /** The byte offset in the data file. */
  public long offset() {
    return offsetOf(packed);
  }
}
