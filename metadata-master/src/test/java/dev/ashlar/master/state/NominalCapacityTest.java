package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.MovePlanner;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.PeakCapacity;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * How drains and failed disks count in the capacity that the cluster would have without failures.
 */
@NullMarked
@Tag("extended")
final class NominalCapacityTest {
  @Test
  void forcedDrainThatCannotFitLeavesEveryDiskWritable() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-2-1", "2 2 2 2");
    PlannedClient client = c.fillTo(80);
    c.world.apply(
        new LogCommand.SetModes(
            List.of(Lifecycle.ServerModeRow.active("h1").withDrain()), List.of()));
    assertEquals(1, c.settle().movement().blockedDrains().size());
    assertTrue(MovePlanner.blocksToMove(c.topology(), c.view(), true) > 0);
    client.add(client.df().usableBytes() / 30);
  }

  @Test
  void drainThatWouldFillAHostIsRefusedAndLeavesAFloorIfForced() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "444 444 444");
    PlannedClient client = c.fillTo(74);
    String disk = DiskName.id(c.victims("disk").getFirst().id());
    AshlarException refusal =
        assertThrows(AshlarException.class, () -> c.actions(false).drainDisk(disk));
    assertTrue(refusal.getMessage().contains("would be full"), refusal::getMessage);
    c.world.apply(c.actions(true).drainDisk(disk).command());
    c.settle();
    assertTrue(client.freeBytes() > client.df().usableBytes() / 50, client.df()::toString);
  }

  @Test
  void drainThatIsCalledOffDoesNotHideAFailedDisk() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "2222 2222 2222");
    c.fillTo(30);
    c.fail("disk", Health.LOST);
    String other = DiskName.id(c.topology().disksOf("h2").iterator().next());
    c.world.apply(c.actions(true).drainDisk(other).command());
    c.step();

    c.world.apply(c.actions(false).resumeDisk(other).command());
    c.settle();

    assertTrue(c.placement().share().lacksHardware());
  }

  @Test
  void diskThatFailedLongBeforeTheUpgradeIsNotMissing() throws AshlarException {
    PlannedCluster c = new PlannedCluster("rs-4-2", OldLevel.CLIENT_SHARE - 1).withHosts(3, 3);
    c.write(10);
    c.fail("disk", Health.LOST);
    c.addDisks("h1", "", 1, 4 * PlannedCluster.GIB);
    c.settle();
    c.world.raiseLevel(OldLevel.CLIENT_SHARE);
    c.settle();
    assertFalse(c.placement().share().lacksHardware());
  }

  @Test
  void peakCapacityKeepsItsFormat() {
    PlannedCluster c = new PlannedCluster("rs-4-2");
    StateFixture.done(c.world.apply(new LogCommand.SetPeakCapacity(new PeakCapacity(3, 4))));
    assertEquals(
        "020608",
        HexFormat.of()
            .formatHex(c.world.<byte[]>tables(t -> t.bytes(Keys.Table.PEAK_CAPACITY.key()))));
  }
}
