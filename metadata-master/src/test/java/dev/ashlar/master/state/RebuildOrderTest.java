package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.master.healing.Stall;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.AshlarException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A rebuild that lacks space serves the most endangered chunks first, and keeps its blocks. */
@NullMarked
@Tag("extended")
final class RebuildOrderTest {
  @Test
  void everyChunkGetsOneSpareBlockBeforeAnyGetsASecond() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "8888 8888 8888");
    c.fillTo(70);
    HealingPlanner.Plan stalled = c.loseHost();
    long critical = stalled.totals().critical();
    assertTrue(
        critical > 0 && critical < stalled.totals().chunks() / 4, stalled.totals()::toString);
    assertEquals(0, stalled.totals().whole());

    Stall stall = stalled.stalls().getFirst();
    assertEquals(
        List.of(Stall.Reason.NO_SPACE), stalled.stalls().stream().map(Stall::reason).toList());
    assertEquals(stalled.totals().missingBlocks() * c.world.policy.blockBytes(), stall.bytes());
    assertEquals("Bring back h1, or add a host with 4 disks of at least 4.29 GB", stall.remedy());
  }

  @Test
  void blocksThatWaitForTheirTurnAreNotStalled() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "2222 9222 2222");
    c.fillTo(60);
    c.setHost("h1", Health.LOST);
    assertFalse(c.step().commands().isEmpty());
    HealingPlanner.Plan first = c.step();
    assertFalse(first.tasks().isEmpty());
    assertEquals(List.of(), first.stalls());
    assertEquals(Stall.Reason.NO_SPACE, c.settle().stalls().getFirst().reason());
  }

  @ParameterizedTest
  @CsvSource({"2222 9222 2222, 70", "2222 9922 2222, 78"})
  void secondSpareBlocksLeaveSmallDisksToTheFirstOnes(String layout, int percent)
      throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", layout);
    c.fillTo(percent);

    assertEquals(0, c.loseHost().totals().critical());
  }

  @Test
  void secondSpareBlocksComeLastEvenWithAmpleSpace() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "2222 2222 2222");
    int chunks = c.fillTo(20).files.size();
    c.planner =
        new HealingPlanner(
            new HealingPlanner.Limits(1_000, 1_000, 1_000), PlacementSettings.DEFAULT);
    assertEquals(chunks, c.loseHost().totals().whole());
    assertEquals(
        chunks,
        c.completed.stream().limit(chunks).map(task -> task.block().chunk()).distinct().count());
  }

  @Test
  void newHostTakesTheRestOfTheRebuildWithoutEndangeringChunks() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "2222 2222 2222");
    PlannedClient client = c.fillTo(74);
    long third = client.freeBytes() / 3;
    c.loseHost();
    Map<Long, Long> before = readableBlocks(c);
    c.addDisks("new", "", 4, 2 * PlannedCluster.UNIT);
    for (int round = 0; round < 30; round++) {
      c.step();
      Map<Long, Long> now = readableBlocks(c);
      before.forEach((group, blocks) -> assertTrue(now.get(group) >= blocks, "group " + group));
      client.assertFree(third);
    }
    assertEquals(client.files.size(), c.settle().totals().whole());
    assertEquals(2, c.mostBlocksOnOneHost());
  }

  private static Map<Long, Long> readableBlocks(PlannedCluster c) {
    Map<Long, Long> blocks = new HashMap<>();
    for (GroupRow group : c.topology().groups().values()) {
      GroupCounts counts = c.topology().countsOf(group);
      for (int i = 0; i < group.members().length; i++) {
        boolean absent = c.health.containsKey(group.members()[i]);
        blocks.merge(group.id(), absent ? counts.replaced()[i] : counts.stored()[i], Long::sum);
      }
    }
    return blocks;
  }

  @Test
  void rebuiltBlocksStayWhileTheClientsUseTheirShare() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "444 444 444");
    PlannedClient client = c.fillTo(80);
    c.fail("disk", Health.LOST);
    assertTrue(c.settle().totals().missingBlocks() > 0);
    while (client.freeBytes() > 4 * c.world.policy.chunkBytes()) {
      client.add(c.world.policy.chunkBytes());
      assertEquals(
          List.of(),
          c.step().commands().stream()
              .filter(LogCommand.DropReplacement.class::isInstance)
              .toList());
    }
  }

  @Test
  void unexaminedChunksAreNotCountedAsWhole() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "22 22 22");
    c.fillTo(50);
    c.planner =
        new HealingPlanner(new HealingPlanner.Limits(1, 64, 100), PlacementSettings.DEFAULT);
    c.fail("disk", Health.LOST);
    assertEquals(0, c.step().totals().whole());
  }
}
