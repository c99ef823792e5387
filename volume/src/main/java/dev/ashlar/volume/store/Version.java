package dev.ashlar.volume.store;

import dev.ashlar.volume.log.Epoch;
import java.util.Comparator;

/**
 * An entry in the index of a volume's store: consecutive blocks, as one <i>epoch</i> (a state of
 * the volume) wrote them. The descendants of the epoch see them until they write these blocks
 * themselves. Their data is in a <i>lane</i>, one of the store's data files.
 *
 * @param start where the first block is, or {@link LanePosition#ZEROS}
 */
public record Version(long block, int count, Epoch epoch, LanePosition start) {

  static final Comparator<Version> BY_BLOCK =
      Comparator.comparingLong(Version::block).thenComparing(Version::epoch);

  public long end() {
    return block + count;
  }

  /** The {@linkplain LanePosition#packed packed} start. */
  public long position() {
    return start.packed();
  }

  public boolean hasData() {
    return position() != LanePosition.ZEROS.packed();
  }

  /** The part within a range that overlaps this version. */
  public Version clip(long from, long to) {
    long first = Math.max(block, from);
    long end = Math.min(end(), to);
    if (first == block && end == end()) {
      return this;
    }
    LanePosition moved = hasData() ? new LanePosition(position() + first - block) : start;
    return new Version(first, (int) (end - first), epoch, moved);
  }

  /** Whether another version continues this one, both in the volume and in a segment. */
  boolean isContinuedBy(Version next) {
    return end() == next.block
        && count + (long) next.count <= Integer.MAX_VALUE
        && (hasData()
            ? position() + count == next.position() && next.position() % Segments.BLOCKS != 0
            : !next.hasData());
  }

  Version extendedBy(Version next) {
    return new Version(block, count + next.count, epoch, start);
  }
}
