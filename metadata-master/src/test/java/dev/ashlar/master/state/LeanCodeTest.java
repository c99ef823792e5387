package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.master.health.WriteChecks;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Narrowing;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The code of new and overwritten data while hardware is missing and space is short. */
@NullMarked
@Tag("extended")
final class LeanCodeTest {
  /** Nothing is rebuilt during maintenance. */
  static void stopHostForMaintenance(PlannedCluster c) {
    c.world.apply(
        new LogCommand.SetModes(
            List.of(Lifecycle.ServerModeRow.active("h1").withMaintenanceUntil(Long.MAX_VALUE)),
            List.of()));
    c.setHost("h1", Health.SUSPECT);
  }

  /** A cluster at 80 % that loses h1, and then takes its free space divided by {@code divisor}. */
  private static PlannedCluster shortOfSpace(String layout, int divisor) throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", layout);
    PlannedClient client = c.fillTo(80);
    c.setHost("h1", Health.DOWN);
    client.add(client.freeBytes() / divisor);
    return c;
  }

  private static void assertHealsWhenTheDisksReturn(PlannedCluster c, PlannedClient client)
      throws AshlarException {
    c.health.clear();
    client.reencode();
    HealingPlanner.Totals healed = c.settle().totals();
    assertEquals(healed.chunks(), healed.whole());
  }

  @ParameterizedTest
  @CsvSource({
    "rs-4-2, 2222 2222 2222, 70, host",
    "rs-4-2, 2222 2222 2222, 80, host",
    "rs-4-2, 666 666 666, 80, host",
    "rs-4-2, 44 44 44, 73, host",
    "rs-4-2, 22 22 22, 80, disk",
    "rs-4-2, 844 664 4444, 76, host",
    "rs-4-2, 22 22 22 22 22, 80, host",
    "rs-6-3, 2222 2222 2222, 80, host",
    "rs-2-1, 222 222 222, 80, host",
    "mirror-2, 22 22 22, 80, host"
  })
  void allDataCanBeRewrittenAndReturnsToItsPolicy(
      String policy, String layout, int percent, String failure) throws AshlarException {
    PlannedCluster c = PlannedCluster.of(policy, layout);
    PlannedClient client = c.fillTo(percent);
    c.fail(failure, Health.DOWN);
    c.settle();

    client.overwrite(client.storedBytes(), 2 * client.storedBytes());

    assertEquals(0, c.settle().totals().critical());
    assertHealsWhenTheDisksReturn(c, client);
  }

  @Test
  void referenceClusterCanRewriteAllDataAndThenAddAThird() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "3333 3333 3333");
    PlannedClient client = c.fillTo(70);
    long third = client.freeBytes() / 3;
    stopHostForMaintenance(c);

    client.overwrite(client.storedBytes(), client.storedBytes());

    assertTrue(client.addAll() >= third);
  }

  /** Their free space is the parity for three quarters of the data, less the slack. */
  @Test
  void fourRemainingDisksSpendTheirFreeSpaceOnParityForRewrittenData() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "66 66 66");
    PlannedClient client = c.fillTo(80);
    c.loseHost();
    long workingSet = client.storedBytes() / 100 * 68;

    client.overwrite(workingSet, 2 * workingSet);

    assertEquals("rs-3-1-64k-8128k", client.files.getLast().code().toString());
    assertThrows(
        AshlarException.class, () -> client.overwrite(client.storedBytes(), client.storedBytes()));
  }

  @ParameterizedTest
  @CsvSource({"22 22 22", "222 222 222", "2222 2222 2222"})
  void firstWritesOfAnOutageKeepTheirParity(String layout) throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", layout);
    PlannedClient client = c.fillTo(80);
    c.setHost("h1", Health.DOWN);

    client.add(c.world.policy.chunkBytes());

    assertEquals(2, client.files.getLast().code().m());
  }

  @ParameterizedTest
  @CsvSource({"22 22 22", "2222 2222 2222", "422 332 2222"})
  void clusterRecoversAfterTheClientsHaveUsedAllOfTheirShare(String layout) throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", layout);
    PlannedClient client = c.fillTo(75);
    c.loseHost();
    client.addAll();

    assertHealsWhenTheDisksReturn(c, client);
  }

  @Test
  void writesOfAShortOutageUseAllRemainingDisks() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "4444 4444 4444");
    PlannedClient client = new PlannedClient(c, c.world.policy);
    c.setHost("h1", Health.SUSPECT);

    client.add(15 * c.world.policy.chunkBytes());

    assertEquals(8, c.topology().blocksByDisk().values().stream().filter(n -> n > 0).count());
  }

  @Test
  void overwrittenMirrorsDoNotFreeSpaceThatTheirPolicyNeedsAgain() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "222 222 222");
    PlannedClient mirrors = new PlannedClient(c, Policy.parse("mirror-3"));
    mirrors.fillTo(40);
    PlannedClient client = c.fillTo(80);
    long free = client.freeBytes();
    c.setHost("h1", Health.DOWN);
    client.add(free / 3);

    mirrors.overwrite(mirrors.storedBytes(), mirrors.storedBytes());

    assertTrue(client.addAll() <= free - free / 3 + 2 * c.world.policy.chunkBytes());
  }

  @Test
  void codeWithOneParityBlockIsNamedAndFitsTheLeastMemoryOfAClient() throws AshlarException {
    PlannedCluster c = shortOfSpace("22222 22222 22222", 2);
    Placement placement = c.placement();

    assertEquals(10, Narrowing.choose(placement, c.world.policy).orElseThrow().width());
    assertEquals(
        8, Narrowing.choose(placement, Policy.parse("rs-4-2-1024k")).orElseThrow().width());
    assertEquals(
        "Disks are missing and space is short, so new data gets 1 parity block for 9 data blocks instead of policy rs-4-2",
        new WriteChecks(c.topology(), c.view()).reasons().getFirst().message());
  }

  @Test
  void writerThatDeclinesOneParityBlockIsOfferedFullParity() throws AshlarException {
    PlannedCluster c = shortOfSpace("22 22 22", 3);
    Placement placement = c.placement();

    assertEquals(1, Narrowing.choose(placement, c.world.policy).orElseThrow().m());
    assertEquals(2, Narrowing.safest(placement, c.world.policy).orElseThrow().m());
  }
}
