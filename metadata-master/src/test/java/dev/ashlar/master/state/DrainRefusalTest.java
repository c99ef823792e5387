package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.lifecycle.LifecycleActions;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Test;

/** The drain of {@code disk replace}, which has no {@code --force}, in a nearly full cluster. */
@NullMarked
final class DrainRefusalTest {
  private final PlannedCluster c = PlannedCluster.of("rs-4-2", "22 22 22");

  private LifecycleActions.Decision drain(DiskRow disk) throws AshlarException {
    return c.actions(false).drainDisk(DiskName.id(disk.id()));
  }

  @Test
  void diskWithASuccessorIsDrainedHoweverFullTheClusterIs() throws AshlarException {
    c.fillTo(97);
    DiskRow old = c.victims("disk").getFirst();
    assertThrows(AshlarException.class, () -> drain(old));

    c.addDisks("h1", "", 1, old.capacityBytes());
    StateFixture.done(c.world.apply(drain(old).command()));
    c.settle();
    assertTrue(drain(old).message().contains(" 0 blocks"), "the command can be repeated");
  }
}
