package dev.ashlar.bench;

import dev.ashlar.master.placement.BalanceStrategy;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.placement.GroupSelector;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.MovePlanner;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.master.state.table.PeakCapacity;
import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.ServerRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.MasterRequest;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/**
 * An in-memory model of a cluster, for benchmarking the master's placement code without servers. It
 * only counts the usage of disks, and planned moves complete at once.
 */
final class ModelCluster implements ClusterView {
  private static final int MOVES_PER_ROUND = 1_000;
  private static final int FILL_ROUNDS = 50;

  private final Policy policy;
  private final SortedMap<String, ServerRow> servers = new TreeMap<>();
  private final SortedMap<Long, DiskRow> disks = new TreeMap<>();
  private final SortedMap<Long, GroupRow> groups = new TreeMap<>();
  private final SortedMap<Long, GroupCounts> counts = new TreeMap<>();
  private final Map<Long, Long> used = new HashMap<>();

  /** The cost of rebalancing until the planner has nothing left to do. */
  record Rebalanced(long bytes, int rounds, long planningNs) {}

  ModelCluster(Policy policy) {
    this.policy = policy;
  }

  /** Adds servers, and the placement groups that a master would create for them. */
  void addServers(int count, int disksEach, long diskBytes) {
    for (int s = 0; s < count; s++) {
      String name = "server-" + servers.size();
      servers.put(name, new ServerRow(name, name, "", 0));
      for (int d = 0; d < disksEach; d++) {
        long id = disks.size() + 1L;
        disks.put(
            id, new DiskRow(id, name, "/" + d, "", diskBytes, MasterRequest.DiskState.UP, false));
      }
    }
    int width = policy.width();
    for (LogCommand.CreateGroup group :
        new Placement(topology(), this).missingGroups(policy, false, Integer.MAX_VALUE)) {
      long id = groups.size() + 1L;
      groups.put(
          id,
          new GroupRow(
              id,
              group.policy(),
              1,
              group.disks(),
              new long[width],
              0,
              0,
              new long[width],
              new long[width]));
    }
  }

  /** Allocates whole chunks, one by one, until this fraction of the raw capacity is used. */
  void fill(double fraction, BalanceStrategy strategy, RandomGenerator random)
      throws AshlarException {
    GroupSelector selector = new GroupSelector(strategy);
    int chunks = (int) (fraction * capacity() / policy.width() / policy.blockBytes() / FILL_ROUNDS);
    for (int round = 0; round < FILL_ROUNDS; round++) {
      long[] added = new long[groups.size() + 1];
      for (long group :
          new Placement(topology(), this, selector).choose(policy, chunks, new long[0], random)) {
        added[(int) group]++;
      }
      groups.values().forEach(group -> store(group, added[(int) group.id()]));
    }
  }

  private void store(GroupRow group, long chunks) {
    GroupCounts before = topology().countsOf(group);
    long total = before.chunks() + chunks;
    Arrays.fill(before.stored(), total);
    counts.put(
        group.id(),
        new GroupCounts(
            total,
            total * policy.chunkBytes(),
            before.stored(),
            before.missing(),
            before.replaced()));
    for (long disk : group.members()) {
      used.merge(disk, chunks * policy.blockBytes(), Long::sum);
    }
  }

  Rebalanced rebalance() {
    long bytes = 0;
    long planningNs = 0;
    for (int round = 1; ; round++) {
      long start = System.nanoTime();
      List<LogCommand.StartReplacement> moves =
          new MovePlanner(new Placement(topology(), this), Map.of(), MOVES_PER_ROUND)
              .plan(Set.of(), true)
              .commands();
      planningNs += System.nanoTime() - start;
      if (moves.isEmpty()) {
        return new Rebalanced(bytes, round, planningNs);
      }
      for (LogCommand.StartReplacement move : moves) {
        GroupRow group = Objects.requireNonNull(groups.get(move.group()));
        long size = topology().countsOf(group).chunks() * policy.blockBytes();
        used.merge(group.members()[move.index()], -size, Long::sum);
        used.merge(move.disk(), size, Long::sum);
        group.members()[move.index()] = move.disk();
        bytes += size;
      }
    }
  }

  /** The usage of the fullest disk as a multiple of the mean usage. */
  double fullestOverMean() {
    return disks.values().stream()
            .mapToDouble(d -> (double) used(d.id()) / d.capacityBytes())
            .max()
            .orElse(0)
        / meanUsage();
  }

  /** The fewest bytes that must move to make the usage of all disks equal. */
  double minimumMovement() {
    double mean = meanUsage();
    return disks.values().stream()
        .mapToDouble(d -> Math.max(0, used(d.id()) - mean * d.capacityBytes()))
        .sum();
  }

  private double meanUsage() {
    return (double) used.values().stream().mapToLong(bytes -> bytes).sum() / capacity();
  }

  private long capacity() {
    return disks.values().stream().mapToLong(DiskRow::capacityBytes).sum();
  }

  private long used(long disk) {
    return used.getOrDefault(disk, 0L);
  }

  private Topology topology() {
    return new Topology(
        new ClusterRow(1, "", 0, 0, 0, 0, groups.size() + 1L, 0, 0, 0, 0, 0),
        servers,
        disks,
        groups,
        counts,
        List.of(),
        Lifecycle.NONE,
        PeakCapacity.UNKNOWN,
        FeatureLevel.LATEST);
  }

  @Override
  public DiskView disk(long disk) {
    DiskRow row = Objects.requireNonNull(disks.get(disk));
    return new DiskView(
        Health.UP, row.server(), row.capacityBytes(), row.capacityBytes() - used(disk));
  }
}
