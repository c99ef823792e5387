package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.volume.log.RangeSet;
import java.util.Map;
import java.util.Set;

/**
 * The parts of a volume's store that lie in lost chunks. A {@link Sweep}, the store's garbage
 * collection, tries to get rid of them. A segment with such a part is emptied like any other, so it
 * is punched only when all of its live blocks have been copied. For one thread.
 */
public final class LostParts {
  private final Set<Long> unreadable;
  private RangeSet positions = new RangeSet();
  private boolean inIndex;

  /**
   * @param unreadable the segments that sweeps leave alone, because a live block is lost
   */
  public LostParts(Set<Long> unreadable) {
    this.unreadable = unreadable;
  }

  /**
   * @param lanes the lost bytes of each lane
   * @param index whether a copy of the index has a lost chunk
   */
  public void update(Map<Integer, RangeSet> lanes, boolean index) {
    RangeSet earlier = positions;
    positions = new RangeSet();
    lanes.forEach((lane, bytes) -> {
      for (RangeSet.Range range : bytes.ranges()) {
        positions.add(
            LanePosition.pack(lane, range.start() / BLOCK_BYTES),
            LanePosition.pack(lane, Math.ceilDiv(range.end(), BLOCK_BYTES)));
      }
    });
    // The loss in a segment is new, or its disks have returned.
    unreadable.removeIf(segment -> touches(earlier, segment) != touches(positions, segment));
    inIndex = index;
  }

  private static boolean touches(RangeSet positions, long segment) {
    return positions.overlaps(segment, segment + Segments.BLOCKS);
  }

  public boolean isEmpty() {
    return positions.isEmpty() && !inIndex;
  }

  boolean isInSegment(long segment) {
    return touches(positions, segment);
  }

  boolean isInIndex() {
    return inIndex;
  }

  void noteIndexRewritten() {
    inIndex = false;
  }

  /** A segment is worth another attempt when one of its lost versions is no longer needed. */
  void noteDropped(Version version) {
    long position = version.position();
    if (version.hasData() && positions.overlaps(position, position + version.count())) {
      unreadable.remove(Segments.startOf(position));
    }
  }
}
