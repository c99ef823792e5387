package dev.ashlar.master.healing;

import dev.ashlar.master.healing.HealingPlanner.RebuildTask;
import dev.ashlar.protocol.BlockKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Priority queue of the blocks that need a rebuild, ordered by purpose, then by least remaining
 * redundancy, then by how long their group has been degraded. Each target disk has its own queue,
 * so a disk that accepts no tasks or fails all of them does not block the others. Not thread-safe.
 */
final class RebuildQueue {
  private final int limit;
  private final Map<Long, NavigableMap<Rank, RebuildTask>> queues = new HashMap<>();
  private final Map<BlockKey, Place> places = new HashMap<>();

  private record Rank(Purpose purpose, int margin, long sinceNs, BlockKey block)
      implements Comparable<Rank> {
    private static final Comparator<Rank> ORDER =
        Comparator.comparing(Rank::purpose)
            .thenComparingInt(Rank::margin)
            .thenComparingLong(Rank::sinceNs)
            .thenComparing(Rank::block);

    @Override
    public int compareTo(Rank o) {
      return ORDER.compare(this, o);
    }
  }

  private record Place(long disk, Rank rank) {}

  /**
   * @param limit the maximum number of queued blocks; beyond it the longest queue drops its last
   *     block, which the next scan finds again
   */
  RebuildQueue(int limit) {
    this.limit = limit;
  }

  /**
   * @param margin how many more blocks the chunk can lose
   * @param sinceNs when the block's group began to need healing
   */
  void add(RebuildTask task, int margin, long sinceNs) {
    remove(task.block());
    Place place = new Place(task.disk(), new Rank(task.purpose(), margin, sinceNs, task.block()));
    places.put(task.block(), place);
    queues.computeIfAbsent(place.disk, d -> new TreeMap<>()).put(place.rank, task);
    if (places.size() > limit) {
      queues.values().stream()
          .max(Comparator.comparingInt(Map::size))
          .ifPresent(longest -> remove(longest.lastKey().block()));
    }
  }

  void remove(BlockKey block) {
    Place place = places.remove(block);
    if (place != null) {
      NavigableMap<Rank, RebuildTask> queue = queue(place.disk);
      queue.remove(place.rank);
      if (queue.isEmpty()) {
        queues.remove(place.disk);
      }
    }
  }

  private NavigableMap<Rank, RebuildTask> queue(long disk) {
    return Objects.requireNonNull(queues.get(disk));
  }

  /**
   * Removes and returns the tasks that can be dispatched now, in priority order.
   *
   * @param refresh refreshes a task against the current state; returns null if it is no longer
   *     needed
   * @param reserveSlot reserves a slot for the task if its target has one; see {@link
   *     HealingPlanner#plan}
   */
  List<RebuildTask> take(
      Function<RebuildTask, @Nullable RebuildTask> refresh, Predicate<RebuildTask> reserveSlot) {
    List<RebuildTask> taken = new ArrayList<>();
    TreeMap<Rank, Long> heads = new TreeMap<>();
    queues.forEach((disk, queue) -> heads.put(queue.firstKey(), disk));
    while (!heads.isEmpty()) {
      long disk = heads.pollFirstEntry().getValue();
      RebuildTask found = queue(disk).firstEntry().getValue();
      RebuildTask task = refresh.apply(found);
      if (task != null && !reserveSlot.test(task)) {
        continue; // the target disk is busy, so skip the rest of its queue too
      }
      remove(found.block());
      if (task != null) {
        taken.add(task);
      }
      if (queues.containsKey(disk)) {
        heads.put(queue(disk).firstKey(), disk);
      }
    }
    return taken;
  }
}
