package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import java.util.Comparator;

/**
 * An entry in the index of a volume's store: consecutive blocks, as one <i>epoch</i> (a state of
 * the volume) wrote them. The descendants of the epoch see them until they write these blocks
 * themselves. Their data is in a <i>lane</i>, one of the store's data files.
 *
 * @param position the lane and the place of the first block in it, or {@link #ZEROS}
 */
public record Version(long block, int count, long epoch, long position) {
  /** The position of trimmed blocks, which only hide older versions. */
  static final long ZEROS = -1;

  static final Comparator<Version> BY_BLOCK =
      Comparator.comparingLong(Version::block).thenComparingLong(Version::epoch);

  private static final int PLACE_BITS = 40;

  public static long position(int lane, long place) {
    return (long) lane << PLACE_BITS | place;
  }

  /** The number of the data file that has a position. */
  public static int lane(long position) {
    return (int) (position >>> PLACE_BITS);
  }

  /** The byte offset of a position in its data file. */
  public static long offset(long position) {
    return (position & ((1L << PLACE_BITS) - 1)) * BLOCK_BYTES;
  }

  public long end() {
    return block + count;
  }

  public boolean hasData() {
    return position != ZEROS;
  }

  /** The part within a range that overlaps this version. */
  public Version clip(long from, long to) {
    long start = Math.max(block, from);
    long end = Math.min(end(), to);
    return start == block && end == end()
        ? this
        : new Version(
            start, (int) (end - start), epoch, hasData() ? position + start - block : ZEROS);
  }

  /** Whether another version continues this one, both in the volume and in a segment. */
  boolean isContinuedBy(Version next) {
    return end() == next.block
        && count + (long) next.count <= Integer.MAX_VALUE
        && (hasData()
            ? position + count == next.position && next.position % Segments.BLOCKS != 0
            : !next.hasData());
  }

  Version extendedBy(Version next) {
    return new Version(block, count + next.count, epoch, position);
  }
}
