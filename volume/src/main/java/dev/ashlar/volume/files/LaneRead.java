package dev.ashlar.volume.files;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.LogSource;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Reads fragments of one lane, with one request for those that lie close together. The blocks of a
 * clone alternate between its own lane and its origin's, and so do those of the origin.
 */
final class LaneRead {
  /** A hard disk passes over such a gap in a tenth of the time of a seek. */
  private static final int MAX_GAP_BYTES = 128 << 10;

  private static final int MAX_SPAN_BYTES = 4 << 20;

  record Fragment(long offset, ByteBuffer target) {
    long end() {
      return offset + target.remaining();
    }
  }

  private LaneRead() {}

  /**
   * Fills the targets of fragments that do not overlap.
   *
   * @param maxExtraBytes how much may be read in the gaps between them
   */
  static void run(LogSource lane, List<Fragment> fragments, long maxExtraBytes)
      throws AshlarException {
    List<List<Fragment>> groups = group(fragments, maxExtraBytes);
    if (groups.size() == fragments.size() || !tryReadGroups(lane, groups)) {
      read(lane, groups.stream().flatMap(List::stream).toList());
    }
  }

  /** The fragments of each request, in the order of the lane. */
  static List<List<Fragment>> group(List<Fragment> fragments, long maxExtraBytes) {
    List<Fragment> sorted =
        fragments.stream().sorted(Comparator.comparingLong(Fragment::offset)).toList();
    List<List<Fragment>> groups = new ArrayList<>();
    long extraBytes = 0;
    for (int from = 0, to; from < sorted.size(); from = to) {
      for (to = from + 1; to < sorted.size(); to++) {
        long gap = sorted.get(to).offset - sorted.get(to - 1).end();
        if (gap > Math.min(MAX_GAP_BYTES, maxExtraBytes - extraBytes)
            || sorted.get(to).end() - sorted.get(from).offset > MAX_SPAN_BYTES) {
          break;
        }
        extraBytes += gap;
      }
      groups.add(sorted.subList(from, to));
    }
    return groups;
  }

  /** Returns false if it met damage or blocks without a grant, which may lie in a gap. */
  private static boolean tryReadGroups(LogSource lane, List<List<Fragment>> groups)
      throws AshlarException {
    List<Fragment> spans = groups.stream().map(LaneRead::span).toList();
    if (!Calls.attempt(
        () -> read(lane, spans),
        ErrorCode.DATA_LOST,
        ErrorCode.DATA_AWAY,
        ErrorCode.CORRUPT,
        ErrorCode.PERMISSION)) {
      return false;
    }
    for (int i = 0; i < groups.size(); i++) {
      if (groups.get(i).size() > 1) {
        Fragment span = spans.get(i);
        for (Fragment part : groups.get(i)) {
          int start = (int) (part.offset - span.offset);
          part.target.slice().put(span.target.slice(start, part.target.remaining()));
        }
      }
    }
    return true;
  }

  static int spanBytes(List<Fragment> group) {
    return (int) (group.getLast().end() - group.getFirst().offset);
  }

  private static Fragment span(List<Fragment> group) {
    Fragment first = group.getFirst();

    return group.size() == 1
        ? first
        : new Fragment(first.offset, ByteBuffer.allocate(spanBytes(group)));
  }

  /** Leaves the positions of the targets unchanged, so that a failed read can be repeated. */
  private static void read(LogSource lane, List<Fragment> fragments) throws AshlarException {
    lane.read(
        fragments.stream().mapToLong(Fragment::offset).toArray(),
        fragments.stream().map(part -> part.target.slice()).toArray(ByteBuffer[]::new));
  }
}
