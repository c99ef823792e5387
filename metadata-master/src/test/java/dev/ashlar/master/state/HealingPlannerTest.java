package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.master.healing.HealingPlanner.Limits;
import dev.ashlar.master.healing.HealingPlanner.Plan;
import dev.ashlar.master.healing.HealingPlanner.RebuildTask;
import dev.ashlar.master.healing.HealingPlanner.Totals;
import dev.ashlar.master.leader.content.ReclaimPlanner;
import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.query.ExtentQueries;
import dev.ashlar.master.state.log.AlertCommand;
import dev.ashlar.master.state.log.BackupLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.BlocksRebuilt;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** How the planner heals lost blocks, with a worker that always succeeds. */
final class HealingPlannerTest {
  private static final long ROOT = Attr.ROOT;

  private final TestView view = new TestView();
  private final List<RebuildTask> tasks = new ArrayList<>();
  private HealingPlanner planner = new HealingPlanner(Limits.DEFAULT, PlacementSettings.DEFAULT);
  private long nowNs;
  private boolean settled = true;

  private static StateFixture cluster(String policy, int servers) {
    StateFixture w = new StateFixture(new MemoryStore(), policy);
    w.servers(servers, 1);
    w.open(StateFixture.CLIENT);
    return w;
  }

  private Plan plan(StateFixture w, int maxTasks) {
    int[] left = {maxTasks};
    return plan(w, d -> left[0]-- > 0);
  }

  private Plan plan(StateFixture w, LongPredicate room) {
    try (ReadTxn txn = w.store.read()) {
      if (settled) {
        planner.plan(
            SnapshotView.tables(txn),
            w.topology(),
            d -> TestView.UP,
            List.of(),
            t -> false,
            d -> false,
            nowNs - 20_000_000_000L);
        settled = false;
      }
      nowNs += 4_000_000_000L;
      return planner.plan(
          SnapshotView.tables(txn), w.topology(), view, List.of(), t -> false, room, nowNs);
    }
  }

  /** Plans, applies and rebuilds until nothing is left to do. Returns the last plan. */
  private Plan heal(StateFixture w) {
    for (int round = 0; round < 50; round++) {
      Plan p = plan(w, 1000);
      p.commands().forEach(w::apply);
      p.tasks().forEach(t -> work(w, t));
      tasks.addAll(p.tasks());
      w.read(txn -> {
        Invariants.check(txn);
        return 0;
      });
      if (p.commands().isEmpty() && p.tasks().isEmpty()) {
        return p;
      }
    }
    throw new AssertionError("healing does not end");
  }

  private static void work(StateFixture w, RebuildTask t) {
    assertTrue(Arrays.stream(t.sources()).filter(s -> s != 0).count() >= 1);
    w.apply(new BlocksRebuilt(List.of(new DiskBlock(t.group(), t.block(), t.disk()))));
  }

  @Test
  void aHealthyClusterCostsNothing() {
    StateFixture w = cluster("rs-3-2", 6);
    w.file(ROOT, "f", 3, w.group(w.firstDisks()));
    Plan p = plan(w, 10);
    assertTrue(p.commands().isEmpty() && p.tasks().isEmpty());
    assertEquals(3, p.totals().whole());
  }

  @Test
  void aLostDiskIsReplacedAndRebuilt() {
    StateFixture w = cluster("rs-3-2", 6);
    long f = w.file(ROOT, "f", 20, w.group(w.firstDisks()));
    view.set(Health.LOST, 101);
    Plan first = plan(w, 1000);
    assertEquals(List.of(new LogCommand.StartReplacement(1, 1, 1, 105, true)), first.commands());
    assertEquals(20, first.totals().degraded());
    assertEquals(20, first.totals().pendingBlocks());
    assertEquals(20L << 23, first.totals().pendingBytes());
    Plan last = heal(w);
    assertEquals(20, tasks.size());
    assertEquals(0, tasks.get(0).sources()[1]);
    assertEquals(new Integer[] {4}[0], tasks.get(0).left());
    assertEquals(105, w.group(1).members()[1]);
    assertEquals(0, w.group(1).replacements()[1]);
    assertEquals(20, last.totals().whole());
    assertEquals(0, last.totals().pendingBlocks());
    assertEquals(0, w.chunk(f, 7).missing());
  }

  @Test
  void silentServersAreWaitedForWhileThereIsTolerance() {
    StateFixture w = cluster("rs-3-2", 7);
    w.file(ROOT, "f", 5, w.group(w.firstDisks()));
    view.set(Health.SUSPECT, 100);
    Plan p = heal(w);
    assertTrue(tasks.isEmpty());
    assertEquals(5, p.totals().degraded());
    assertEquals(0, p.totals().critical());
    view.set(Health.SUSPECT, 101);
    p = plan(w, 100);
    assertEquals(5, p.totals().critical());
    assertEquals(
        2, p.commands().size(), "the next loss would be the last: both are replaced at once");
    p.commands().forEach(w::apply);
    heal(w);
    assertEquals(10, tasks.size());
    assertEquals(3, tasks.get(0).left());
    assertEquals(0, w.group(1).replacements()[0]);
  }

  @Test
  void missingBlocksOfAFullDiskMoveToOneWithSpace() {
    StateFixture w = cluster("rs-3-2", 6);
    long f = w.file(ROOT, "f", 4, w.group(w.firstDisks()));
    BlockKey lacking = new BlockKey(w.chunk(f, 2).chunk(), w.chunk(f, 2).version(), 1);
    w.apply(new LogCommand.BlocksMissing(List.of(new DiskBlock(1, lacking, 101))));
    view.set(Health.FULL, 101, 105);
    Plan p = heal(w);
    assertTrue(tasks.isEmpty(), "No disk has room");
    assertEquals(1, p.totals().pendingBlocks());
    view.set(Health.UP, 105);
    p = heal(w);
    assertEquals(105, w.group(1).members()[1]);
    assertEquals(4, p.totals().whole());
    assertEquals(4, tasks.size());
    assertEquals(0, w.chunk(f, 2).missing());
  }

  /** Right after an election, no server has sent a heartbeat yet. */
  @Test
  void newLeaderDoesNotTreatSilenceAsALoss() {
    StateFixture w = cluster("rs-3-2", 7);
    w.file(ROOT, "f", 5, w.group(w.firstDisks()));
    settled = false;
    view.set(Health.SUSPECT, 100, 101);
    assertTrue(plan(w, 100).commands().isEmpty());
    assertTrue(plan(w, 100).commands().isEmpty());
    assertTrue(plan(w, 100).commands().isEmpty());
    assertEquals(2, plan(w, 100).commands().size());
  }

  @Test
  void withoutAFreeDomainBlocksCrowdAndMoveLater() {
    StateFixture w = new StateFixture(new MemoryStore(), "rs-3-2");
    w.servers(5, 2);
    w.open(StateFixture.CLIENT);
    w.file(ROOT, "f", 4, w.group(100, 102, 104, 106, 108));
    view.set(Health.LOST, 100, 101);
    heal(w);
    assertEquals(4, tasks.size());
    assertEquals(1, w.topology().crowded(w.group(1)));
    assertNotEquals(100, w.group(1).members()[0]);
    w.apply(new LogCommand.RegisterServer("s9", "h:1", "", 0));
    w.apply(new LogCommand.RegisterDisk(300, "s9", "/", "", 1L << 40, false));
    tasks.clear();
    heal(w);
    assertEquals(4, tasks.size());
    assertEquals(0, w.topology().crowded(w.group(1)));
    assertTrue(Arrays.stream(w.group(1).members()).anyMatch(d -> d == 300));
  }

  /** The replacements in a group with a lost chunk never finish. */
  @Test
  void lostChunksDoNotBlockSpreadingOtherGroups() {
    StateFixture w = new StateFixture(new MemoryStore(), "mirror-2");
    w.servers(3, 2);
    w.open(StateFixture.CLIENT);
    for (int i = 1; i <= 4; i++) {
      w.file(ROOT, "lost-" + i, 1, w.group(100, 102));
    }
    long crowded = w.group(104, 105);
    w.file(ROOT, "f", 1, crowded);
    assertEquals(1, w.topology().crowded(w.group(crowded)));
    view.set(Health.LOST, 100, 102);
    heal(w);
    assertEquals(0, w.topology().crowded(w.group(crowded)));
  }

  /** A move only improves the spread, so it must not target a disk that it would fill. */
  @Test
  void crowdedBlocksMoveOnlyToADiskWithRoomForAll() {
    StateFixture w = new StateFixture(new MemoryStore(), "rs-3-2");
    w.servers(5, 2);
    w.open(StateFixture.CLIENT);
    w.file(ROOT, "f", 20, w.group(100, 102, 104, 106, 108));
    view.set(Health.LOST, 100, 101);
    heal(w);
    assertEquals(1, w.topology().crowded(w.group(1)));
    w.apply(new LogCommand.RegisterServer("s9", "h:1", "", 0));
    w.apply(new LogCommand.RegisterDisk(300, "s9", "/", "", 1L << 40, false));
    view.free(170 << 20, 300); // the 160 MiB would fit, but leave the disk unwritable
    assertEquals(List.of(), heal(w).commands());
    assertFalse(w.group(1).has(300));
    view.free(1L << 39, 300);
    heal(w);
    assertTrue(w.group(1).has(300));
  }

  /** Looking for a candidate disk must not reserve space on it. */
  @Test
  void unspreadableGroupsDoNotBlockSpreadingOthers() {
    StateFixture w = new StateFixture(new MemoryStore(), "rs-3-2");
    w.servers(4, 4);
    w.open(StateFixture.CLIENT);
    for (int i = 0; i < 40; i++) {
      w.group(100, 101, 104, 108, 112 + i % 2); // five blocks in four domains
    }
    long last = w.group(100, 101, 102, 104, 108);
    w.file(ROOT, "f", 1, last);
    assertEquals(2, w.topology().crowded(w.group(last)));
    view.free(256 << 20, LongStream.range(100, 116).toArray());
    heal(w);
    assertEquals(1, w.topology().crowded(w.group(last)));
  }

  /** Two blocks have a bad slice each, at different offsets, so every byte is recoverable. */
  @Test
  void partlyDamagedBlocksAreReadAndRebuiltTogether() {
    StateFixture w = cluster("xor-2-1", 3);
    long f = w.file(ROOT, "f", 1, w.group(w.firstDisks()));
    for (int i = 0; i < 2; i++) {
      BlockKey bad = new BlockKey(w.chunk(f, 0).chunk(), 1, i);
      w.apply(new LogCommand.BlocksMissing(List.of(new DiskBlock(1, bad, 100 + i))));
    }
    assertEquals(
        3, w.places(f, view).getFirst().blocks().stream().filter(BlockPlace::reachable).count());
    ScanContent all = ScanContent.all(10);
    assertEquals(
        1,
        w
            .query(t -> new ExtentQueries(t, view, StateFixture.TOKENS), q -> q.scan(all))
            .files()
            .getFirst()
            .chunks()
            .getFirst()
            .place()
            .blocks()
            .stream()
            .filter(BlockPlace::exists)
            .count(),
        "a check must see that they are damaged");
    assertEquals(1, plan(w, 0).totals().lost());
    assertEquals(1, heal(w).totals().whole());
    assertArrayEquals(new long[] {100, 101, 102}, tasks.getFirst().sources());
  }

  /** The copy on the replacement disk is damaged too, but still serves as a source. */
  @Test
  void damagedCopyOnAReplacementServesAsASource() {
    StateFixture w = cluster("mirror-2", 3);
    w.file(ROOT, "f", 2, w.group(100, 101));
    view.set(Health.LOST, 100);
    plan(w, 0).commands().forEach(w::apply);
    RebuildTask first = plan(w, 1).tasks().getFirst();
    work(w, first);
    BlockKey other = new BlockKey(first.block().chunk(), 1, 1);
    w.apply(new LogCommand.BlocksMissing(List.of(new DiskBlock(1, first.block(), 102))));
    w.apply(new LogCommand.BlocksMissing(List.of(new DiskBlock(1, other, 101))));
    RebuildTask again =
        plan(w, 1000).tasks().stream()
            .filter(t -> t.block().equals(first.block()))
            .findFirst()
            .orElseThrow();
    assertArrayEquals(new long[] {102, 101}, again.sources());
    assertEquals(2, heal(w).totals().whole());
  }

  @Test
  void aReturningMemberCancelsItsReplacement() {
    StateFixture w = cluster("rs-3-2", 6);
    w.file(ROOT, "f", 4, w.group(w.firstDisks()));
    view.set(Health.DOWN, 102);
    plan(w, 0).commands().forEach(w::apply);
    Plan p = plan(w, 2);
    assertEquals(2, p.tasks().size());
    p.tasks().forEach(t -> work(w, t));
    view.set(Health.UP, 102);
    p = plan(w, 0);
    assertEquals(List.of(new LogCommand.CancelReplacement(1, 2, 2)), p.commands());
    p.commands().forEach(w::apply);
    assertEquals(102, w.group(1).members()[2]);
    assertEquals(0, w.group(1).replacements()[2]);
    tasks.clear();
    assertEquals(4, heal(w).totals().whole());
    assertTrue(tasks.isEmpty());
  }

  /** Blocks written during the member's absence are copied back before the replacement ends. */
  @Test
  void returningMemberGetsItsMissingBlocksFirst() {
    StateFixture w = cluster("rs-3-2", 6);
    w.file(ROOT, "f", 4, w.group(w.firstDisks()));
    view.set(Health.DOWN, 102);
    plan(w, 0).commands().forEach(w::apply);
    long g = w.file(ROOT, "g", 2, 1);
    assertEquals(0b00100, w.chunk(g, 0).missing());
    assertEquals(0b00100, w.chunk(g, 0).onReplacement());
    view.set(Health.UP, 102);
    Plan p = plan(w, 0);
    assertInstanceOf(LogCommand.CancelReplacement.class, p.commands().get(0));
    p.commands().forEach(w::apply);
    assertEquals(105, w.group(1).replacements()[2], "still needed");
    assertEquals(102, w.group(1).target(2), "but new blocks go to the member");
    p = plan(w, 100);
    assertEquals(2, p.tasks().size());
    assertEquals(102, p.tasks().get(0).disk());
    assertEquals(105, p.tasks().get(0).sources()[2]);
    view.set(Health.DOWN, 102);
    assertEquals(
        List.of(new LogCommand.StartReplacement(1, 3, 2, 105, false)),
        plan(w, 0).commands(),
        "gone again: resumed");
    view.set(Health.UP, 102);
    heal(w);
    assertEquals(0, w.group(1).replacements()[2]);
    assertEquals(102, w.group(1).members()[2]);
    assertEquals(0, w.chunk(g, 0).missing());
  }

  /** Its blocks are unverified, so the replacement continues. The member serves as a source. */
  @Test
  void aMemberThatFailedCancelsNothingWhenItReturns() {
    StateFixture w = cluster("rs-3-2", 6);
    w.file(ROOT, "f", 4, w.group(w.firstDisks()));
    view.set(Health.LOST, 102);
    plan(w, 0).commands().forEach(w::apply);
    Plan p = plan(w, 2);
    assertEquals(2, p.tasks().size());
    p.tasks().forEach(t -> work(w, t));
    view.set(Health.UP, 102);
    assertTrue(plan(w, 0).commands().isEmpty());
    assertEquals(4, heal(w).totals().whole());
    assertEquals(105, w.group(1).members()[2]);
    assertEquals(0, w.group(1).replacements()[2]);
    assertEquals(102, tasks.get(0).sources()[2]);
  }

  /** The same holds if the member was silent at first, and reported as failed later. */
  @Test
  void aMemberThatFailsAfterItWasSilentCancelsNothingEither() {
    StateFixture w = cluster("rs-3-2", 6);
    w.file(ROOT, "f", 4, w.group(w.firstDisks()));
    view.set(Health.DOWN, 102);
    plan(w, 0).commands().forEach(w::apply);
    plan(w, 2).tasks().forEach(t -> work(w, t));
    view.set(Health.LOST, 102);
    plan(w, 0).commands().forEach(w::apply);
    view.set(Health.UP, 102);
    assertTrue(plan(w, 0).commands().isEmpty());
    assertEquals(4, heal(w).totals().whole());
    assertEquals(105, w.group(1).members()[2]);
  }

  /**
   * The planner must not wait for a vanished replacement just because it has a block of a lost
   * chunk. A destroyed server is never reported as anything but silent.
   */
  @ParameterizedTest
  @EnumSource(names = {"LOST", "DOWN"})
  void lostChunkDoesNotBlockOtherRepairs(Health gone) {
    StateFixture w = cluster("rs-3-2", 9);
    long large = w.file(ROOT, "large", 1, w.group(w.firstDisks()));
    MasterReply.Opened o = w.create(ROOT, "small");
    long small = o.attr().inode();
    StateFixture.attr(
        w.commit(o, 100, true, w.sealed(w.allocate(o, 0, 1, true, 1).get(0), 100, 0)));
    view.set(Health.LOST, 100);
    plan(w, 0).commands().forEach(w::apply);
    long onto = w.group(1).replacements()[0];
    plan(w, 100).tasks().stream()
        .filter(t -> t.block().chunk() == w.chunk(large, 0).chunk())
        .forEach(t -> work(w, t));
    view.set(gone, onto, 101, 102);
    Totals totals = heal(w).totals();
    assertEquals(1, totals.lost() + totals.away());
    assertEquals(0b00001, w.chunk(small, 0).onReplacement() & 0b00001);
    assertNotEquals(onto, w.group(1).replacements()[0]);
  }

  @Test
  void aDiskThatWasGivenUpHelpsALostChunkWhenItReturns() {
    StateFixture w = cluster("rs-3-2", 10);
    long f = w.file(ROOT, "f", 1, w.group(w.firstDisks()));
    view.set(Health.LOST, 100);
    heal(w);
    long next = w.group(1).members()[0];
    view.set(Health.LOST, next, 101, 102);
    assertEquals(1, heal(w).totals().lost());
    tasks.clear();
    view.set(Health.UP, 100).astray(new BlockKey(w.chunk(f, 0).chunk(), 1, 0), 100);
    assertEquals(1, heal(w).totals().whole());
    assertEquals(100, tasks.getFirst().sources()[0]);
  }

  /** Otherwise, two nearly full disks would be filled and emptied in turn forever. */
  @Test
  void aFullReplacementIsLeftOnlyForADiskWithRoomForAll() {
    StateFixture w = cluster("rs-3-2", 7);
    w.file(ROOT, "f", 20, w.group(w.firstDisks()));
    view.set(Health.LOST, 101);
    plan(w, 0).commands().forEach(w::apply);
    long onto = w.group(1).replacements()[1];
    long other = onto == 105 ? 106 : 105;
    plan(w, 10).tasks().forEach(t -> work(w, t));
    view.free(1 << 20, onto).free(20 << 20, other);
    assertEquals(List.of(), heal(w).commands());
    assertEquals(onto, w.group(1).replacements()[1]);
    view.free(1L << 39, other);
    assertEquals(20, heal(w).totals().whole());
    assertEquals(other, w.group(1).members()[1]);
  }

  /** The member has no space for the blocks that it missed, so the replacement takes over. */
  @Test
  void aMemberThatReturnsWithoutRoomIsMovedToItsReplacement() {
    StateFixture w = cluster("rs-3-2", 6);
    w.file(ROOT, "f", 4, w.group(w.firstDisks()));
    view.set(Health.DOWN, 102);
    plan(w, 0).commands().forEach(w::apply);
    long g = w.file(ROOT, "g", 2, 1);
    view.set(Health.FULL, 102);
    heal(w);
    assertEquals(105, w.group(1).members()[2]);
    assertEquals(0, w.group(1).replacements()[2]);
    assertEquals(0, w.chunk(g, 0).missing());
  }

  /** As above, but the replacement is lost meanwhile, with the only copy of its blocks. */
  @Test
  void aMemberThatReturnsWithoutRoomFindsAnotherReplacement() {
    StateFixture w = cluster("rs-3-2", 7);
    w.file(ROOT, "f", 4, w.group(w.firstDisks()));
    view.set(Health.DOWN, 102);
    plan(w, 0).commands().forEach(w::apply);
    long onto = w.group(1).replacements()[2];
    long g = w.file(ROOT, "g", 2, 1);
    view.set(Health.FULL, 102);
    plan(w, 0).commands().forEach(w::apply);
    view.set(Health.LOST, onto);
    heal(w);
    assertNotEquals(102, w.group(1).members()[2]);
    assertNotEquals(onto, w.group(1).members()[2]);
    assertEquals(0, w.chunk(g, 0).missing());
  }

  @Test
  void stalledGroupsDoNotStarveOthers() {
    StateFixture w = cluster("rs-3-2", 5);
    planner = new HealingPlanner(new Limits(10, 64, 1_000), PlacementSettings.DEFAULT);
    for (int g = 1; g <= 3; g++) {
      w.file(ROOT, "f" + g, 25, w.group(w.firstDisks()));
    }
    view.set(Health.LOST, 101);
    Plan p = plan(w, 0);
    for (int call = 0; call < 12; call++) {
      p = plan(w, 0);
    }
    assertEquals(75, p.totals().degraded(), "3 walks of 3 calls each are over");
  }

  @Test
  void aLostReplacementIsReplacedUnlessItIsNeeded() {
    StateFixture w = cluster("rs-3-2", 7);
    w.file(ROOT, "f", 3, w.group(w.firstDisks()));
    view.set(Health.DOWN, 102);
    plan(w, 0).commands().forEach(w::apply);
    long onto = w.group(1).replacements()[2];
    Plan p = plan(w, 100);
    work(w, p.tasks().get(0));
    view.set(Health.DOWN, onto);
    heal(w);
    assertNotEquals(onto, w.group(1).members()[2]);
    assertNotEquals(102, w.group(1).members()[2]);
  }

  /** Its server is probably restarting, which is faster than rebuilding on another disk. */
  @Test
  void aReplacementThatFallsSilentIsWaitedFor() {
    StateFixture w = cluster("mirror-2", 4);
    w.file(ROOT, "f", 4, w.group(100, 101));
    view.set(Health.LOST, 101);
    plan(w, 0).commands().forEach(w::apply);
    long onto = w.group(1).replacements()[1];
    plan(w, 3).tasks().forEach(t -> work(w, t));
    view.set(Health.SUSPECT, onto);
    for (int i = 0; i < 3; i++) {
      assertEquals(List.of(), plan(w, 10).commands());
    }
    view.set(Health.UP, onto);
    assertEquals(1, plan(w, 10).tasks().size());
  }

  /** Otherwise, one temporary absence could permanently fill the disks of a fairly full cluster. */
  @Test
  void aReplacementThatIsFullEndsWhenTheMemberIsBack() {
    StateFixture w = cluster("mirror-2", 3);
    w.file(ROOT, "f", 4, w.group(100, 101));
    view.set(Health.LOST, 101);
    plan(w, 0).commands().forEach(w::apply);
    plan(w, 2).tasks().forEach(t -> work(w, t));
    view.set(Health.UP, 101);
    view.set(Health.FULL, 102);
    assertEquals(4, heal(w).totals().whole());
    assertArrayEquals(new long[] {100, 101}, w.group(1).members());
    assertEquals(0, w.group(1).replacements()[1]);
  }

  /** Newer blocks exist only on the replacement, and the member may lack space for them all. */
  @Test
  void lastCopiesOnAFullReplacementAreCopiedBackBeforeItIsDropped() {
    StateFixture w = cluster("mirror-2", 3);
    w.file(ROOT, "f", 4, w.group(100, 101));
    view.set(Health.LOST, 101);
    plan(w, 0).commands().forEach(w::apply);
    long g = w.file(ROOT, "g", 2, 1);
    assertEquals(0b10, w.chunk(g, 0).onReplacement());
    view.set(Health.UP, 101);
    view.set(Health.FULL, 102);
    for (int round = 0; round < 5; round++) {
      plan(w, 0).commands().forEach(w::apply);
      assertEquals(0b10, w.chunk(g, 0).onReplacement() | 0b10 & ~w.chunk(g, 0).missing());
      assertEquals(102, w.group(1).replacements()[1], "given up with what only it has");
    }
    assertEquals(6, heal(w).totals().whole());
    assertArrayEquals(new long[] {100, 101}, w.group(1).members());
    assertEquals(0, w.group(1).replacements()[1]);
  }

  /** The only remaining copy is on the replacement, so it must be copied instead of decoded. */
  @Test
  void lastCopyOnAReplacementIsCopiedEvenIfItCannotBeDecoded() {
    StateFixture w = cluster("mirror-2", 3);
    w.file(ROOT, "f", 4, w.group(100, 101));
    view.set(Health.SUSPECT, 101);
    plan(w, 0).commands().forEach(w::apply);
    assertEquals(102, w.group(1).replacements()[1]);
    w.file(ROOT, "g", 2, 1);
    view.set(Health.UP, 101);
    plan(w, 0).commands().forEach(w::apply);
    view.set(Health.LOST, 100);
    assertEquals(6, heal(w).totals().whole());
  }

  /** Otherwise, both groups would fill the other disk and leave it in turn forever. */
  @Test
  void onlyAsManyGroupsLeaveAFullReplacementAsAnotherDiskHasRoomFor() {
    StateFixture w = cluster("rs-3-2", 7);
    w.file(ROOT, "f", 20, w.group(w.firstDisks()));
    w.file(ROOT, "g", 20, w.group(w.firstDisks()));
    view.set(Health.LOST, 101).free(20 << 20, 106);
    plan(w, 0).commands().forEach(w::apply);
    assertEquals(105, w.group(1).replacements()[1]);
    assertEquals(105, w.group(2).replacements()[1]);
    plan(w, 10).tasks().forEach(t -> work(w, t));
    view.free(1 << 20, 105).free(200 << 20, 106);
    List<LogCommand> commands = plan(w, 0).commands();
    assertEquals(1, commands.stream().filter(LogCommand.DropReplacement.class::isInstance).count());
    commands.forEach(w::apply);
    assertEquals(106, w.group(1).replacements()[1] + w.group(2).replacements()[1] - 105);
  }

  /** No disk could take its place, and it may return with its blocks. */
  @Test
  void aSilentReplacementIsKeptIfThereIsNoOtherDisk() {
    StateFixture w = cluster("mirror-2", 3);
    w.file(ROOT, "f", 4, w.group(100, 101));
    view.set(Health.LOST, 101);
    plan(w, 0).commands().forEach(w::apply);
    plan(w, 1).tasks().forEach(t -> work(w, t));
    view.set(Health.SUSPECT, 102);
    for (int i = 0; i < 3; i++) {
      assertEquals(List.of(), plan(w, 10).commands());
    }
  }

  /** Most blocks must be rebuilt anyway, so chunks without spare redundancy do not wait for it. */
  @Test
  void nearlyEmptySilentReplacementDoesNotDelayEndangeredChunks() {
    StateFixture w = cluster("mirror-2", 4);
    w.file(ROOT, "f", 4, w.group(100, 101));
    view.set(Health.LOST, 101);
    plan(w, 0).commands().forEach(w::apply);
    long onto = w.group(1).replacements()[1];
    plan(w, 1).tasks().forEach(t -> work(w, t));
    view.set(Health.SUSPECT, onto);
    assertEquals(4, heal(w).totals().whole());
    assertNotEquals(onto, w.group(1).members()[1]);
  }

  @Test
  void aReplacementThatHoldsTheLastCopyIsNeverGivenUp() {
    StateFixture w = cluster("mirror-2", 4);
    w.group(100, 101);
    w.file(ROOT, "f", 1, 1);
    view.set(Health.DOWN, 101);
    heal(w);
    long onto = w.group(1).members()[1];
    assertNotEquals(101, onto);
    view.set(Health.DOWN, 100);
    Plan p = plan(w, 0);
    p.commands().forEach(w::apply);
    p = plan(w, 100);
    work(w, p.tasks().get(0));
    long last = w.group(1).replacements()[0];
    view.set(Health.DOWN, onto, last, 103, 102);
    for (int i = 0; i < 5; i++) {
      p = plan(w, 100);
      assertTrue(
          p.commands().stream().noneMatch(LogCommand.DropReplacement.class::isInstance),
          p::toString);
      p.commands().forEach(w::apply);
      assertTrue(p.tasks().isEmpty());
    }
    assertEquals(1, p.totals().away());
  }

  /** Dropping the replacement would protect no other chunk, and make this one count as lost. */
  @Test
  void aSilentReplacementWithTheLastCopyIsKeptAlthoughADiskIsFree() {
    StateFixture w = cluster("mirror-2", 5);
    w.group(100, 101);
    w.file(ROOT, "f", 1, 1);
    view.set(Health.LOST, 100);
    plan(w, 0).commands().forEach(w::apply);
    work(w, plan(w, 100).tasks().get(0));
    view.set(Health.DOWN, w.group(1).replacements()[0]);
    view.set(Health.LOST, 101);
    for (int i = 0; i < 5; i++) {
      plan(w, 100).commands().forEach(w::apply);
    }
    assertEquals(0, plan(w, 100).totals().lost());
    assertEquals(1, plan(w, 100).totals().away());
  }

  @Test
  void degradedWritesAreCompletedAtOnce() {
    StateFixture w = cluster("rs-3-2", 5);
    w.group(w.firstDisks());
    MasterReply.Opened o = w.create(ROOT, "f");
    ChunkPlace place = w.allocate(o, 0, 1, false, 1).get(0);
    StateFixture.attr(
        w.commit(o, w.policy.chunkBytes(), true, w.sealed(place, w.policy.chunkBytes(), 0b01000)));
    Plan p = plan(w, 10);
    assertEquals(1, p.tasks().size());
    assertEquals(new BlockKey(place.chunk(), 1, 3), p.tasks().get(0).block());
    assertEquals(103, p.tasks().get(0).disk());
    work(w, p.tasks().get(0));
    assertEquals(1, heal(w).totals().whole());
  }

  @Test
  void staleResultsAreIgnored() {
    StateFixture w = cluster("rs-3-2", 6);
    long f = w.file(ROOT, "f", 1, w.group(w.firstDisks()));
    view.set(Health.LOST, 101);
    plan(w, 0).commands().forEach(w::apply);
    RebuildTask t = plan(w, 10).tasks().get(0);
    MasterReply.Opened o = StateFixture.opened(w.ask(new Command.AcquireLease(f)));
    ChunkPlace p = w.allocate(o, 0, 1, false, 1).get(0);
    StateFixture.attr(
        w.commit(o, w.policy.chunkBytes(), true, w.sealed(p, w.policy.chunkBytes(), 0b00010)));
    work(w, t);
    assertEquals(0, w.chunk(f, 0).onReplacement(), "of an older version");
    w.apply(
        new BlocksRebuilt(List.of(new DiskBlock(1, new BlockKey(p.chunk(), p.version(), 1), 104))));
    assertEquals(0, w.chunk(f, 0).onReplacement(), "on a disk that is not its own");
    assertEquals(0b00010, w.chunk(f, 0).missing());
  }

  @Test
  void theMostEndangeredComeFirst() {
    StateFixture w = cluster("rs-3-2", 9);
    w.group(100, 101, 102, 103, 104);
    w.group(104, 105, 106, 107, 108);
    w.file(ROOT, "one", 3, 1);
    w.file(ROOT, "two", 3, 2);
    view.set(Health.LOST, 101, 105, 106);
    plan(w, 0).commands().forEach(w::apply);
    List<RebuildTask> found = plan(w, 100).tasks();
    assertEquals(9, found.size());
    assertEquals(List.of(2L, 2L, 2L), found.stream().limit(3).map(RebuildTask::group).toList());
    assertEquals(3, found.stream().limit(3).map(task -> task.block().chunk()).distinct().count());
  }

  /**
   * Models a new server that masters reach but chunk servers do not. Its rebuilds fail and are
   * retried at once. They are more urgent than the others, and would fill the backlog.
   */
  @Test
  void diskWhoseRebuildsAllFailDoesNotBlockOthers() {
    StateFixture w = cluster("rs-3-2", 13);
    w.group(100, 101, 102, 103, 104);
    w.group(105, 106, 107, 108, 109);
    w.file(ROOT, "endangered", 100, 1);
    w.file(ROOT, "easy", 20, 2);
    planner = new HealingPlanner(new Limits(20_000, 64, 50), PlacementSettings.DEFAULT);
    view.set(Health.LOST, 100, 101, 105);
    view.set(Health.AILING, 102, 103, 104, 106, 107, 108, 109); // so that they are no targets
    plan(w, 0).commands().forEach(w::apply);
    long good = w.group(2).target(0);
    assertFalse(w.group(1).has(good));
    for (int round = 0; round < 10; round++) {
      Map<Long, Integer> taken = new HashMap<>();
      Plan p = plan(w, d -> taken.merge(d, 1, Integer::sum) <= 4);
      p.tasks().stream().filter(t -> t.disk() == good).forEach(t -> work(w, t));
      p.commands().forEach(w::apply);
    }
    assertEquals(good, w.group(2).members()[0]);
  }

  @Test
  void chunksAreScannedInBoundedSteps() {
    StateFixture w = cluster("rs-3-2", 6);
    w.file(ROOT, "f", 50, w.group(w.firstDisks()));
    view.set(Health.LOST, 101);
    planner = new HealingPlanner(new Limits(7, 64, 10), PlacementSettings.DEFAULT);
    heal(w);
    assertEquals(50, tasks.size(), "a small backlog only takes more walks");
    assertEquals(105, w.group(1).members()[1]);
  }

  @Test
  void threeOfTenServersDead() {
    StateFixture w = cluster("rs-6-3", 10);
    Placement placement = new Placement(w.topology(), view);
    placement.missingGroups(w.policy, true).forEach(w::apply);
    List<Long> files = new ArrayList<>();
    for (GroupRow g : w.topology().groups().values()) {
      files.add(w.file(ROOT, "f" + g.id(), 3, g.id()));
    }
    view.set(Health.DOWN, 100, 104, 109);
    Plan p = heal(w);
    assertEquals(0, p.totals().lost());
    assertEquals(69, p.totals().chunks());
    assertTrue(p.totals().pendingBlocks() > 0, "seven disks cannot hold nine blocks");
    for (long f : files) {
      assertTrue(Long.bitCount(w.chunk(f, 0).missing()) == 0);
    }
    for (GroupRow g : w.topology().groups().values()) {
      long usable = 0;
      for (int i = 0; i < 9; i++) {
        usable += view.disk(g.target(i)).writable() ? 1 : 0;
      }
      assertEquals(7, usable, "every live disk helps every group");
    }
    view.set(Health.UP, 100, 104, 109);
    p = heal(w);
    assertEquals(69, p.totals().whole());
    assertEquals(0, p.totals().pendingBlocks());
    w.topology()
        .groups()
        .values()
        .forEach(g -> assertEquals(0, Arrays.stream(g.replacements()).sum()));
  }

  /** Silence may only mean that the leader is new, or that a switch is restarting. */
  @Test
  void chunksOnSilentDisksAreNotLost() {
    StateFixture w = cluster("rs-3-2", 5);
    w.file(ROOT, "f", 2, w.group(w.firstDisks()));
    view.set(Health.SUSPECT, w.firstDisks());
    Plan p = plan(w, 0);
    assertEquals(0, p.totals().lost());
    assertEquals(List.of(), p.totals().lostInodes());
    assertEquals(2, p.totals().away());
    assertEquals(0, p.totals().whole());
  }

  private List<String> problems(StateFixture w) {
    return plan(w, 0).totals().unreadable().stream()
        .map(data -> w.tables(data::problem))
        .map(p ->
            "%s %s '%s' %d%s"
                .formatted(
                    p.severity(),
                    p.code(),
                    p.subject(),
                    p.count(),
                    p.message().replaceFirst(".* in(?= /)|.*", "")))
        .toList();
  }

  @Test
  void acknowledgedLossIsAProblemOfItsOwn() {
    StateFixture w = cluster("mirror-1", 4);
    long scratch = w.mkdir(ROOT, "scratch");
    w.file(scratch, "tmp", 5, w.group(new long[] {100}));
    w.file(ROOT, "single", 1, w.group(new long[] {101}));
    w.apply(new AlertCommand.Acknowledge(new Acknowledgement("NO_REDUNDANCY", "/scratch"), false));
    view.set(Health.DOWN, 100);
    assertEquals(List.of("ERROR DATA_UNAVAILABLE 'acknowledged' 5 /scratch/tmp"), problems(w));
    view.set(Health.LOST, 100);
    view.set(Health.DOWN, 101);
    String accepted = "ERROR DATA_LOST 'acknowledged' 5";
    assertEquals(List.of("ERROR DATA_UNAVAILABLE '' 1 /single", accepted), problems(w));
    view.set(Health.LOST, 101);
    assertEquals(List.of("ERROR DATA_LOST '' 1", accepted), problems(w));
  }

  @Test
  void lossOfRedundantDataIsNeverAcknowledged() {
    StateFixture w = cluster("mirror-2", 2);
    w.file(ROOT, "f", 2, w.group(w.firstDisks()));
    w.apply(new AlertCommand.Acknowledge(new Acknowledgement("NO_REDUNDANCY", "/"), false));
    view.set(Health.LOST, 100, 101);
    assertEquals(List.of("ERROR DATA_LOST '' 2"), problems(w));
  }

  @Test
  void chunksThatOnlyABackupPinsAreNoLostData() {
    StateFixture w = cluster("mirror-1", 2);
    w.file(ROOT, "f", 2, w.group(new long[] {100}));
    unlinkWhilePinned(w, 2);
    for (Health health : List.of(Health.DOWN, Health.LOST)) {
      view.set(health, 100);
      assertEquals(List.of(), problems(w));
    }
  }

  @Test
  void partlyDamagedChunksThatOnlyABackupPinsAreRebuilt() {
    StateFixture w = cluster("mirror-2", 2);
    long chunk = w.chunk(w.file(ROOT, "f", 1, w.group(100, 101)), 0).chunk();
    unlinkWhilePinned(w, 1);
    for (int i = 0; i < 2; i++) {
      BlockKey bad = new BlockKey(chunk, 1, i);
      w.apply(new LogCommand.BlocksMissing(List.of(new DiskBlock(1, bad, 100 + i))));
    }
    Plan p = plan(w, 10);
    assertEquals(2, p.totals().unusedBlocks());
    assertEquals(2, p.tasks().size());
  }

  private static void unlinkWhilePinned(StateFixture w, int chunks) {
    w.apply(new BackupLogCommand.BeginPin(1, Long.MAX_VALUE));
    w.ask(new Command.Unlink(ROOT, "f"));
    ReclaimPlanner reclaim = new ReclaimPlanner(new ReadPins(0, () -> w.nowNs));
    for (var due = w.tables(reclaim::plan); !due.isEmpty(); due = w.tables(reclaim::plan)) {
      due.forEach(w::apply);
    }
    assertEquals(chunks, w.rows(Table.PINNED_CHUNKS.key()));
  }

  @Test
  void undecodableChunksAreReportedAndRecover() {
    StateFixture w = cluster("rs-3-2", 8);
    long f = w.file(ROOT, "f", 2, w.group(w.firstDisks()));
    view.set(Health.DOWN, 100, 101, 102);
    assertEquals(2, heal(w).totals().away());
    assertTrue(tasks.isEmpty());
    assertFalse(
        w.places(f, view).stream()
            .anyMatch(c -> c.blocks().stream().filter(b -> b.exists()).count() < 3));
    view.set(Health.LOST, 100, 101, 102);
    Plan p = heal(w);
    assertEquals(2, p.totals().lost());
    assertEquals(List.of(f), p.totals().lostInodes());
    view.set(Health.UP, 100);
    p = heal(w);
    assertEquals(0, p.totals().lost());
    assertEquals(2, p.totals().whole());
  }
}
