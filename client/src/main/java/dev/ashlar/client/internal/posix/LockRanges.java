package dev.ashlar.client.internal.posix;

import dev.ashlar.protocol.message.PosixCommand.LockRange;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** The POSIX rules for one owner's locks, on sorted lists of disjoint ranges. */
final class LockRanges {
  private LockRanges() {}

  /** Unlocks the bytes of {@code cut}, splitting ranges if necessary. */
  static List<LockRange> without(List<LockRange> held, LockRange cut) {
    List<LockRange> left = new ArrayList<>();
    for (LockRange range : held) {
      if (range.start() < cut.start()) {
        left.add(
            new LockRange(range.start(), Math.min(range.end(), cut.start()), range.exclusive()));
      }
      if (range.end() > cut.end()) {
        left.add(new LockRange(Math.max(range.start(), cut.end()), range.end(), range.exclusive()));
      }
    }
    return left;
  }

  /** Replaces the locks on the bytes of {@code added}, and merges neighbours of the same type. */
  static List<LockRange> with(List<LockRange> held, LockRange added) {
    List<LockRange> all = new ArrayList<>(without(held, added));
    all.add(added);
    all.sort(Comparator.comparingLong(LockRange::start));
    List<LockRange> merged = new ArrayList<>();
    for (LockRange range : all) {
      boolean joins =
          !merged.isEmpty()
              && merged.getLast().end() == range.start()
              && merged.getLast().exclusive() == range.exclusive();
      merged.add(
          joins
              ? new LockRange(merged.removeLast().start(), range.end(), range.exclusive())
              : range);
    }
    return merged;
  }

  /** The locks after {@code added} was granted and taken back. A downgrade cannot be taken back. */
  static List<LockRange> afterUndoing(List<LockRange> before, LockRange added) {
    List<LockRange> result = before;
    for (LockRange range : before) {
      if (!added.exclusive() && range.exclusive() && range.overlaps(added)) {
        result =
            with(
                result,
                new LockRange(
                    Math.max(range.start(), added.start()),
                    Math.min(range.end(), added.end()),
                    false));
      }
    }
    return result;
  }

  static boolean anyExclusive(List<LockRange> held, LockRange within) {
    return held.stream().anyMatch(range -> range.exclusive() && range.overlaps(within));
  }
}
