package dev.ashlar.volume.store;

import dev.ashlar.volume.log.Epoch;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Finds the epochs (the kept states of a volume) that contain a given {@link Version} of a block. A
 * sweep of the store drops a version that no epoch contains.
 *
 * <p>The epochs are numbered in depth-first order, so the descendants of any epoch have a range of
 * numbers. A version is seen by the range of the epoch that wrote it, less the ranges of the later
 * versions of the same block. Not thread-safe.
 */
final class Viewers {
  /** The numbers of the kept epochs that descend from an epoch, or are that epoch. */
  record Range(int from, int to) {
    static final Range NONE = new Range(0, 0);

    int size() {
      return to - from;
    }

    boolean contains(Range other) {
      return from <= other.from && other.to <= to;
    }
  }

  /**
   * A version within a range of blocks in which its viewers do not change.
   *
   * @param viewers how many kept epochs see it; 0 also for zeros that hide nothing
   * @param soleViewer that epoch, if there is exactly one
   * @param current whether a writable volume sees it
   */
  record Piece(Version version, Range range, int viewers, Epoch soleViewer, boolean current) {}

  /** For each line, the first number of the kept epochs at or after each of its epochs. */
  private final Map<Integer, NavigableMap<Integer, Integer>> firstByLine = new HashMap<>();

  private final Map<Integer, Integer> endByLine = new HashMap<>();
  private final Map<Epoch, Range> ranges = new HashMap<>();
  private final Epoch[] epochs;

  /** How many of the epochs before each number are current. */
  private final int[] currentBefore;

  Viewers(Lineage lineage, Set<Epoch> kept, Set<Epoch> current) {
    epochs = new Epoch[kept.size()];
    // The epochs that are kept or have branches, with the lines of those branches.
    Map<Integer, NavigableMap<Integer, List<Integer>>> stops = new HashMap<>();
    Map<Integer, Integer> sizes = new HashMap<>();
    for (Epoch epoch : kept) {
      var _ = branchesAt(stops, epoch);
      sizes.merge(epoch.line(), 1, Integer::sum);
    }
    lineage
        .lines()
        .descendingMap()
        .forEach((first, line) -> {
          branchesAt(stops, line.parent()).add(first);
          sizes.merge(line.parent().line(), sizes.getOrDefault(first, 0), Integer::sum);
        });
    Map<Integer, Integer> starts = new HashMap<>();
    for (int line : new TreeSet<>(stops.keySet())) { // a line comes after its parent
      int next = starts.getOrDefault(line, 0);
      NavigableMap<Integer, Integer> firsts = new TreeMap<>();
      for (var stop : Objects.requireNonNull(stops.get(line)).entrySet()) {
        firsts.put(stop.getKey(), next);
        if (kept.contains(Epoch.of(line, stop.getKey()))) {
          epochs[next++] = Epoch.of(line, stop.getKey());
        }
        for (int branch : stop.getValue()) {
          starts.put(branch, next);
          next += sizes.getOrDefault(branch, 0);
        }
      }
      firstByLine.put(line, firsts);
      endByLine.put(line, next);
    }
    currentBefore = new int[epochs.length + 1];
    for (int i = 0; i < epochs.length; i++) {
      currentBefore[i + 1] = currentBefore[i] + (current.contains(epochs[i]) ? 1 : 0);
    }
  }

  private static List<Integer> branchesAt(
      Map<Integer, NavigableMap<Integer, List<Integer>>> stops, Epoch epoch) {
    return stops
        .computeIfAbsent(epoch.line(), _ -> new TreeMap<>())
        .computeIfAbsent(epoch.number(), _ -> new ArrayList<>());
  }

  private Range range(Epoch epoch) {
    return ranges.computeIfAbsent(
        epoch,
        _ -> {
          NavigableMap<Integer, Integer> firsts = firstByLine.get(epoch.line());
          Map.Entry<Integer, Integer> first =
              firsts == null ? null : firsts.ceilingEntry(epoch.number());
          return first == null
              ? Range.NONE
              : new Range(first.getValue(), endByLine.getOrDefault(epoch.line(), 0));
        });
  }

  /** Divides the versions of a leaf into pieces, in address order. */
  List<Piece> pieces(List<Version> versions) {
    List<Piece> pieces = new ArrayList<>();
    Overlaps.forEach(
        versions,
        (start, end, stack) -> {
          List<Tally> tallies = new ArrayList<>(stack.size());
          stack.forEach(each -> tallies.add(new Tally(each.clip(start, end), range(each.epoch()))));
          subtractLater(tallies);
          tallies.forEach(tally -> pieces.add(tally.piece()));
        });
    return pieces;
  }

  /** The sort is stable, so the older of two versions with the same range contains the newer. */
  private static void subtractLater(List<Tally> tallies) {
    tallies.sort(
        Comparator.<Tally>comparingInt(tally -> tally.range.from)
            .thenComparingInt(tally -> -tally.range.to));
    Deque<Tally> enclosing = new ArrayDeque<>();
    for (Tally tally : tallies) {
      if (tally.range.size() > 0) {
        while (!enclosing.isEmpty() && !enclosing.getFirst().range.contains(tally.range)) {
          enclosing.removeFirst();
        }
        if (!enclosing.isEmpty()) {
          enclosing.getFirst().subtract(tally.range);
          tally.hidesOlder = true;
        }
        enclosing.addFirst(tally);
      }
    }
  }

  /** Counts the viewers of one version. */
  private final class Tally {
    final Version version;
    final Range range;
    boolean hidesOlder;
    private int viewers;
    private int current;

    /** The sum of the viewers' numbers, which is the number of a single one. */
    private long sum;

    Tally(Version version, Range range) {
      this.version = version;
      this.range = range;
      add(range, 1);
    }

    void subtract(Range later) {
      add(later, -1);
    }

    private void add(Range part, int sign) {
      viewers += sign * part.size();
      current += sign * (currentBefore[part.to] - currentBefore[part.from]);
      sum += sign * ((long) part.size() * (part.from + part.to - 1) / 2);
    }

    Piece piece() {
      int count = version.hasData() || hidesOlder ? viewers : 0;
      return new Piece(
          version, range, count, count == 1 ? epochs[(int) sum] : Epoch.EMPTY, current > 0);
    }
  }
}
