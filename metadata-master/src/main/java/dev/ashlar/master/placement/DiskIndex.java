package dev.ashlar.master.placement;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/**
 * Candidate disks, ordered by a measure of load and grouped by domain, so that a search examines
 * only a few of them.
 */
final class DiskIndex {
  private record Entry(double load, DiskLoad disk) {}

  private static final Comparator<Entry> ORDER =
      Comparator.comparingDouble(Entry::load).thenComparingLong(e -> Rendezvous.mix(e.disk.id));

  private final ToDoubleFunction<DiskLoad> measure;
  private final Map<Long, Entry> entries = new HashMap<>();
  private final Map<Integer, NavigableSet<Entry>> byDomain = new HashMap<>();

  /** Domains by their least loaded disk. */
  private final NavigableMap<Entry, NavigableSet<Entry>> domains = new TreeMap<>(ORDER);

  DiskIndex(List<DiskLoad> disks, ToDoubleFunction<DiskLoad> measure) {
    this.measure = measure;
    disks.forEach(this::update);
  }

  /** Adds a disk, or repositions it after its load changed. */
  void update(DiskLoad disk) {
    NavigableSet<Entry> domain = byDomain.computeIfAbsent(disk.domain, _ -> new TreeSet<>(ORDER));
    if (!domain.isEmpty()) {
      domains.remove(domain.first());
    }
    Entry entry = new Entry(measure.applyAsDouble(disk), disk);
    Entry previous = entries.put(disk.id, entry);
    if (previous != null) {
      domain.remove(previous);
    }
    domain.add(entry);
    domains.put(domain.first(), domain);
  }

  double minLoad() {
    return domains.isEmpty() ? Double.MAX_VALUE : domains.firstKey().load;
  }

  /** The acceptable disk with the lowest crowding and then the lowest load, or null. */
  @Nullable DiskLoad best(Neighbors neighbors, Predicate<DiskLoad> acceptable) {
    return best(neighbors, Integer.MAX_VALUE, Double.MAX_VALUE, acceptable);
  }

  /** The same among disks with at most {@code maxCrowding} and a load below {@code loadLimit}. */
  @Nullable DiskLoad best(
      Neighbors neighbors, int maxCrowding, double loadLimit, Predicate<DiskLoad> acceptable) {
    DiskLoad best = null;
    int bestCrowding = maxCrowding;
    double bestLoad = loadLimit;
    for (NavigableSet<Entry> domain : domains.values()) {
      if (domain.first().load >= (bestCrowding == 0 ? bestLoad : loadLimit)) {
        break;
      }
      int floor = neighbors.minCrowding(domain.first().disk.domain);
      for (Entry entry : domain) {
        if (floor > bestCrowding || entry.load >= (floor == bestCrowding ? bestLoad : loadLimit)) {
          break;
        }
        int crowding = neighbors.crowding(entry.disk);
        boolean better =
            crowding < bestCrowding || crowding == bestCrowding && entry.load < bestLoad;
        if (better && !neighbors.contains(entry.disk) && acceptable.test(entry.disk)) {
          best = entry.disk;
          bestCrowding = crowding;
          bestLoad = entry.load;
        }
      }
    }
    return best;
  }
}
