package dev.ashlar.master.health;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.LongFunction;

/**
 * How many failure units of one kind (disks, hosts or domains) may fail, as the minimum over the
 * chunks added. The worst loss for a chunk takes the units with most of its blocks first.
 */
final class FailureMargin {
  private final LongFunction<String> unitOfDisk;
  private final SortedSet<String> indispensable = new TreeSet<>();
  private int tolerated = Integer.MAX_VALUE;

  FailureMargin(LongFunction<String> unitOfDisk) {
    this.unitOfDisk = unitOfDisk;
  }

  /**
   * @param sources the disk of each readable block of the chunk
   */
  void add(BlockCopies chunk, List<Long> sources) {
    int margin = sources.size() - chunk.required();
    Map<String, Integer> blocks = new HashMap<>();
    sources.forEach(disk -> blocks.merge(unitOfDisk.apply(disk), 1, Integer::sum));
    int units = 0;
    int lost = 0;
    for (int count : blocks.values().stream().sorted(Comparator.reverseOrder()).toList()) {
      lost += count;
      units += lost <= margin ? 1 : 0;
    }
    tolerated = Math.min(tolerated, units);
    if (margin >= 0 && chunk.policy().m() > 0) {
      blocks.forEach((unit, count) -> {
        if (count > margin) {
          indispensable.add(unit);
        }
      });
    }
  }

  /** Returns 0 if no chunk was added. */
  int tolerated() {
    return tolerated == Integer.MAX_VALUE ? 0 : tolerated;
  }

  /** Returns the units whose loss alone makes a readable chunk of a redundant policy unreadable. */
  SortedSet<String> indispensable() {
    return indispensable;
  }
}
