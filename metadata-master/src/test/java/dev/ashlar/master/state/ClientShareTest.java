package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.capacity.Absorption;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** No single failure takes the clients' space, and the cluster heals when the hardware is back. */
@NullMarked
@Tag("extended")
final class ClientShareTest {
  @ParameterizedTest
  @CsvSource({
    "rs-4-2, 22 22 22, 80, disk",
    "rs-4-2, 22 22 22, 80, host",
    "rs-4-2, 222 222 222, 80, disk",
    "rs-4-2, 222 222 222, 74, disk",
    "rs-4-2, 222 222 222, 80, host",
    "rs-4-2, 222 222 222, 60, host",
    "rs-4-2, 222 222 222, 45, host",
    "rs-4-2, 222 222 222, 80, replaced host",
    "rs-4-2, 2222 2222 2222, 80, disk",
    "rs-4-2, 2222 2222 2222, 70, disk",
    "rs-4-2, 2222 2222 2222, 80, host",
    "rs-4-2, 2222 2222 2222, 70, replaced host",
    "rs-4-2, 2222 2222 2222, 65, host",
    "rs-2-1, 222 222 222, 80, disk",
    "rs-6-3, 2222 2222 2222, 80, disk",
    "rs-6-3, 2222 2222 2222, 80, host",
    "rs-4-2, 422 332 2222, 80, disk",
    "rs-4-2, 422 332 2222, 80, host",
    "rs-4-2, 633 222 33, 80, disk",
    "rs-4-2, 633 222 33, 80, host",
    "rs-4-2, 22 22 22 22 22, 80, disk",
    "rs-4-2, 22 22 22 22 22, 80, host",
    "rs-4-2, 4 524 5 4 423, 80, disk",
    "rs-4-2, 2 34 3 4 425, 80, replaced host",
    "rs-4-2, 555 2 224 5 2, 70, host",
    "rs-2-2, 22 22 22, 80, host",
    "mirror-3, 22 22 22, 80, disk",
    "mirror-3, 22 22 22, 80, host"
  })
  void clientsKeepAThirdOfTheFreeSpace(String policy, String layout, int percent, String failure)
      throws AshlarException {
    PlannedCluster c = PlannedCluster.of(policy, layout);
    PlannedClient client = c.fillTo(percent);
    Absorption predicted =
        c.rehearsal().of(c.victims(failure).stream().map(DiskRow::id).collect(Collectors.toSet()));
    long third = client.freeBytes() / 3;
    List<DiskRow> lost = c.victims(failure);
    lost.forEach(
        disk -> c.health.put(disk.id(), failure.equals("disk") ? Health.LOST : Health.DOWN));
    HealingPlanner.Totals rebuilt = c.settle().totals();
    assertEquals(
        rebuilt.whole() == rebuilt.chunks(),
        predicted.outcome() == Absorption.Outcome.ABSORBED,
        predicted + ", but then " + rebuilt);
    assertTrue(predicted.writable());
    client.assertFree(third);

    long workingSet = client.storedBytes() / 20;
    client.overwrite(workingSet, 3 * third);
    c.settle();
    client.add(third);
    c.settle();
    client.overwrite(workingSet, 3 * third);
    assertEquals(0, c.settle().totals().lost());

    if (failure.equals("host")) {
      c.health.clear();
    } else {
      String host = failure.equals("disk") ? "h1" : "new";
      lost.forEach(disk -> c.addDisks(host, "", 1, disk.capacityBytes()));
    }
    c.settle();
    client.reencode();
    HealingPlanner.Plan healed = c.settle();
    assertEquals(List.of(), healed.stalls());
    assertEquals(healed.totals().chunks(), healed.totals().whole());
    assertEquals(0, healed.movement().unevenWithoutSpace());
  }

  @ParameterizedTest
  @CsvSource({
    "22 22 22, disk", "22 22 22, host", "222 222 222, disk", "222 222 222, host",
    "2222 2222 2222, disk", "2222 2222 2222, host", "633 222 33, disk", "22 22 22 22 22, host"
  })
  void dfHealthAndWritesAgree(String layout, String failure) throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", layout);
    PlannedClient client = c.fillTo(78);
    long size = client.df().usableBytes();
    c.fail(failure, Health.LOST);
    c.settle();
    long shown = client.freeBytes();
    long written = client.addAll();
    assertEquals((double) shown, (double) written, 0.05 * (double) size);
    assertTrue(client.freeBytes() < size / 100, client.df()::toString);
    assertEquals(List.of("CLUSTER_FULL"), WriteChecksTest.codes(c));
  }

  @ParameterizedTest
  @CsvSource({"mirror-3, 22 2 29", "mirror-3, 2 2 88", "rs-4-2, 22 22 22 22 22 1"})
  void dfOfAnEmptyClusterWithUnequalHostsShowsWhatFits(String policy, String layout)
      throws AshlarException {
    PlannedCluster c = PlannedCluster.of(policy, layout);
    PlannedClient client = new PlannedClient(c, c.world.policy);
    long shown = client.freeBytes();

    long written = client.addAll();

    assertEquals((double) written, (double) shown, 0.1 * (double) written);
  }

  @ParameterizedTest
  @CsvSource({
    "rs-2-2, mirror-2, 5522, disk",
    "rs-4-2, mirror-2, 52 52 52, disk",
    "rs-4-2, mirror-3, 52 52 52, disk",
    "rs-4-2, mirror-2, 52 52 52, host",
    "rs-4-2, mirror-2, 922 922 22, disk"
  })
  void mirrorsInSpaceThatThePolicyCannotUseLeaveTheShareAsItIs(
      String policy, String mirror, String layout, String failure) throws AshlarException {
    PlannedCluster c = PlannedCluster.of(policy, layout);
    new PlannedClient(c, Policy.parse(mirror)).fillTo(30);
    PlannedClient client = c.fillTo(75);
    long third = client.freeBytes() / 3;

    c.fail(failure, Health.LOST);
    c.settle();

    client.assertFree(third);
    client.add(third);
  }

  @Test
  void clientsKeepTheirThirdWhileANewHostIsFilled() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "2222 2222 2222");
    PlannedClient client = c.fillTo(80);
    long third = client.freeBytes() / 3;
    c.loseHost();

    c.addDisks("new", "", 4, 2 * PlannedCluster.UNIT);

    for (int round = 0; round < 30; round++) {
      assertEquals(0, c.step().totals().lost());
      client.assertFree(third);
    }
  }

  @Test
  void removingADeadHostDoesNotReleaseTheClientsShare() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "222 222 222");
    PlannedClient client = c.fillTo(65);
    long third = client.freeBytes() / 3;
    c.world.apply(
        new LogCommand.SetModes(
            List.of(),
            c.victims("host").stream()
                .map(disk -> new Lifecycle.DiskModeRow(disk.id(), Lifecycle.DiskMode.REMOVED, 0))
                .toList()));
    c.settle();
    client.add(third);
  }

  @Test
  void lostSsdLeavesTheOthersToTheClients() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "22 22 22");
    List<Long> ssds = Stream.of("h1", "h2", "h3", "h1").map(c::addSsd).toList();
    PlannedClient client = new PlannedClient(c, Policy.parse("mirror-3@ssd"));
    client.fillTo(80);
    long third = client.freeBytes() / 3;
    c.health.put(ssds.get(1), Health.LOST);
    c.settle();
    client.add(third);
    client.overwrite(client.storedBytes() / 20, 3 * third);
  }

  @Test
  void diskOnTheWrongHostTakesNoSpaceAndRemovalWarns() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-4-2", "2222 2222 2222");
    PlannedClient client = c.fillTo(70);
    long third = client.freeBytes() / 3;
    long dead = c.victims("disk").getFirst().id();
    c.health.put(dead, Health.LOST);
    c.settle();
    String removal = c.actions(false).removeDisk(DiskName.id(dead)).message();
    assertTrue(removal.matches("(?s).*will be 9\\d% full.*"), removal);
    c.addDisks("h2", "", 1, 2 * PlannedCluster.UNIT);
    c.settle();
    client.assertFree(third);
    client.add(third);
  }
}
