package dev.ashlar.monitor.console;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A bounded part of a list.
 *
 * @param next the offset of the next page, null on the last
 */
record Page<T>(int total, List<T> items, @Nullable Integer next) {
  static final int SIZE = 100;

  static <T> Page<T> of(List<T> all, long offset) {
    int from = Math.clamp(offset, 0, all.size());
    int to = Math.min(from + SIZE, all.size());
    return new Page<>(all.size(), all.subList(from, to), to < all.size() ? to : null);
  }
}
