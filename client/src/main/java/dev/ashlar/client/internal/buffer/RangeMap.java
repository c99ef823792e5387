package dev.ashlar.client.internal.buffer;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Byte ranges in offset order, without overlaps: a new range cuts older ones. Not thread-safe. */
public final class RangeMap<R extends RangeMap.Range<R>> {
  /** An immutable, non-empty range with a value that can be cut. */
  public interface Range<R> {
    long offset();

    long end();

    /** The part between two offsets that lie within this range. */
    R slice(long from, long to);

    default long length() {
      return end() - offset();
    }
  }

  private final NavigableMap<Long, R> ranges = new TreeMap<>();
  private final Consumer<R> onRemoved;

  public RangeMap() {
    this(_ -> {});
  }

  /** A map that reports every part that is replaced or removed. */
  public RangeMap(Consumer<R> onRemoved) {
    this.onRemoved = onRemoved;
  }

  public void put(R range) {
    remove(range.offset(), range.end());
    ranges.put(range.offset(), range);
  }

  public void remove(long from, long to) {
    if (from >= to) {
      return;
    }
    for (R old = atOrAfter(from); old != null && old.offset() < to; old = atOrAfter(from)) {
      ranges.remove(old.offset());
      if (old.offset() < from) {
        ranges.put(old.offset(), old.slice(old.offset(), from));
      }
      if (old.end() > to) {
        ranges.put(to, old.slice(to, old.end()));
      }
      onRemoved.accept(clip(old, from, to));
    }
  }

  /** The range that contains {@code offset}, if any. */
  public @Nullable R at(long offset) {
    Map.Entry<Long, R> floor = ranges.floorEntry(offset);
    return floor != null && floor.getValue().end() > offset ? floor.getValue() : null;
  }

  /** The first range that ends after {@code offset}, if any. */
  public @Nullable R atOrAfter(long offset) {
    R containing = at(offset);
    if (containing != null) {
      return containing;
    }
    Map.Entry<Long, R> next = ranges.higherEntry(offset);
    return next == null ? null : next.getValue();
  }

  /** The ranges between two offsets, clipped to them. */
  public List<R> within(long from, long to) {
    List<R> found = new ArrayList<>();
    if (from < to) {
      R first = at(from);
      for (R range : ranges.subMap(first == null ? from : first.offset(), to).values()) {
        found.add(clip(range, from, to));
      }
    }
    return found;
  }

  private R clip(R range, long from, long to) {
    return range.slice(Math.max(from, range.offset()), Math.min(to, range.end()));
  }

  /** A copy of all ranges. */
  public List<R> toList() {
    return List.copyOf(ranges.values());
  }

  public int size() {
    return ranges.size();
  }

  public void clear() {
    remove(0, Long.MAX_VALUE);
  }
}
