package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.volume.log.NumberList;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/**
 * Counts the written and the live blocks in each segment of a volume's store. A segment is an
 * aligned range of a <i>lane</i>, one of the store's data files. It is freed as a whole, and is
 * named by its first position. A block is live while a {@link Version} in the index points to it.
 * After a rollback several may do so, and each counts, so a segment can have more live blocks than
 * written ones. Not thread-safe.
 */
final class Segments {
  static final int BLOCKS = 8192;

  /** A lane has few gaps, but a log that was absorbed may have left any number. */
  private final NavigableMap<Long, Segment> segments = new TreeMap<>();

  /** The place of the next segment of each lane. */
  private final NavigableMap<Integer, Long> ends = new TreeMap<>();

  private long writtenBlocks;
  private long liveBlocks;

  static final class Segment {
    final long start;
    int written;
    int live;

    private Segment(long start) {
      this.start = start;
    }

    double utilization() {
      return (double) live / written;
    }
  }

  static long startOf(long position) {
    return position - position % BLOCKS;
  }

  long writtenBlocks() {
    return writtenBlocks;
  }

  long liveBlocks() {
    return liveBlocks;
  }

  Collection<Segment> all() {
    return segments.values();
  }

  Segment at(long position) {
    return Objects.requireNonNull(segments.get(startOf(position)));
  }

  boolean hasSegments(int lane) {
    Long first = segments.ceilingKey(LanePosition.pack(lane, 0));
    return first != null && LanePosition.laneOf(first) == lane;
  }

  /** The highest lane that was ever used. */
  int lastLane() {
    return ends.isEmpty() ? 0 : ends.lastKey();
  }

  /** The byte offset at which the next segment of a lane begins. */
  long endOffset(int lane) {
    return ends.getOrDefault(lane, 0L) * BLOCK_BYTES;
  }

  void skipTo(int lane, long offset) {
    ends.merge(lane, Math.ceilDiv(offset, (long) BLOCKS * BLOCK_BYTES) * BLOCKS, Math::max);
  }

  /** Checks that no segment lies beyond the end of a lane, where data is punched or overwritten. */
  void requireNoneAfterEnd(int lane) {
    long end = LanePosition.pack(lane, ends.getOrDefault(lane, 0L));
    Long later = segments.ceilingKey(end);
    Invariant.check(
        later == null || LanePosition.laneOf(later) != lane,
        () ->
            "Lane %d of a volume's store has a segment at or after its end at byte %d"
                .formatted(lane, endOffset(lane)));
  }

  /** Adds an empty segment at the end of a lane. */
  Segment add(int lane) {
    requireNoneAfterEnd(lane);
    long place = ends.merge(lane, (long) BLOCKS, Long::sum) - BLOCKS;
    Segment segment = new Segment(LanePosition.pack(lane, place));
    segments.put(segment.start, segment);
    return segment;
  }

  void addWritten(Segment segment, int blocks) {
    segment.written += blocks;
    writtenBlocks += blocks;
  }

  /** Counts the blocks of a version that enters the index (1), or leaves it (-1). */
  void count(Version version, int sign) {
    if (version.hasData()) {
      at(version.position()).live += sign * version.count();
      liveBlocks += (long) sign * version.count();
    }
  }

  /** The segments that can be freed. A count that went astray would make a used one look dead. */
  List<Segment> dead() {
    long sum = 0;
    for (Segment segment : segments.values()) {
      Invariant.check(
          0 <= segment.live && segment.written <= BLOCKS,
          () ->
              "The segment at %d of a volume's store counts %d live blocks of %d"
                  .formatted(segment.start, segment.live, segment.written));
      sum += segment.live;
    }
    long counted = sum;
    Invariant.check(
        counted == liveBlocks,
        () ->
            "The segments of a volume's store count %d live blocks, but their total is %d"
                .formatted(counted, liveBlocks));
    return segments.values().stream().filter(segment -> segment.live == 0).toList();
  }

  void remove(Segment dead) {
    segments.remove(dead.start);
    writtenBlocks -= dead.written;
  }

  /** Forgets the ends of the lanes that no longer exist, except for the last. */
  void retainLanes(Set<Integer> existing) {
    int last = lastLane();
    ends.keySet().removeIf(lane -> lane != last && !existing.contains(lane) && !hasSegments(lane));
  }

  ByteBuffer encode() {
    NumberList out = new NumberList();
    out.add(ends.size());
    ends.forEach((lane, end) -> {
      out.add(lane);
      out.add(end);
    });
    out.add(segments.size());
    long previous = 0;
    for (Segment segment : segments.values()) {
      out.add((segment.start - previous) / BLOCKS);
      out.add(segment.written);
      out.add(segment.live);
      previous = segment.start;
    }
    return out.encode();
  }

  void restore(NumberList in) {
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      ends.put(in.nextInt(), in.next());
    }
    long start = 0;
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      start += in.next() * BLOCKS;
      Segment segment = new Segment(start);
      segments.put(start, segment);
      addWritten(segment, in.nextInt());
      segment.live = in.nextInt();
      liveBlocks += segment.live;
    }
  }
}
