package dev.ashlar.master.placement;

import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.state.table.PeakCapacity;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The <i>nominal</i> capacity and free space of one device class (the hard disks or the SSDs), as
 * they would be without its present failures: all disks in service, and all data balanced and under
 * its policy. The figures follow from the present state, so every leader finds the same ones. All
 * of them are raw bytes, which include parity.
 *
 * <p>A disk that an operator drains is leaving on purpose, and does not count. A failed disk counts
 * until it is replaced, or removed and rebuilt. The {@link PeakCapacity} keeps it from being
 * counted in addition to its replacement.
 */
public final class NominalCapacity {
  private final Topology topology;
  private final ClusterView view;
  private final List<DiskRow> disks;
  private final long servingCapacity;
  private final long registeredCapacity;
  private final long peakCapacity;

  /** The same with the disks that are being drained, because a drain can be called off. */
  private final long peakToRecord;

  /**
   * @param bytes the space that clients could fill under the class's main policy
   * @param dataBytes the space that the stored data would take
   * @param missingBytes the size of the hardware that is out of service and has no successor
   * @param overflows whether the data cannot fit, because too many disks are being drained
   */
  record Figures(long bytes, long dataBytes, long missingBytes, boolean overflows) {
    long freeBytes() {
      return Math.max(0, bytes - dataBytes);
    }
  }

  NominalCapacity(Topology allClasses, boolean ssd, ClusterView view) {
    this(allClasses, ssd, view, Set.of());
  }

  /**
   * @param leaving disks that are assumed to have left for good
   */
  NominalCapacity(Topology allClasses, boolean ssd, ClusterView view, Set<Long> leaving) {
    topology = allClasses.ofClass(ssd);
    this.view = view;
    Set<Long> named = new HashSet<>();
    for (GroupRow group : topology.groups().values()) {
      if (topology.inUse(group)) {
        Arrays.stream(group.members()).forEach(named::add);
      }
    }
    Set<List<String>> servedPaths =
        topology.disks().values().stream()
            .filter(this::isServing)
            .map(NominalCapacity::location)
            .collect(Collectors.toSet());
    disks =
        topology.disks().values().stream()
            .filter(disk -> !leaving.contains(disk.id()))
            .filter(disk ->
                !topology.lifecycle().drainedByOperator(disk.id())
                    || (named.contains(disk.id()) && !view.disk(disk.id()).health().readable()))
            .filter(disk -> !topology.lifecycle().removed(disk.id()) || named.contains(disk.id()))
            .filter(disk -> isServing(disk) || !servedPaths.contains(location(disk)))
            .toList();
    servingCapacity =
        disks.stream().filter(this::isServing).mapToLong(DiskRow::capacityBytes).sum();
    registeredCapacity = disks.stream().mapToLong(DiskRow::capacityBytes).sum();
    long peak = topology.peak().bytes(ssd);
    if (topology.peak().equals(PeakCapacity.UNKNOWN)) {
      // Before the first record, a failed disk without data may have been replaced long ago.
      peak =
          disks.stream()
              .filter(
                  disk -> named.contains(disk.id()) || view.disk(disk.id()).health() != Health.LOST)
              .mapToLong(DiskRow::capacityBytes)
              .sum();
    }
    peakCapacity = Math.clamp(peak, servingCapacity, registeredCapacity);
    long draining =
        topology.disks().values().stream()
            .filter(disk -> topology.lifecycle().drainedByOperator(disk.id()))
            .filter(disk -> !topology.lifecycle().removed(disk.id()) && !disks.contains(disk))
            .mapToLong(DiskRow::capacityBytes)
            .sum();
    peakToRecord = Math.clamp(peak, servingCapacity, registeredCapacity + draining);
  }

  /** The default policy; on SSDs, the policy with the most data. */
  static Policy mainPolicy(Topology topology, boolean ssd) {
    String fallback = topology.cluster().policy();
    return Policies.of(
        !ssd && !fallback.isEmpty()
            ? fallback
            : topology.bytesByPolicy().entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElse("mirror-2"));
  }

  /** The peak capacity that the leader should record now. */
  public static PeakCapacity peak(Topology topology, ClusterView view) {
    return new PeakCapacity(
        new NominalCapacity(topology, false, view).peakToRecord,
        new NominalCapacity(topology, true, view).peakToRecord);
  }

  private static List<String> location(DiskRow disk) {
    return List.of(disk.server(), disk.path());
  }

  private boolean isServing(DiskRow disk) {
    return view.disk(disk.id()).health().inService() && !topology.lifecycle().draining(disk.id());
  }

  /** The disks that are in service and stay so. */
  List<Long> serving() {
    return disks.stream().filter(this::isServing).map(DiskRow::id).toList();
  }

  /** The disks that count, but are out of service. */
  List<DiskRow> missing() {
    return disks.stream().filter(disk -> !isServing(disk)).toList();
  }

  /**
   * @param capacity of the present disks
   */
  Figures figures(Policy main, Capacity capacity) {
    Map<Long, DiskView> empty = new HashMap<>();
    long servingSize = 0;
    long used = 0;
    for (long id : serving()) {
      DiskView disk = view.disk(id);
      long size = disk.usedBytes() + capacity.freeShare(disk);
      empty.put(id, new DiskView(Health.UP, "nominal", disk.capacityBytes(), size));
      servingSize += size;
      used += disk.usedBytes();
    }
    // Other programs and disks presumably share the absent file systems as they do the others.
    double ownPart = servingCapacity == 0 ? 1 : (double) servingSize / servingCapacity;
    for (DiskRow disk : missing()) {
      long size = (long) (ownPart * disk.capacityBytes());
      empty.put(disk.id(), new DiskView(Health.UP, "nominal", disk.capacityBytes(), size));
    }
    long total =
        empty.values().stream()
            .mapToLong(disk -> Math.max(0, disk.freeBytes() - Capacity.reserve(disk)))
            .sum();
    long peak = (long) ((double) total * peakCapacity / Math.max(1, registeredCapacity));
    long fillable =
        fillable(main, new Capacity(topology, id -> empty.getOrDefault(id, DiskView.UNKNOWN)));
    long missing = (long) (ownPart * (peakCapacity - servingCapacity));
    long data = dataBytes(main);
    long bytes = disks.size() < main.width() ? peak : Math.min(fillable, peak);
    boolean draining = topology.disks().keySet().stream().anyMatch(topology.lifecycle()::draining);
    return new Figures(
        bytes,
        Math.max(data, used), // the counters lack uncommitted chunks and the overhead of blocks
        missing,
        data > servingSize + missing || (draining && data > bytes));
  }

  /**
   * The space that the main policy can fill. With unequal disks it leaves a remainder on the large
   * ones, which counts as far as the stored data of other policies fits there.
   */
  private long fillable(Policy main, Capacity empty) {
    List<Long> ids = disks.stream().map(DiskRow::id).toList();
    long own = raw(main, empty.usableFree(main, ids));
    long others = 0;
    long remainder = 0;
    for (Map.Entry<String, Long> stored : topology.bytesByPolicy().entrySet()) {
      Policy code = Policies.of(stored.getKey());
      if (!code.equals(main)) {
        long more = Math.max(0, raw(code, empty.usableFree(code, ids)) - own);
        others += Math.min(more, raw(code, stored.getValue()));
        remainder = Math.max(remainder, more);
      }
    }
    return own + Math.min(others, remainder);
  }

  private long dataBytes(Policy main) {
    return dataByPolicy(main).entrySet().stream()
        .mapToLong(stored -> raw(stored.getKey(), stored.getValue()))
        .sum();
  }

  /**
   * The stored data of each policy, without parity. The counters do not record which policy a
   * stand-in replaces, so its kind decides:
   *
   * <ul>
   *   <li>A mirror counts under the widest mirror in use.
   *   <li>An XOR code counts under the narrowest mirror in use, unless a policy is an XOR code too.
   *   <li>Any other code counts under the main policy.
   * </ul>
   */
  Map<Policy, Long> dataByPolicy(Policy main) {
    List<Policy> policies =
        topology.groups().values().stream()
            .map(group -> Policies.of(group.policy()))
            .filter(code -> !NarrowPolicy.isNarrow(code))
            .distinct()
            .sorted(Comparator.comparingInt(Policy::m))
            .toList();
    List<Policy> mirrors = policies.stream().filter(code -> code.k() == 1 && code.m() > 0).toList();
    boolean hasXorPolicy = policies.stream().anyMatch(code -> code.kind() == Policy.Kind.XOR);
    Map<Policy.Kind, Policy> replaced =
        mirrors.isEmpty()
            ? Map.of()
            : Map.of(
                Policy.Kind.MIRROR,
                mirrors.getLast(),
                Policy.Kind.XOR,
                hasXorPolicy ? main : mirrors.getFirst());
    Map<Policy, Long> bytes = new HashMap<>();
    for (GroupRow group : topology.groups().values()) {
      Policy code = Policies.of(group.policy());
      Policy wanted = NarrowPolicy.isNarrow(code) ? replaced.getOrDefault(code.kind(), main) : code;
      bytes.merge(wanted, topology.countsOf(group).bytes(), Long::sum);
    }
    return bytes;
  }

  /** The size of some data with its parity. */
  static long raw(Policy code, long dataBytes) {
    return dataBytes / code.k() * code.width();
  }

  /** The data that fits into some raw space. */
  static long usable(Policy code, long rawBytes) {
    return rawBytes / code.width() * code.k();
  }
}
