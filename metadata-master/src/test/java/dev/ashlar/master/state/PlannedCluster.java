package dev.ashlar.master.state;

import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.master.healing.HealingPlanner.RebuildTask;
import dev.ashlar.master.lifecycle.LifecycleActions;
import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.LossRehearsal;
import dev.ashlar.master.placement.NominalCapacity;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.placement.Spread;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/** The real state machine and planner, with disks that fill up and workers that always succeed. */
final class PlannedCluster {
  static final long GIB = 1L << 30;
  static final long UNIT = 512L << 20;

  final StateFixture world;
  final Map<Long, Health> health = new HashMap<>();
  final List<RebuildTask> completed = new ArrayList<>();
  HealingPlanner planner =
      new HealingPlanner(HealingPlanner.Limits.DEFAULT, PlacementSettings.DEFAULT);
  long nowNs;
  private final Random random = new Random(1);
  private long nextDisk = 0x1000;
  private int files;

  PlannedCluster(String policy) {
    this(policy, FeatureLevel.LATEST);
  }

  PlannedCluster(String policy, int level) {
    world = new StateFixture(new MemoryStore(), policy, level);
    world.open(StateFixture.CLIENT);
  }

  /** Hosts h1, h2, ... with equal disks of 4 GiB. */
  static PlannedCluster of(String policy, int hosts, int disksEach) {
    return new PlannedCluster(policy).withHosts(hosts, disksEach);
  }

  /**
   * @param layout the hosts, as the sizes of their disks: "22 13" has disks of 2, 2, 1 and 3 units
   */
  static PlannedCluster of(String policy, String layout) {
    PlannedCluster c = new PlannedCluster(policy);
    String[] hosts = layout.split(" ", -1);
    for (int h = 0; h < hosts.length; h++) {
      for (char size : hosts[h].toCharArray()) {
        c.addDisks("h" + (h + 1), "", 1, (size - '0') * UNIT);
      }
    }
    c.settle();
    return c;
  }

  PlannedCluster withHosts(int hosts, int disksEach) {
    for (int h = 1; h <= hosts; h++) {
      addDisks("h" + h, "", disksEach, 4 * GIB);
    }
    settle();
    return this;
  }

  void addDisks(String host, String domain, int count, long bytes) {
    world.apply(new LogCommand.RegisterServer(host, host + ":1", domain, 0));
    for (int d = 0; d < count; d++) {
      long id = nextDisk++;
      world.apply(new LogCommand.RegisterDisk(id, host, "/d" + id, "", bytes, false));
    }
  }

  long addSsd(String host) {
    StateFixture.done(
        world.apply(new LogCommand.RegisterDisk(nextDisk, host, "/ssd", "", 4 * GIB, true)));
    return nextDisk++;
  }

  void setHost(String host, Health state) {
    topology().disksOf(host).forEach(d -> health.put(d, state));
  }

  /** The largest disk of h1 if the failure is "disk", and otherwise all its disks. */
  List<DiskRow> victims(String failure) {
    return topology().disks().values().stream()
        .filter(disk -> disk.server().equals("h1"))
        .sorted(Comparator.comparingLong(DiskRow::capacityBytes).reversed())
        .limit(failure.equals("disk") ? 1 : Integer.MAX_VALUE)
        .toList();
  }

  void fail(String failure, Health state) {
    victims(failure).forEach(disk -> health.put(disk.id(), state));
  }

  /** Takes h1 down, and rebuilds as much as possible. */
  HealingPlanner.Plan loseHost() {
    setHost("h1", Health.DOWN);
    return settle();
  }

  /** Fills the cluster under its default policy, and returns the writer. */
  PlannedClient fillTo(int percent) throws AshlarException {
    PlannedClient client = new PlannedClient(this, world.policy);
    client.fillTo(percent);
    settle();
    completed.clear();
    return client;
  }

  Placement placement() {
    return new Placement(topology(), view());
  }

  LossRehearsal rehearsal() {
    return new LossRehearsal(topology(), view());
  }

  LifecycleActions actions(boolean force) {
    return new LifecycleActions(SnapshotView.tables(world.store.read()), view(), force);
  }

  Topology topology() {
    return world.topology();
  }

  ClusterView view() {
    Topology topology = topology();
    Map<Long, Long> blocks = topology.blocksByDisk();
    return disk -> {
      long capacity = topology.disks().get(disk).capacityBytes();
      Health state =
          topology.lifecycle().excluded(disk) ? Health.LOST : health.getOrDefault(disk, Health.UP);
      long used = blocks.getOrDefault(disk, 0L) * world.policy.blockBytes();
      return new DiskView(
          state,
          "address",
          capacity,
          capacity - used,
          used,
          0,
          capacity - used,
          state == Health.AILING ? Ailment.SLOW : Ailment.NONE);
    };
  }

  long blocksOn(String host) {
    Map<Long, Long> blocks = topology().blocksByDisk();
    return topology().disksOf(host).stream().mapToLong(d -> blocks.getOrDefault(d, 0L)).sum();
  }

  /** Writes files of one whole chunk, leaving out the blocks of unwritable disks. */
  void write(int count) throws AshlarException {
    Topology topology = topology();
    ClusterView view = view();
    for (long group :
        new Placement(topology, view).choose(world.policy, count, new long[0], random)) {
      long skipped = 0;
      for (int i = 0; i < world.policy.width(); i++) {
        skipped |= view.disk(topology.groups().get(group).target(i)).writable() ? 0 : 1L << i;
      }
      MasterReply.Opened file = world.create(Attr.ROOT, "f" + files++);
      long size = world.policy.chunkBytes();
      StateFixture.attr(
          world.commit(
              file,
              size,
              true,
              world.sealed(world.allocate(file, 0, 1, true, group).getFirst(), size, skipped)));
    }
  }

  /** One round of the leader's duties, four seconds after the previous one. */
  HealingPlanner.Plan step() {
    nowNs += 4_000_000_000L;
    if (topology().level() >= OldLevel.CLIENT_SHARE) {
      world.apply(new LogCommand.SetPeakCapacity(NominalCapacity.peak(topology(), view())));
    }
    placement().missingGroups(world.policy, false).forEach(world::apply);
    HealingPlanner.Plan plan =
        world.read(txn ->
            planner.plan(
                SnapshotView.tables(txn),
                topology(),
                view(),
                List.of(),
                _ -> false,
                _ -> true,
                nowNs));
    plan.commands().forEach(command -> StateFixture.done(world.apply(command)));
    world.apply(
        new LogCommand.BlocksRebuilt(
            plan.tasks().stream()
                .map(t -> new LogCommand.DiskBlock(t.group(), t.block(), t.disk()))
                .toList()));
    completed.addAll(plan.tasks());
    return plan;
  }

  /** Runs until the planner has been idle for longer than its initial grace period. */
  HealingPlanner.Plan settle() {
    for (int round = 0; round < 1_000; round++) {
      HealingPlanner.Plan plan = step();
      if (plan.settled() && plan.commands().isEmpty() && plan.tasks().isEmpty()) {
        return plan;
      }
    }
    throw new AssertionError("The planner does not come to rest");
  }

  int mostBlocksOnOneHost() {
    Topology topology = topology();
    return topology.groups().values().stream()
        .mapToInt(g -> Spread.of(topology, g.members()).perHost())
        .max()
        .orElseThrow();
  }
}
