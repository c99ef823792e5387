package dev.ashlar.master.archive;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.protocol.Policy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Chooses the disks for the copies of a file, so that they survive what the data survives. It
 * prefers hard disks, because the SSDs usually hold the masters too. Thread-safe.
 */
final class ArchivePlacement {
  private static final long MIN_AVOID_NS = Duration.ofSeconds(2).toNanos();

  /** Longer than it takes for a silent server to become suspect. */
  private static final long SILENCE_NS = Duration.ofSeconds(15).toNanos();

  private static final long MAX_AVOID_NS = Duration.ofMinutes(5).toNanos();

  private final Supplier<Topology> topologies;
  private final ClusterView view;
  private final LongSupplier clockNs;
  private final Map<Long, Failure> failures = new HashMap<>();

  private record Failure(long atNs, long avoidNs) {}

  /** When a request to each server last timed out. */
  private final Map<String, Long> timeoutsNs = new HashMap<>();

  ArchivePlacement(Supplier<Topology> topologies, ClusterView view, LongSupplier clockNs) {
    this.topologies = topologies;
    this.view = view;
    this.clockNs = clockNs;
  }

  /** The disks that can be asked for their files. */
  List<Long> readable() {
    return topologies.get().disks().keySet().stream().filter(this::isReadable).sorted().toList();
  }

  private boolean isReadable(long disk) {
    return view.disk(disk).health().readable() && !view.disk(disk).address().isEmpty();
  }

  /** The disks that are away for now, and whose copies still count. */
  List<Long> suspect() {
    return topologies.get().disks().keySet().stream()
        .filter(disk -> view.disk(disk).health() == Health.SUSPECT)
        .toList();
  }

  /** The disk may hang, or its whole server may be gone, so its other disks are chosen last. */
  synchronized void timedOut(long disk) {
    long now = clockNs.getAsLong();
    failed(disk);
    failures.computeIfPresent(
        disk, (_, last) -> new Failure(now, Math.max(last.avoidNs, SILENCE_NS)));
    timeoutsNs.values().removeIf(atNs -> now - atNs >= SILENCE_NS);
    timeoutsNs.put(view.disk(disk).address(), now);
  }

  private synchronized boolean mayBeSilent(long disk) {
    Long atNs = timeoutsNs.get(view.disk(disk).address());
    return atNs != null && clockNs.getAsLong() - atNs < SILENCE_NS;
  }

  /** Avoids a disk for a while, and for longer each time that it fails again soon. */
  synchronized void failed(long disk) {
    long now = clockNs.getAsLong();
    Failure last = failures.get(disk);
    boolean again = last != null && now - last.atNs < 2 * MAX_AVOID_NS;
    failures.put(
        disk,
        new Failure(
            now, last != null && again ? Math.min(MAX_AVOID_NS, 2 * last.avoidNs) : MIN_AVOID_NS));
  }

  private synchronized boolean isAvoided(long disk) {
    Failure last = failures.get(disk);
    return last != null && clockNs.getAsLong() - last.atNs < last.avoidNs;
  }

  /** The best disks for a new file. There are fewer than it needs if no others can be written. */
  List<Long> choose() {
    Topology topology = topologies.get();
    List<Long> candidates = readable();
    candidates = ifAny(candidates, disk -> !isAvoided(disk));
    candidates = new ArrayList<>(ifAny(candidates, disk -> !topology.lifecycle().draining(disk)));
    int copies = policies(topology).stream().mapToInt(Policy::m).reduce(1, Math::max) + 1;
    List<Long> chosen = new ArrayList<>();
    while (chosen.size() < copies && !candidates.isEmpty()) {
      Long best =
          Collections.min(
              candidates,
              Comparator.comparing((Long disk) -> mayBeSilent(disk))
                  .thenComparing(topology::isSsd)
                  .thenComparingLong(disk -> sharing(chosen, disk, topology::domain))
                  .thenComparingLong(disk -> sharing(chosen, disk, topology::host))
                  .thenComparing(disk -> view.disk(disk).health() == Health.AILING)
                  .thenComparingLong(disk -> -view.disk(disk).freeBytes()));
      candidates.remove(best);
      chosen.add(best);
    }
    return chosen;
  }

  private static List<Long> ifAny(List<Long> disks, Predicate<Long> preferred) {
    List<Long> matching = disks.stream().filter(preferred).toList();
    return matching.isEmpty() ? disks : matching;
  }

  private static long sharing(List<Long> chosen, long disk, LongFunction<String> place) {
    return chosen.stream().filter(other -> place.apply(other).equals(place.apply(disk))).count();
  }

  private static List<Policy> policies(Topology topology) {
    return Stream.concat(
            Stream.of(topology.cluster().policy()),
            topology.bytesByPolicy().entrySet().stream()
                .filter(used -> used.getValue() > 0)
                .map(Map.Entry::getKey))
        .map(Policy::parse)
        .toList();
  }

  /** Whether a file on these disks can be appended to, and has no better place. */
  boolean canContinueOn(List<Long> disks) {
    return disks.stream().allMatch(disk -> isReadable(disk) && !isAvoided(disk))
        && !weakness().test(disks);
  }

  /** Tests whether copies on some disks survive less than the data, and than new copies would. */
  Predicate<List<Long>> weakness() {
    Topology topology = topologies.get();
    List<Long> best = choose();
    long allDomains = Math.max(1, domains(topology, topology.disks().keySet()));
    long tolerated =
        policies(topology).stream()
            .mapToLong(policy -> policy.m() / Math.ceilDiv(policy.width(), allDomains))
            .max()
            .orElse(0);
    long neededDomains = Math.min(domains(topology, best), tolerated + 1);
    long hardDisks = best.stream().filter(disk -> !topology.isSsd(disk)).count();
    return disks -> {
      List<Long> lasting =
          disks.stream()
              .filter(
                  disk -> topology.disks().containsKey(disk) && !view.disk(disk).health().gone())
              .filter(disk -> best.contains(disk) || !topology.lifecycle().draining(disk))
              .toList();
      return lasting.size() < best.size()
          || domains(topology, lasting) < neededDomains
          || lasting.stream().filter(disk -> !topology.isSsd(disk)).count() < hardDisks;
    };
  }

  private static long domains(Topology topology, Collection<Long> disks) {
    return disks.stream().map(topology::domain).distinct().count();
  }
}
