package dev.ashlar.volume.store;

import dev.ashlar.volume.log.NumberList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/**
 * The ancestry of the epochs of a store. An epoch is a state of a volume. It has a number that
 * grows with time, and lies on a line: a history without branches. A line is named by the number of
 * its first epoch, so only clones and rollbacks add to this table. Not thread-safe.
 */
public final class Lineage {
  /** The ancestor of all epochs, which has no data. */
  public static final long EMPTY = 0;

  /** The start of 2026. A wrong clock uses up at most half of the numbers. */
  private static final long FIRST_SECOND = 1_767_225_600;

  private static final int MAX_SECONDS = 1 << 30;

  /**
   * @param parent the epoch from which the line branches
   * @param last the number of its newest epoch
   */
  record Line(long parent, int last) {}

  /** An epoch and its ancestors, as the highest number on each of their lines. */
  public record Ancestry(Map<Integer, Integer> lastByLine) {
    public boolean contains(long epoch) {
      return number(epoch) <= lastByLine.getOrDefault(line(epoch), 0);
    }

    /** The number of the newest common ancestor. */
    int forkFrom(Ancestry other) {
      return lastByLine.entrySet().stream()
          .mapToInt(own -> Math.min(own.getValue(), other.lastByLine.getOrDefault(own.getKey(), 0)))
          .max()
          .orElse(0);
    }
  }

  private final NavigableMap<Integer, Line> lines = new TreeMap<>();
  private int lastNumber;

  static int line(long epoch) {
    return (int) (epoch >>> Integer.SIZE);
  }

  static int number(long epoch) {
    return (int) epoch;
  }

  static long epoch(int line, int number) {
    return (long) line << Integer.SIZE | number;
  }

  NavigableMap<Integer, Line> lines() {
    return lines;
  }

  /**
   * Creates a child of an epoch. Numbers follow the clock, so that a store that is restored to an
   * earlier state does not give the numbers of its lost epochs to other content.
   */
  long extend(long parent, long unixSeconds) {
    lastNumber =
        Math.max(
            Math.incrementExact(lastNumber),
            Math.clamp(unixSeconds - FIRST_SECOND, 0, MAX_SECONDS));
    Line line = lines.get(line(parent));
    if (line != null && line.last == number(parent)) {
      lines.put(line(parent), new Line(line.parent, lastNumber));
      return epoch(line(parent), lastNumber);
    }
    lines.put(lastNumber, new Line(parent, lastNumber));
    return epoch(lastNumber, lastNumber);
  }

  public Ancestry ancestry(long epoch) {
    Map<Integer, Integer> lastByLine = new HashMap<>();
    for (long at = epoch; at != EMPTY; at = Objects.requireNonNull(lines.get(line(at))).parent) {
      lastByLine.put(line(at), number(at));
    }
    return new Ancestry(lastByLine);
  }

  /** Removes the lines from which none of these epochs descends. */
  void retain(Collection<Long> epochs) {
    Set<Integer> needed = new HashSet<>();
    for (long epoch : epochs) {
      long at = epoch;
      while (at != EMPTY && needed.add(line(at))) {
        at = Objects.requireNonNull(lines.get(line(at))).parent;
      }
    }
    lines.keySet().retainAll(needed);
  }

  void encode(NumberList out) {
    out.add(lastNumber);
    out.add(lines.size());
    lines.forEach((first, line) -> {
      out.add(first);
      out.add(line.parent);
      out.add(line.last);
    });
  }

  void restore(NumberList in) {
    lastNumber = in.nextInt();
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      lines.put(in.nextInt(), new Line(in.next(), in.nextInt()));
    }
  }
}
