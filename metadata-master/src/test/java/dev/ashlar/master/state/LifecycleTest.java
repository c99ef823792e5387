package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.master.healing.Purpose;
import dev.ashlar.master.lifecycle.DrainProgress;
import dev.ashlar.master.lifecycle.LifecycleActions;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.DiskHold;
import dev.ashlar.protocol.message.Inventory;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Drains, maintenance and removal, from the safety check to the last moved block. */
final class LifecycleTest {
  private final PlannedCluster c = PlannedCluster.of("rs-6-3", 3, 4);

  private interface Action {
    LifecycleActions.Decision on(LifecycleActions actions) throws AshlarException;
  }

  @BeforeEach
  void store() throws AshlarException {

    c.write(30);
  }

  private String run(boolean force, Action action) throws AshlarException {
    LifecycleActions.Decision decision;
    try (ReadTxn txn = c.world.store.read()) {
      decision = action.on(new LifecycleActions(SnapshotView.tables(txn), c.view(), force));
    }
    StateFixture.done(c.world.apply(decision.command()));
    return decision.message();
  }

  private String run(Action action) throws AshlarException {
    return run(false, action);
  }

  private void assertRefused(String reason, Action action) {
    String message = assertThrows(AshlarException.class, () -> run(action)).getMessage();
    assertTrue(message.contains(reason), message);
  }

  private Inventory.Drain drainOf(String server) {
    Map<Long, String> blocked = c.settle().movement().blockedDrains();
    return new DrainProgress(c.topology(), blocked).ofServer(server);
  }

  @Test
  void aDrainSurvivesANewLeaderAndKeepsFullRedundancy() throws AshlarException {
    c.addDisks("h4", "", 4, 4 * PlannedCluster.GIB);
    assertRefused("drain h1 --wait", a -> a.removeServer("h1"));
    assertEquals("Draining server h1: 90 blocks to move", run(a -> a.drainServer("h1")));
    for (int round = 0; round < 4; round++) {
      assertEquals(30, c.step().totals().whole());
    }
    c.planner = new HealingPlanner(HealingPlanner.Limits.DEFAULT, PlacementSettings.DEFAULT);
    run(a -> a.drainServer("h1"));
    assertEquals(new Inventory.Drain(true, 90, 0, ""), drainOf("h1"));
    assertEquals(
        90,
        c.completed.stream().filter(t -> t.purpose() != Purpose.BALANCE).count(),
        "each block moves once");
    assertEquals(3, c.mostBlocksOnOneHost());
    run(a -> a.removeServer("h1"));
    run(a -> a.removeServer("h1"));
    assertEquals(Set.of("h2", "h3", "h4"), c.topology().servers().keySet());
    assertEquals(12, c.topology().disks().size());
  }

  @Test
  void aDrainThatCannotFinishNeedsForceAndSaysWhy() throws AshlarException {
    assertRefused("needs 9 disks, but only 8", a -> a.drainServer("h1"));
    run(true, a -> a.drainServer("h1"));
    assertTrue(drainOf("h1").blockedBy().contains("needs 9 disks"));
    run(a -> a.resumeServer("h1"));
    assertNull(drainOf("h1"));
    assertEquals(3, c.mostBlocksOnOneHost());
  }

  @Test
  void aDrainWarnsIfItWeakensTheSpread() throws AshlarException {
    assertFalse(run(a -> a.drainDisk("1000")).contains("Warning"));
    assertTrue(run(a -> a.drainDisk("h1:/d4097")).contains("more blocks on one host"));
  }

  @Test
  void maintenanceRebuildsNothingAndWritesContinue() throws AshlarException {
    run(a -> a.maintainServer("h3", Duration.ofHours(1), 0));
    assertRefused(
        "30 chunks would become unreadable", a -> a.maintainServer("h2", Duration.ofHours(1), 0));
    c.setHost("h3", Health.DOWN);
    c.settle();
    c.write(5);
    assertEquals(List.of(), c.settle().stalls());
    assertEquals(List.of(), c.completed);
    c.setHost("h3", Health.UP);
    assertEquals(35, c.settle().totals().whole());
    assertEquals(15, c.completed.size(), "only the blocks written meanwhile");
    assertEquals(3, c.mostBlocksOnOneHost());
  }

  @Test
  void theRebuildStartsWhenMaintenanceExpires() throws AshlarException {
    run(a -> a.maintainServer("h3", Duration.ofSeconds(1), 0));
    run(a -> a.maintainServer("h3", Duration.ofSeconds(2), 0));
    c.setHost("h3", Health.DOWN);
    c.world.apply(new LogCommand.EndMaintenance("h3", 1000));
    assertEquals(30, c.settle().totals().critical(), "the period was extended");
    c.world.apply(new LogCommand.EndMaintenance("h3", 2000));
    assertEquals(0, c.settle().totals().critical());
  }

  @Test
  void aForcedLossCanBeUndone() throws AshlarException {
    c.setHost("h3", Health.LOST);
    assertRefused("would become unreadable, in /f", a -> a.failDisk("1000"));
    assertRefused("would become unreadable", a -> a.removeDisk("1000"));
    assertRefused("would become unreadable", a -> a.removeServer("h1"));
    run(true, a -> a.removeServer("h1"));
    assertEquals(30, c.settle().totals().lost());
    run(a -> a.resumeServer("h1"));
    assertEquals(0, c.settle().totals().lost());
  }

  @Test
  void aBlankPathIsNotAcceptedWhileDataDependsOnItsDisk() throws AshlarException {
    List<DiskHold> holds = List.of(new DiskHold("h1", "/d4096", 0x1000, "not mounted", true));
    c.setHost("h1", Health.SUSPECT);
    try (ReadTxn txn = c.world.store.read()) {
      LifecycleActions actions = new LifecycleActions(SnapshotView.tables(txn), c.view(), false);
      assertEquals(holds.getFirst(), actions.acceptable("h1:/d4096/", holds));
      c.setHost("h3", Health.LOST);
      assertThrows(AshlarException.class, () -> actions.acceptable("1000", holds));
      assertEquals(
          holds.getFirst(),
          new LifecycleActions(SnapshotView.tables(txn), c.view(), true).acceptable("1000", holds));
    }
  }
}
