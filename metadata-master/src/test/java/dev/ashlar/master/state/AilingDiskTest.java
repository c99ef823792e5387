package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.healing.HealingPlanner.RebuildTask;
import dev.ashlar.master.lifecycle.LifecycleActions;
import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.BalanceStrategy;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Detours;
import dev.ashlar.master.placement.GroupSelector;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.MovePlanner;
import dev.ashlar.master.placement.Narrowing;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.SpacePressure;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.master.state.table.Lifecycle.DiskMode;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Placement, rebuilds and drains around a slow disk. */
final class AilingDiskTest {
  private PlannedCluster cluster;
  private long slow;

  private void start(String policy, int hosts, int disksEach) throws Exception {
    cluster = PlannedCluster.of(policy, hosts, disksEach);
    cluster.write(30);
    slow = cluster.topology().disks().firstKey();
    cluster.health.put(slow, Health.AILING);
  }

  private long blocksOnSlowDisk() {
    return cluster.topology().blocksByDisk().getOrDefault(slow, 0L);
  }

  private Optional<LifecycleActions.Decision> evacuation() {
    return cluster.world.read(txn ->
        new LifecycleActions(SnapshotView.tables(txn), cluster.view(), false).evacuateDisk(slow));
  }

  @Test
  void itGetsNoNewDataAndKeepsWhatItHas() throws Exception {
    start("rs-4-2", 3, 3);
    long before = blocksOnSlowDisk();
    cluster.write(30);
    assertEquals(0, cluster.settle().totals().degraded());
    assertEquals(before, blocksOnSlowDisk());
    assertFalse(new SpacePressure(cluster.topology(), cluster.view()).explainsRefusal());
  }

  @Test
  void writesGoOnWithoutItAndTheirBlocksFollowIfNoOtherDiskCanTakeThem() throws Exception {
    start("rs-4-2", 3, 2);
    cluster.write(10);
    assertEquals(10, cluster.topology().missingBlocks());
    assertEquals(List.of(), cluster.settle().stalls());
    assertEquals(0, cluster.topology().missingBlocks());
    assertEquals(Optional.empty(), evacuation());
  }

  @Test
  void aPolicyThatNeedsItIsNarrowed() throws Exception {
    start("rs-2-1", 3, 1);
    Placement placement = new Placement(cluster.topology(), cluster.view());
    assertEquals(2, Narrowing.choose(placement, cluster.world.policy).orElseThrow().width());
  }

  @Test
  void itReplacesALostDiskIfNoOtherCan() throws Exception {
    start("rs-2-1", 4, 1);
    cluster.health.put(cluster.topology().disks().lastKey(), Health.LOST);
    assertEquals(0, cluster.settle().totals().degraded());
    assertEquals(30, blocksOnSlowDisk());
    for (RebuildTask task : cluster.completed) {
      assertTrue(
          Arrays.equals(task.sources(), task.healthySources(cluster.view())),
          "Both remaining blocks are needed");
    }
  }

  @Test
  void aDrainEmptiesItWithoutReadingIt() throws Exception {
    start("rs-4-2", 3, 3);
    cluster.completed.clear();
    StateFixture.done(cluster.world.apply(evacuation().orElseThrow().command()));
    cluster.settle();
    assertEquals(0, blocksOnSlowDisk());
    assertEquals(2, cluster.mostBlocksOnOneHost());
    assertFalse(cluster.completed.isEmpty());
    for (RebuildTask task : cluster.completed) {
      assertTrue(Arrays.stream(task.healthySources(cluster.view())).noneMatch(d -> d == slow));
    }
  }

  @Test
  void itIsNotDrainedAtTheCostOfTheToleranceOfAHostLoss() throws Exception {
    start("rs-4-2", 3, 2);
    cluster.addDisks("h3", "", 1, 4 * PlannedCluster.GIB);
    cluster.write(10);
    cluster.settle();
    assertEquals(Optional.empty(), evacuation());
    assertEquals(2, cluster.mostBlocksOnOneHost());
    assertEquals(0, cluster.topology().missingBlocks());
  }

  private void fillTo(double share) throws Exception {
    long wanted = (long) (share * cluster.topology().disks().size() * 4 * PlannedCluster.GIB);
    while (cluster.topology().disks().keySet().stream()
            .mapToLong(disk -> cluster.view().disk(disk).usedBytes())
            .sum()
        < wanted) {
      cluster.write(10);
    }
  }

  @Test
  void itIsNotDrainedIfThatWouldFillTheOthers() throws Exception {
    start("rs-4-2", 3, 3);
    cluster.health.clear();
    fillTo(0.6);
    cluster.health.put(slow, Health.AILING);
    assertEquals(Optional.empty(), evacuation());
    assertEquals(
        MovePlanner.DrainForecast.HARMLESS,
        MovePlanner.forecastDrain(cluster.topology(), cluster.view(), Set.of(slow), 1));
  }

  @Test
  void ailingDisksDoNotHideThatTheClusterIsFull() throws Exception {
    start("mirror-2", 3, 2);
    long other = cluster.topology().disks().lastKey();
    ClusterView full =
        disk ->
            new ClusterView.DiskView(
                disk == slow || disk == other ? Health.AILING : Health.FULL,
                "address",
                4 * PlannedCluster.GIB,
                0,
                4 * PlannedCluster.GIB,
                0,
                0,
                Ailment.NONE);
    assertTrue(new SpacePressure(cluster.topology(), full).isShort());
  }

  @Test
  void aDrainedDiskTakesARebuildThatNoOtherCan() throws Exception {
    start("rs-4-2", 3, 2);
    cluster.addDisks("h1", "", 1, 4 * PlannedCluster.GIB);
    StateFixture.done(cluster.world.apply(evacuation().orElseThrow().command()));
    cluster.settle();
    assertEquals(0, blocksOnSlowDisk());

    cluster.health.clear();
    cluster.health.put(cluster.topology().disks().lastKey(), Health.LOST);
    assertEquals(0, cluster.settle().totals().degraded());
    assertEquals(30, blocksOnSlowDisk());
  }

  @Test
  void aLateDrainDoesNotUndoTheOperatorsDecision() throws Exception {
    start("rs-4-2", 3, 3);
    LogCommand drain = evacuation().orElseThrow().command();
    cluster.world.apply(
        new LogCommand.SetModes(
            List.of(), List.of(new Lifecycle.DiskModeRow(slow, DiskMode.FAILED, 0))));
    cluster.world.apply(drain);
    assertEquals(DiskMode.FAILED, cluster.topology().lifecycle().disk(slow).mode());
  }

  private long[] detour(Policy policy, long... reported) throws AshlarException {
    var placement = new Placement(cluster.topology(), cluster.view());
    return new Detours(placement, reported, new GroupSelector(BalanceStrategy.TWO_CHOICES))
        .choose(policy, 20, true, new Random(1));
  }

  @Test
  void detourAvoidsTheDisksThatTheLeaderOrTheWriterFindsSlow() throws Exception {
    start("rs-4-2", 3, 3);
    long reported = cluster.topology().disks().lastKey();
    for (long id : detour(cluster.world.policy, reported)) {
      var group = cluster.topology().groups().get(id);
      assertFalse(group.has(slow) || group.has(reported));
    }
  }

  @Test
  void detourKeepsTheParityInANarrowerCodeIfNoGroupHasTheFreeDisk() throws Exception {
    start("rs-4-2", 3, 3);
    long neighbor = cluster.topology().disks().tailMap(slow + 1).firstKey();
    assertEquals(cluster.topology().host(slow), cluster.topology().host(neighbor));
    var offer = assertThrows(AshlarException.class, () -> detour(cluster.world.policy, neighbor));
    Policy code = NarrowPolicy.offeredBy(offer).orElseThrow();
    assertEquals(List.of(3, 2), List.of(code.k(), code.m()));
  }

  @Test
  void noDetourExistsWithoutAFreeDisk() throws Exception {
    start("rs-4-2", 3, 2);
    var refusal = assertThrows(AshlarException.class, () -> detour(cluster.world.policy));
    assertEquals(Optional.empty(), NarrowPolicy.offeredBy(refusal));
  }
}
