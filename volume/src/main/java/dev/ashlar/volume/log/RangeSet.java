package dev.ashlar.volume.log;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/** A set of offsets, kept as merged half-open ranges. Not thread-safe. */
public final class RangeSet {
  /** The offsets from {@code start} up to, but not including, {@code end}. */
  public record Range(long start, long end) {
    public long length() {
      return end - start;
    }
  }

  private final NavigableMap<Long, Long> endByStart = new TreeMap<>();

  public static RangeSet of(long start, long end) {
    RangeSet set = new RangeSet();
    set.add(start, end);
    return set;
  }

  public void add(long start, long end) {
    if (start >= end) {
      return;
    }
    Map.Entry<Long, Long> before = endByStart.floorEntry(start);
    long from = before != null && before.getValue() >= start ? before.getKey() : start;
    NavigableMap<Long, Long> touched = endByStart.subMap(from, true, end, true);
    long to = touched.isEmpty() ? end : Math.max(end, touched.lastEntry().getValue());
    touched.clear();
    endByStart.put(from, to);
  }

  public boolean isEmpty() {
    return endByStart.isEmpty();
  }

  public int rangeCount() {
    return endByStart.size();
  }

  /** Removes and returns the lowest offset of a set that is not empty. */
  public long removeFirst() {
    Map.Entry<Long, Long> first = endByStart.pollFirstEntry();
    add(first.getKey() + 1, first.getValue());
    return first.getKey();
  }

  public void clear() {
    endByStart.clear();
  }

  public boolean overlaps(long start, long end) {
    return lastBefore(end) >= start;
  }

  /** The greatest offset in the set that is less than {@code limit}, or -1. */
  public long lastBefore(long limit) {
    Map.Entry<Long, Long> last = endByStart.lowerEntry(limit);
    return last == null ? -1 : Math.min(last.getValue(), limit) - 1;
  }

  /** The parts of the set within a range, in order. */
  public List<Range> within(long start, long end) {
    Long first = endByStart.floorKey(start);
    List<Range> parts = new ArrayList<>();
    endByStart
        .subMap(first == null ? start : first, end)
        .forEach((from, to) -> {
          if (to > start) {
            parts.add(new Range(Math.max(from, start), Math.min(to, end)));
          }
        });
    return parts;
  }

  public List<Range> ranges() {
    return within(0, Long.MAX_VALUE);
  }
}
