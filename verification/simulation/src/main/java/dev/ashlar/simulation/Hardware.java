package dev.ashlar.simulation;

import dev.ashlar.master.placement.Placement;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The storage hosts of a simulated cluster.
 *
 * @param hosts in machine order; a spare host, if any, is the last
 * @param used whether the run starts with a {@linkplain UsedStart used cluster}, whose hard disks
 *     are small enough to be filled
 */
record Hardware(List<Host> hosts, boolean used) {
  private static final int MAX_UNEVEN_HOSTS = 5;
  private static final List<Long> CAPACITIES =
      List.of(128L << 20, 256L << 20, 256L << 20, 1L << 30);

  /** The hard disks of a used cluster hold this much in all, besides their reserves. */
  private static final long USED_CLUSTER_BYTES = 216L << 20;

  Hardware(List<Host> hosts) {
    this(hosts, false);
  }

  /**
   * @param capacities of its disks, in bytes
   * @param ssds how many of its disks are SSDs; they come first
   * @param spare whether it stays off until {@link Fault.Kind#ADD_HOST}
   */
  record Host(String name, String domain, List<Long> capacities, int ssds, boolean spare) {}

  /**
   * Draws hardware with at least one disk more than the widest policy needs. Three of four draws
   * have one to five hosts with unequal numbers of disks; the fourth has a host for every block.
   */
  static Hardware draw(int width, Random random) {
    boolean uneven = random.nextInt(4) > 0;
    int count = uneven ? 1 + random.nextInt(MAX_UNEVEN_HOSTS) : width + 1;
    int[] disks = new int[count + 1];
    Arrays.fill(disks, 1);
    for (int extra = Math.max(0, width + 1 - count) + random.nextInt(3); extra > 0; extra--) {
      disks[random.nextInt(count)]++;
    }
    disks[count] += random.nextInt(3);
    boolean racks = uneven && random.nextInt(3) == 0;
    int total = count + random.nextInt(2);
    List<Host> hosts = new ArrayList<>();
    for (int i = 0; i < total; i++) {
      String name = "s" + (i + 1);
      String domain = racks ? "rack" + (1 + random.nextInt(3)) : name;
      List<Long> capacities = Stream.generate(() -> drawCapacity(random)).limit(disks[i]).toList();
      hosts.add(new Host(name, domain, capacities, 0, i == count));
    }
    return new Hardware(List.copyOf(hosts));
  }

  /**
   * Draws the hardware of a used cluster: three hosts with two, three or four disks each, or five
   * hosts with two. The disks differ by up to a factor of two.
   */
  static Hardware drawUsed(Random random) {
    int layout = random.nextInt(4);
    int count = layout == 3 ? 5 : 3;
    int disks = layout == 3 ? 2 : 2 + layout;
    long average = USED_CLUSTER_BYTES / count / disks;
    int total = count + random.nextInt(2);
    List<Host> hosts = new ArrayList<>();
    for (int i = 0; i < total; i++) {
      String name = "s" + (i + 1);
      List<Long> capacities =
          Stream.generate(() ->
                  Placement.MIN_FREE_BYTES + random.nextLong(average * 2 / 3, average * 4 / 3))
              .limit(disks)
              .toList();
      hosts.add(new Host(name, name, capacities, 0, i == count));
    }
    return new Hardware(List.copyOf(hosts), true);
  }

  /** Adds SSDs to the initial hosts, in turn from a random one on, or each to a random host. */
  Hardware withSsds(int count, Random random) {
    List<Host> next = new ArrayList<>(hosts);
    boolean even = random.nextBoolean();
    int first = random.nextInt(initialHosts());
    for (int i = 0; i < count; i++) {
      int at = even ? (first + i) % initialHosts() : random.nextInt(initialHosts());
      Host host = next.get(at);
      List<Long> capacities =
          Stream.concat(Stream.of(drawCapacity(random)), host.capacities().stream()).toList();
      next.set(at, new Host(host.name(), host.domain(), capacities, host.ssds() + 1, false));
    }
    return new Hardware(List.copyOf(next), used);
  }

  static long drawCapacity(Random random) {
    return CAPACITIES.get(random.nextInt(CAPACITIES.size()));
  }

  /** Returns the number of hosts that run from the start. */
  int initialHosts() {
    return hosts.size() - (hosts.getLast().spare() ? 1 : 0);
  }

  /** Returns the disks per host, such as "3s+1+2ss+(1)": s is an SSD, and the last host a spare. */
  @Override
  public String toString() {
    return hosts.stream()
        .map(host ->
            (host.spare() ? "(%s)" : "%s")
                .formatted(host.capacities().size() - host.ssds() + "s".repeat(host.ssds())))
        .collect(Collectors.joining("+", "", used ? " used" : ""));
  }
}
