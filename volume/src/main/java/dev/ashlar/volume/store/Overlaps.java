package dev.ashlar.volume.store;

import java.util.ArrayList;
import java.util.List;

/**
 * Divides overlapping {@link Version}s of a volume's blocks into ranges that the same versions
 * cover from start to end.
 */
final class Overlaps {
  @FunctionalInterface
  interface Visitor {
    /**
     * @param stack the versions that cover the range, oldest first; valid only during the call
     */
    void visit(long start, long end, List<Version> stack);
  }

  private Overlaps() {}

  /** Visits the covered ranges in order. The versions must be sorted by their first block. */
  static void forEach(List<Version> versions, Visitor visitor) {
    List<Version> stack = new ArrayList<>();
    long start = 0;
    for (int next = 0; next < versions.size() || !stack.isEmpty(); ) {
      start = stack.isEmpty() ? versions.get(next).block() : start;
      while (next < versions.size() && versions.get(next).block() == start) {
        insert(stack, versions.get(next++));
      }
      long end = next < versions.size() ? versions.get(next).block() : Long.MAX_VALUE;
      for (Version version : stack) {
        end = Math.min(end, version.end());
      }
      visitor.visit(start, end, stack);
      long ended = end;
      stack.removeIf(version -> version.end() == ended);
      start = end;
    }
  }

  private static void insert(List<Version> stack, Version version) {
    int at = stack.size();
    while (at > 0 && stack.get(at - 1).epoch().number() > version.epoch().number()) {
      at--;
    }
    stack.add(at, version);
  }
}
