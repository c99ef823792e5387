package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.master.healing.Stall;
import dev.ashlar.master.placement.BalanceStrategy;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.placement.FreeSpace;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Where blocks end up after reboots, failures and growth. */
@Tag("extended")
final class ConvergenceTest {
  private static final long GIB = PlannedCluster.GIB;

  @ParameterizedTest
  @EnumSource(names = {"SUSPECT", "DOWN", "LOST"})
  void hostToleranceReturnsAfterAnAbsence(Health absence) throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-6-3", 3, 4);
    c.write(30);
    c.setHost("h3", absence);
    assertEquals(0, c.settle().totals().critical());
    c.write(10);
    c.setHost("h3", Health.UP);
    assertEquals(40, c.settle().totals().whole());
    assertEquals(3, c.mostBlocksOnOneHost());
  }

  @Test
  void aRebootedHostKeepsItsBlocks() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-6-3", 3, 4);
    c.write(30);
    c.setHost("h3", Health.SUSPECT);
    c.settle();
    c.completed.clear();
    c.setHost("h3", Health.UP);
    c.settle();
    assertEquals(List.of(), c.completed);
    assertEquals(90, c.blocksOn("h3"));
  }

  @Test
  void anyHistoryEndsInTheMostEvenSpread() throws AshlarException {
    for (int seed = 0; seed < 3 * Integer.getInteger("ashlar.seeds", 2); seed++) {
      PlannedCluster c = afterRandomHistory(new Random(seed));
      HealingPlanner.Totals totals = c.settle().totals();
      assertEquals(totals.chunks(), totals.whole(), "seed " + seed);
      Topology t = c.topology();
      long best =
          leastCost(t, List.copyOf(t.servers().keySet()), List.of(), c.world.policy.width());
      for (GroupRow group : t.groups().values()) {
        assertEquals(
            best, cost(t, Arrays.stream(group.members()).boxed().toList()), "seed " + seed);
        assertEquals(0, Arrays.stream(group.replacements()).sum(), "seed " + seed);
      }
      assertTrue(FreeSpace.space(t, c.view()).usableFreeBytes() > 0, "seed " + seed);
    }
  }

  private static PlannedCluster afterRandomHistory(Random random) throws AshlarException {
    PlannedCluster c =
        new PlannedCluster(
            List.of("rs-6-3", "rs-3-2", "rs-4-2", "mirror-3").get(random.nextInt(4)));
    int racks = 1 + random.nextInt(5);
    Runnable grow =
        () -> {
          int host = random.nextInt(5);
          c.addDisks(
              "h" + host, "rack" + host % racks, 1 + random.nextInt(3), GIB << random.nextInt(3));
        };
    while (c.topology().disks().size() < c.world.policy.width()) {
      grow.run();
    }
    c.settle();
    c.write(30);
    for (int event = 0; event < 10; event++) {
      switch (random.nextInt(6)) {
        case 0, 1 -> grow.run();
        case 2 -> c.health.clear();
        case 3 ->
            c.planner =
                new HealingPlanner(HealingPlanner.Limits.DEFAULT, PlacementSettings.DEFAULT);
        default ->
            c.setHost(
                "h" + random.nextInt(5),
                List.of(Health.values()).get(random.nextInt(Health.values().length)));
      }
      for (int steps = random.nextInt(5); steps > 0; steps--) {
        c.step();
      }
    }
    c.health.clear();
    return c;
  }

  /** Finds the lowest cost by trying every way to divide the blocks among the hosts. */
  private static long leastCost(Topology t, List<String> hosts, List<Long> chosen, int width) {
    if (hosts.isEmpty()) {
      return chosen.size() == width ? cost(t, chosen) : Long.MAX_VALUE;
    }
    List<String> rest = hosts.subList(1, hosts.size());
    long least = leastCost(t, rest, chosen, width);
    List<Long> more = new ArrayList<>(chosen);
    for (long disk : t.disksOf(hosts.getFirst())) {
      more.add(disk);
      least = Math.min(least, leastCost(t, rest, more, width));
    }
    return least;
  }

  private static long cost(Topology t, List<Long> disks) {
    return 1000 * squares(disks, t::domain) + squares(disks, t::host);
  }

  private static long squares(List<Long> disks, Function<Long, String> unit) {
    return disks.stream()
        .collect(Collectors.groupingBy(unit, Collectors.counting()))
        .values()
        .stream()
        .mapToLong(n -> n * n)
        .sum();
  }

  @Test
  void aReplacedDiskGetsItsShareInANearlyEmptyCluster() throws AshlarException {
    PlannedCluster c = new PlannedCluster("rs-6-3");
    for (int h = 0; h < 10; h++) {
      c.addDisks("h" + h, "", 1, 1000 * GIB);
    }
    c.settle();
    c.write(100);
    c.setHost("h4", Health.LOST);
    c.settle();
    c.addDisks("h4", "", 1, 1000 * GIB);
    c.settle();
    long before = c.blocksOn("h4");
    c.write(100);
    assertTrue(c.blocksOn("h4") - before >= 40);
  }

  @Test
  void growthEvensOutUsageAndNeverWeakensTheSpread() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-6-3", 3, 4);
    c.write(400);
    c.planner =
        new HealingPlanner(
            HealingPlanner.Limits.DEFAULT, new PlacementSettings(BalanceStrategy.RANDOM, true, 0));
    c.addDisks("h1", "", 1, 8 * GIB);
    for (int round = 0; round < 60; round++) {
      assertEquals(0, c.step().totals().pendingBlocks(), "rebalancing is not a rebuild");
      assertEquals(3, c.mostBlocksOnOneHost());
    }
    for (long disk : c.topology().disksOf("h1")) {
      DiskView view = c.view().disk(disk);
      double mean = 1200.0 * (8 << 20) / (24 * GIB);
      assertTrue(view.usedBytes() <= 1.1 * mean * view.capacityBytes(), view::toString);
    }
  }

  @Test
  void rebalancingIsThrottledAndCanBeTurnedOff() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("mirror-3", 3, 1);
    c.write(200);
    c.addDisks("new", "", 1, 4 * GIB);
    c.planner =
        new HealingPlanner(
            HealingPlanner.Limits.DEFAULT, new PlacementSettings(BalanceStrategy.RANDOM, false, 0));
    c.settle();
    assertEquals(List.of(), c.completed);
    c.planner =
        new HealingPlanner(
            HealingPlanner.Limits.DEFAULT,
            new PlacementSettings(BalanceStrategy.RANDOM, true, 1 << 20));
    for (int round = 0; round < 20; round++) {
      c.step();
    }
    assertEquals(10, c.completed.size(), "80 s at 1 MiB/s in blocks of 8 MiB");
  }

  @Test
  void aMoveWaitsForWritersThatUseTheOldDisk() {
    PlannedCluster c = PlannedCluster.of("xor-2-1", 1, 3);
    StateFixture w = c.world;
    MasterReply.Opened file = w.create(Attr.ROOT, "large");
    ChunkPlace place = w.allocate(file, 0, 1, true, 1).getFirst();
    c.addDisks("h2", "", 1, GIB);
    c.addDisks("h3", "", 1, GIB);
    c.settle();
    long size = w.policy.chunkBytes();
    StateFixture.attr(w.commit(file, size, true, w.sealed(place, size, 0)));
    assertEquals(1, c.step().totals().whole());
    c.settle();
    assertEquals(1, c.mostBlocksOnOneHost());
  }

  @Test
  void moveIsAbandonedWhenItsTargetDies() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-6-3", 3, 4);
    c.write(200);
    c.addDisks("h1", "", 1, 4 * GIB);
    assertFalse(c.step().commands().isEmpty());
    c.write(20);
    c.health.put(c.topology().disks().lastKey(), Health.LOST);
    assertEquals(220, c.settle().totals().whole());
    assertEquals(3, c.mostBlocksOnOneHost());
  }

  @Test
  void aStalledRebuildNamesItsObstacle() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-3-2", 5, 1);
    c.write(5);
    c.setHost("h1", Health.LOST);
    assertStalled(Stall.Reason.NO_REPLACEMENT_DISK, 5, c);
    c.addDisks("tiny", "", 1, 1 << 20);
    assertStalled(Stall.Reason.NO_SPACE, 5, c);
    c.setHost("h2", Health.DOWN);
    c.setHost("h3", Health.DOWN);
    assertStalled(Stall.Reason.TOO_FEW_SOURCES, 15, c);
    c.setHost("h2", Health.UP);
    c.setHost("h3", Health.UP);
    assertStalled(Stall.Reason.NO_SPACE, 5, c);
    c.addDisks("large", "", 1, GIB);
    assertEquals(List.of(), c.settle().stalls());
    assertEquals(5, c.settle().totals().whole());
  }

  @ParameterizedTest
  @EnumSource(names = {"UP", "LOST"})
  void rebuildGoesOnOnceItsTargetIsBackOrHasFailed(Health remedy) throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-3-2", 5, 1);
    c.setHost("h1", Health.SUSPECT);
    c.write(5);
    assertStalled(Stall.Reason.TARGET_UNAVAILABLE, 5, c);
    c.addDisks("h6", "", 1, GIB);
    c.setHost("h1", remedy);
    assertEquals(List.of(), c.settle().stalls());
    assertEquals(5, c.settle().totals().whole());
  }

  @Test
  void blockedSpreadGoesOnOnceTheFullHostsGetDisks() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("xor-2-1", 1, 3);
    c.write(20);
    List.of("h2", "h3").forEach(host -> c.addDisks(host, "", 1, 1 << 20));
    assertTrue(c.settle().movement().unevenWithoutSpace() > 0);
    List.of("h2", "h3").forEach(host -> c.addDisks(host, "", 1, 4 * GIB));
    assertEquals(0, c.settle().movement().unevenWithoutSpace());
    assertEquals(1, c.mostBlocksOnOneHost());
  }

  private static void assertStalled(Stall.Reason reason, long blocks, PlannedCluster c) {
    assertEquals(
        Map.of(reason, blocks),
        c.settle().stalls().stream().collect(Collectors.toMap(Stall::reason, Stall::blocks)));
  }
}
