package dev.ashlar.master.placement;

import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.Policy;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * How concentrated the blocks of a placement group are.
 *
 * @param perDomain the most blocks in one failure domain
 * @param perHost the most blocks on one host
 */
public record Spread(int perDomain, int perHost) implements Comparable<Spread> {
  /** The spread that a group has once its replacements have finished. */
  public static Spread of(Topology topology, GroupRow group) {
    return of(topology, group.targets());
  }

  public static Spread of(Topology topology, long[] disks) {
    Map<String, Integer> domains = new HashMap<>();
    Map<String, Integer> hosts = new HashMap<>();
    int perDomain = 0;
    int perHost = 0;
    for (long disk : disks) {
      perDomain = Math.max(perDomain, domains.merge(topology.domain(disk), 1, Integer::sum));
      perHost = Math.max(perHost, hosts.merge(topology.host(disk), 1, Integer::sum));
    }
    return new Spread(perDomain, perHost);
  }

  /** The spread that a group would have with one slot on another disk. */
  static Spread after(Topology topology, GroupRow group, int index, long disk) {
    long[] disks = group.targets().clone();
    disks[index] = disk;
    return of(topology, disks);
  }

  /** The most even spread of {@code width} blocks over these disks, however full they are. */
  static Spread best(Topology topology, Collection<Long> disks, int width) {
    Map<String, Map<String, Integer>> hostsByDomain = new HashMap<>();
    for (long disk : disks) {
      hostsByDomain
          .computeIfAbsent(topology.domain(disk), _ -> new HashMap<>())
          .merge(topology.host(disk), 1, Integer::sum);
    }
    int perDomain = 1;
    while (perDomain < width && positions(hostsByDomain, perDomain, width) < width) {
      perDomain++;
    }
    // Placement balances domains before hosts: it fills every domain to perDomain - 1 blocks, if
    // its disks allow, before any domain gets another. Find the lowest host limit that fits all
    // blocks and does not restrict that filling. A host limit of width means no limit.
    int perHost = 1;
    while (perHost < perDomain
        && (positions(hostsByDomain, perDomain, perHost) < width
            || positions(hostsByDomain, perDomain - 1, perHost)
                < positions(hostsByDomain, perDomain - 1, width))) {
      perHost++;
    }
    return new Spread(perDomain, perHost);
  }

  /** Returns how many blocks fit, one per disk, within these limits per domain and per host. */
  private static int positions(
      Map<String, Map<String, Integer>> hostsByDomain, int perDomain, int perHost) {
    int positions = 0;
    for (Map<String, Integer> hosts : hostsByDomain.values()) {
      positions +=
          Math.min(
              perDomain, hosts.values().stream().mapToInt(disks -> Math.min(disks, perHost)).sum());
    }
    return positions;
  }

  /** Whether this spread survives the loss of a domain, and of a host, if the other one does. */
  boolean keepsToleranceOf(Spread other, Policy policy) {
    return (perDomain <= policy.m() || other.perDomain > policy.m())
        && (perHost <= policy.m() || other.perHost > policy.m());
  }

  public boolean worseThan(Spread other) {
    return compareTo(other) > 0;
  }

  @Override
  public int compareTo(Spread other) {
    return perDomain != other.perDomain
        ? Integer.compare(perDomain, other.perDomain)
        : Integer.compare(perHost, other.perHost);
  }
}
