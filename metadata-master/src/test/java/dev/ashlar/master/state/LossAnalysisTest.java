package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.health.FailureTolerance;
import dev.ashlar.master.health.LossAnalysis;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.health.SingleCopies;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.HealthReport.Tolerance;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RiskPage;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Failure tolerance and loss analysis on three hosts with four disks each (100 to 111), rs-6-3. */
final class LossAnalysisTest {
  private static final long[] EVEN = {100, 101, 102, 104, 105, 106, 108, 109, 110};
  private static final long[] UNEVEN = {100, 101, 102, 103, 104, 105, 106, 107, 108};
  private static final Set<Long> FIRST_HOST = Set.of(100L, 101L, 102L, 103L);

  private final StateFixture world = new StateFixture(new MemoryStore(), "rs-6-3");
  private final TestView view = new TestView();
  private Map<String, String> machines = Map.of();

  @BeforeEach
  void createCluster() {
    world.servers(3, 4);
    world.open(StateFixture.CLIENT);
  }

  private void put(String name, long group, long length, long missingBlocks) {
    MasterReply.Opened file = world.create(1, name);
    ChunkPlace place = world.allocate(file, 0, 1, true, group).getFirst();
    StateFixture.attr(world.commit(file, length, true, world.sealed(place, length, missingBlocks)));
  }

  private FailureTolerance tolerance(int budget) {
    return world.read(txn ->
        new FailureTolerance(
            SnapshotView.tables(txn),
            Topology.load(SnapshotView.tables(txn)),
            view,
            machines,
            budget,
            new SingleCopies()
                .check(SnapshotView.tables(txn), Topology.load(SnapshotView.tables(txn)))));
  }

  private List<String> warnings() {
    return tolerance(100).reasons().stream().map(Problem::message).toList();
  }

  private LossAnalysis.Impact impact(Set<Long> disks) {
    return world.read(txn ->
        new LossAnalysis(SnapshotView.tables(txn), Topology.load(SnapshotView.tables(txn)), view)
            .impact(disks, disks));
  }

  private RiskPage page(Set<Long> disks, RiskPage.Cursor from, int chunks, int files) {
    return world.read(txn ->
        new LossAnalysis(SnapshotView.tables(txn), Topology.load(SnapshotView.tables(txn)), view)
            .unreadable(disks, from, chunks, files));
  }

  @Test
  void unevenGroupEndsHostToleranceOnceItHoldsData() {
    world.file(1, "even", 1, world.group(EVEN));
    long uneven = world.group(UNEVEN);
    assertEquals(new Tolerance(3, 1, 1, 0), tolerance(100).figures(0));
    assertEquals(List.of(), warnings());
    assertTrue(impact(FIRST_HOST).safe());

    world.file(1, "uneven", 2, uneven);
    assertEquals(new Tolerance(3, 0, 0, 0), tolerance(100).figures(0));
    assertEquals(List.of("The loss of server s0 or s1 would make data unreadable"), warnings());
    assertTrue(tolerance(100).reasons().getFirst().remedy().contains("acknowledge"));
    assertEquals("2 chunks would become unreadable, in /uneven", impact(FIRST_HOST).describe());
  }

  @Test
  void serversThatShareADomainOrAMachineFailTogether() {
    world.file(1, "f", 1, world.group(EVEN));
    world.apply(new LogCommand.RegisterServer("s0", "host0:1", "rack", 0));
    world.apply(new LogCommand.RegisterServer("s1", "host1:1", "rack", 0));
    assertEquals(new Tolerance(3, 1, 0, 0), tolerance(100).figures(0));
    assertEquals(List.of("The loss of domain rack would make data unreadable"), warnings());

    machines = Map.of("s0", "a", "s1", "b", "s2", "b");
    assertEquals(0, tolerance(100).figures(0).hosts());
    assertTrue(warnings().getFirst().contains("machine b"));
  }

  @Test
  void onlyALastingRiskIsOfferedForAcknowledgement() {
    long even = world.group(EVEN);
    world.file(1, "f", 1, even);
    for (Health health : List.of(Health.SUSPECT, Health.DOWN, Health.LOST)) {
      view.set(health, 108, 109, 110);
      Problem warning = tolerance(100).reasons().getFirst();
      assertEquals(health != Health.LOST, warning.remedy().contains("s2"), warning::remedy);
      assertFalse(warning.remedy().contains("acknowledge"), warning::remedy);
    }
    view.set(Health.UP, 108, 109, 110);
    put("written meanwhile", even, 1 << 20, 0b11 << 6);
    assertFalse(tolerance(100).reasons().getFirst().remedy().contains("acknowledge"));
  }

  @Test
  void exhaustedScanBudgetUnderstatesTheTolerance() {
    long group = world.group(EVEN);
    put("a", group, 1 << 20, 0b01);
    put("b", group, 1 << 20, 0b10);
    assertEquals(2, tolerance(2).figures(0).disks());
    assertEquals(1, tolerance(1).figures(0).disks());
  }

  @Test
  void blocksOnAReplacementCount() {
    long group = world.group(EVEN);
    view.set(Health.LOST, 100);
    StateFixture.done(
        world.apply(
            new LogCommand.StartReplacement(group, world.group(group).epoch(), 0, 103, false)));
    world.file(1, "f", 1, group);
    assertEquals(3, tolerance(100).figures(0).disks());
    assertTrue(impact(Set.of(104L, 105L, 106L)).safe());
    assertFalse(impact(Set.of(103L, 104L, 105L, 106L)).safe());
  }

  @Test
  void unavailableDataStillDependsOnItsSilentDisksButLostDataDoesNot() {
    world.file(1, "f", 1, world.group(UNEVEN));
    view.set(Health.DOWN, 100, 101, 102, 103);
    assertFalse(impact(FIRST_HOST).safe());
    assertEquals(
        List.of(new RiskPage.File("/f", true)),
        page(Set.of(), RiskPage.Cursor.START, 9, 9).files());
    view.set(Health.LOST, 100, 101, 102, 103);
    assertTrue(impact(FIRST_HOST).safe());
  }

  @Test
  void pagesOfAnySizeNameExactlyTheFilesWithTooFewBlocks() {
    Random random = new Random(1);
    long[] groups = {world.group(EVEN), world.group(UNEVEN)};
    Map<String, Predicate<Set<Long>>> breaks = new TreeMap<>();
    for (int n = 0; n < 30; n++) {
      long[] disks = n % 2 == 0 ? EVEN : UNEVEN;
      int cells = 1 + random.nextInt(6);
      int missing = random.nextInt(9);
      put("f" + n, groups[n % 2], cells * 65_536L, 1L << missing);
      breaks.put(
          "/f" + n,
          lost ->
              IntStream.range(0, 9)
                      .filter(
                          i -> (i < cells || i >= 6) && (i == missing || lost.contains(disks[i])))
                      .count()
                  > 3);
    }
    for (int trial = 0; trial < 200; trial++) {
      Set<Long> lost =
          random.longs(random.nextInt(9), 100, 112).boxed().collect(Collectors.toSet());
      List<String> named = new ArrayList<>();
      long chunks = 0;
      for (RiskPage.Cursor cursor = RiskPage.Cursor.START; cursor != null; ) {
        RiskPage page = page(lost, cursor, 1 + random.nextInt(8), 1 + random.nextInt(3));
        page.files().forEach(file -> named.add(file.path()));
        chunks += page.chunks();
        cursor = page.next();
      }
      List<String> expected =
          breaks.keySet().stream().filter(f -> breaks.get(f).test(lost)).toList();
      assertEquals(expected, named.stream().sorted().toList(), lost::toString);
      assertEquals(expected.size(), chunks);
      assertEquals(expected.size(), impact(lost).chunks());
    }
  }
}
