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
 * Blocks that were found to need a rebuild, fewest left first, then the longest in trouble. They
 * wait in one queue for each disk that they go to, so that a disk which takes none, or on which all
 * fail, holds up no other. One thread.
 */
final class Backlog {
  private final int limit;
  private final Map<Long, NavigableMap<Rank, RebuildTask>> queues = new HashMap<>();
  private final Map<BlockKey, Place> places = new HashMap<>();

  private record Rank(Purpose purpose, int spare, long sinceNs, BlockKey block)
      implements Comparable<Rank> {
    private static final Comparator<Rank> ORDER =
        Comparator.comparing(Rank::purpose)
            .thenComparingInt(Rank::spare)
            .thenComparingLong(Rank::sinceNs)
            .thenComparing(Rank::block);

    @Override
    public int compareTo(Rank o) {
      return ORDER.compare(this, o);
    }
  }

  private record Place(long disk, Rank rank) {}

  /**
   * @param limit of blocks; beyond it the longest queue gives way, and the next walk finds them
   *     again
   */
  Backlog(int limit) {
    this.limit = limit;
  }

  /**
   * @param spare blocks that the chunk can still lose
   * @param sinceNs when its group became troubled
   */
  void add(RebuildTask task, int spare, long sinceNs) {
    remove(task.block());
    Place place = new Place(task.disk(), new Rank(task.purpose(), spare, sinceNs, task.block()));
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
   * Takes out what can be handed out, in that order.
   *
   * @param now a task as it is by now, null if it is not needed any more
   * @param room see {@link HealingPlanner#plan}
   */
  List<RebuildTask> take(
      Function<RebuildTask, @Nullable RebuildTask> now, Predicate<RebuildTask> room) {
    List<RebuildTask> taken = new ArrayList<>();
    TreeMap<Rank, Long> heads = new TreeMap<>();
    queues.forEach((disk, queue) -> heads.put(queue.firstKey(), disk));
    while (!heads.isEmpty()) {
      long disk = heads.pollFirstEntry().getValue();
      RebuildTask found = queue(disk).firstEntry().getValue();
      RebuildTask task = now.apply(found);
      if (task != null && !room.test(task)) {
        continue; // nor for the others in this queue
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
