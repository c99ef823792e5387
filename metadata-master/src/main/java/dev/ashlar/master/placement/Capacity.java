package dev.ashlar.master.placement;

import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/**
 * The figures of {@code df}. Free space for files is the amount that fits with full redundancy and
 * without giving up the tolerance of a host or domain loss. Disks on one file system count its free
 * space once, and data of other programs is neither used space nor capacity.
 */
final class Capacity {
  private final Topology topology;
  private final Map<Long, DiskView> inService = new LinkedHashMap<>();
  private final Map<Long, List<DiskView>> fileSystems;

  Capacity(Topology topology, ClusterView view) {
    this.topology = topology;
    for (long id : topology.disks().keySet()) {
      DiskView disk = view.disk(id);
      if (disk.health().inService()) {
        inService.put(id, disk);
      }
    }
    fileSystems = byFileSystem(inService.keySet());
  }

  /**
   * The space that Ashlar can use on a disk, if disks on an overcommitted file system share it
   * equally.
   */
  long share(DiskView disk) {
    long own = disk.usedBytes() + disk.freeBytes();
    List<DiskView> sharing = fileSystems.get(disk.fileSystem());
    if (disk.fileSystem() == 0
        || sharing == null
        || sum(sharing, DiskView::freeBytes) <= sharedFree(sharing)) {
      return own;
    }
    return Math.min(
        own, (sum(sharing, DiskView::usedBytes) + sharedFree(sharing)) / sharing.size());
  }

  /** A disk's part of the free space, if the disks on one file system divide it. */
  long freeShare(DiskView disk) {
    List<DiskView> sharing = fileSystems.get(disk.fileSystem());
    if (disk.fileSystem() == 0 || sharing == null) {
      return disk.health() == Health.FULL ? 0 : disk.freeBytes();
    }
    double part = (double) sharedFree(sharing) / Math.max(1, sum(sharing, DiskView::freeBytes));
    return disk.health() == Health.FULL ? 0 : (long) (disk.freeBytes() * Math.min(1, part));
  }

  /**
   * @param free the file data that fits
   */
  MasterReply.Space space(String policy, long free) {
    ClusterRow cluster = topology.cluster();

    long rawUsed = sum(inService.values(), DiskView::usedBytes);
    long rawFree =
        sum(
            byFileSystem(targets()).values(),
            disks -> Math.min(sharedFree(disks), sum(disks, DiskView::freeBytes)));
    long used = sum(topology.counts().values(), GroupCounts::bytes);

    return new MasterReply.Space(
        rawUsed + rawFree,
        rawFree,
        used + free,
        free,
        cluster.files() + cluster.directories(),
        policy);
  }

  private List<Long> targets() {
    return inService.keySet().stream().filter(d -> !topology.lifecycle().draining(d)).toList();
  }

  /** The file data that fits under one code. */
  long usableFree(Policy code) {
    return usableFree(code, targets());
  }

  /**
   * The usable free space. Writes can skip full hosts if the same losses stay survivable, so this
   * also tries leaving out the fullest hosts, one after another.
   */
  long usableFree(Policy policy, List<Long> targets) {
    if (targets.size() < policy.minimumBlocks() || topology.disks().size() < policy.width()) {
      return 0;
    }
    int width = Math.min(policy.width(), targets.size()); // writes continue while servers are away
    Spread bestSpread = Spread.best(topology, targets, width);
    List<Long> remaining = new ArrayList<>(targets);
    remaining.removeIf(d -> pool(List.of(d)).takes(1) == 0);
    List<List<Long>> fullestHosts =
        partition(remaining, topology::host).stream()
            .sorted(Comparator.comparingLong(host -> pool(host).takes(Long.MAX_VALUE)))
            .limit(width)
            .toList();
    long limit = pool(remaining).takes(Long.MAX_VALUE) / width;
    long max = 0;
    long takenPerHost = 0;
    for (List<Long> host : fullestHosts) {
      Spread spread = Spread.best(topology, remaining, width);
      if (!spread.keepsToleranceOf(bestSpread, policy) || max >= limit) {
        break;
      }
      // What fits while the fuller hosts take part is written first, and the rest afterwards.
      long after = takenPerHost == 0 ? 0 : bytesPerPosition(remaining, width, spread, takenPerHost);
      long alone = bytesPerPosition(remaining, width, spread, 0);
      takenPerHost =
          max + after > alone ? takenPerHost + spread.perHost() * after : spread.perHost() * alone;
      max = Math.min(limit, Math.max(max + after, alone));
      remaining.removeAll(Set.copyOf(host));
    }
    return max * policy.k();
  }

  /**
   * Finds, by bisection, the most bytes that each of {@code width} block positions can grow by.
   *
   * @param taken the free bytes of each host that other data gets first
   */
  private long bytesPerPosition(List<Long> targets, int width, Spread spread, long taken) {
    Pool all = pool(targets);
    List<List<Pool>> domains =
        partition(targets, topology::domain).stream()
            .map(domain -> partition(domain, topology::host).stream().map(this::pool).toList())
            .toList();
    long low = 0;
    long high = all.takes(Long.MAX_VALUE) / width;
    while (low < high) {
      long bytes = low + (high - low + 1) / 2;
      long placed =
          sum(
              domains,
              hosts ->
                  Math.min(
                      spread.perDomain() * bytes,
                      sum(
                          hosts,
                          host -> Math.min(spread.perHost() * bytes, host.takes(bytes, taken)))));
      if (Math.min(placed, all.takes(bytes)) >= width * bytes) {
        low = bytes;
      } else {
        high = bytes - 1;
      }
    }
    return low;
  }

  /** Some disks, grouped by file system. */
  private record Pool(Collection<List<DiskView>> fileSystems) {
    long takes(long limit, long taken) {
      return taken == 0 ? takes(limit) : Math.clamp(takes(Long.MAX_VALUE) - taken, 0, takes(limit));
    }

    /** The bytes that these disks can store if each stores at most {@code limit}. */
    long takes(long limit) {
      return sum(
          fileSystems,
          disks ->
              Math.clamp(
                  sharedFree(disks) - reserve(disks.getFirst()),
                  0,
                  sum(
                      disks,
                      d -> d.writable() ? Math.clamp(d.freeBytes() - reserve(d), 0, limit) : 0)));
    }
  }

  /** The free space that a disk has left when it takes no more of the clients' blocks. */
  static long reserve(DiskView disk) {
    return Placement.MIN_FREE_BYTES + SpaceReserve.bytes(disk.capacityBytes());
  }

  private Pool pool(List<Long> disks) {
    return new Pool(byFileSystem(disks).values());
  }

  private Map<Long, List<DiskView>> byFileSystem(Collection<Long> disks) {
    return disks.stream()
        .map(d -> inService.getOrDefault(d, DiskView.UNKNOWN))
        .collect(Collectors.groupingBy(DiskView::fileSystem));
  }

  private static long sharedFree(List<DiskView> disks) {
    return disks.getFirst().fileSystem() == 0
        ? Long.MAX_VALUE
        : disks.stream().mapToLong(DiskView::fileSystemFreeBytes).max().orElse(0);
  }

  private static Collection<List<Long>> partition(List<Long> disks, LongFunction<String> label) {
    return disks.stream().collect(Collectors.groupingBy(label::apply)).values();
  }

  private static <T> long sum(Collection<T> items, ToLongFunction<T> value) {
    long sum = 0;
    for (T item : items) {
      sum += value.applyAsLong(item);
    }
    return sum;
  }
}
