package dev.ashlar.master.state;

import static dev.ashlar.master.state.PlannedCluster.GIB;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.health.WriteChecks;
import dev.ashlar.master.placement.DiskAdvice;
import dev.ashlar.master.placement.FreeSpace;
import dev.ashlar.master.placement.Health;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Health reports what a writer would be answered. */
final class WriteChecksTest {
  private static List<Problem> problems(PlannedCluster c) {
    return new WriteChecks(c.topology(), c.view()).reasons();
  }

  static List<String> codes(PlannedCluster c) {
    return problems(c).stream().map(Problem::code).toList();
  }

  @Test
  void tellsALackOfDisksFromALackOfSpace() {
    PlannedCluster c = new PlannedCluster("mirror-2");
    assertEquals(List.of("NO_SERVERS"), codes(c));
    c.addDisks("h1", "", 1, GIB);
    assertEquals(List.of("TOO_FEW_DISKS"), codes(c));
    c.addDisks("h2", "", 1, GIB);
    assertEquals(List.of(), codes(c));
    c.setHost("h2", Health.FULL);
    assertEquals(List.of("CLUSTER_FULL"), codes(c));
    c.addDisks("h3", "", 1, GIB);
    c.setHost("h3", Health.DOWN);
    c.addDisks("h4", "", 1, 16 << 20); // it has only its reserve
    assertEquals(List.of("CLUSTER_FULL"), codes(c));
  }

  @Test
  void oneFullHostMakesTheClusterFullAlthoughOtherDisksHaveSpace() {
    PlannedCluster c = PlannedCluster.of("rs-4-2", 3, 3);
    c.setHost("h1", Health.FULL);
    assertEquals(0, FreeSpace.space(c.topology(), c.view()).usableFreeBytes());
    assertEquals(List.of("CLUSTER_FULL"), codes(c));
  }

  @Test
  void fullClusterNamesTheVolumesWhoseWritesOnlyWait() {
    PlannedCluster c = PlannedCluster.of("mirror-2", 2, 1);
    c.setHost("h1", Health.FULL);
    WriteChecks checks = new WriteChecks(c.topology(), c.view());
    assertEquals(
        "Writes fail: too few disks have free space for policy mirror-2",
        checks.reasons(ssd -> ssd ? List.of("db") : List.of()).getFirst().message());
    assertEquals(
        "Too few disks have free space for policy mirror-2. Writes to volumes a, b, c and more wait while the volume-cleaner job reclaims space, and other writes fail unless it frees enough soon",
        checks.reasons(_ -> List.of("d", "c", "b", "a")).getFirst().message());
  }

  @Test
  void adviceNamesTheHostThatLacksSpace() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("mirror-3", 2, 2);
    c.addDisks("small", "", 1, GIB);
    c.settle();
    c.write(20);
    assertEquals(
        "Add a disk of at least 1.07 GB to small",
        DiskAdvice.relieveFullestHost(c.topology(), c.view()));
    assertEquals(Optional.empty(), DiskAdvice.restore(c.topology(), c.view(), false));
    c.setHost("h2", Health.LOST);
    assertEquals(
        Optional.of("Add 2 disks of at least 4.29 GB to h2"),
        DiskAdvice.restore(c.topology(), c.view(), false));
  }

  @Test
  void eachDeviceClassMustSufficeForItsPolicies() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("mirror-2", 2, 1);
    long first = c.addSsd("h1");
    c.addSsd("h2");
    new PlannedClient(c, Policy.parse("mirror-2@ssd")).add(1);
    assertEquals(List.of(), codes(c));
    c.health.put(first, Health.FULL);
    assertEquals(List.of("CLUSTER_FULL"), codes(c));
    assertTrue(problems(c).getFirst().remedy().startsWith("Add SSDs"));
    c.health.put(first, Health.LOST);
    assertEquals(List.of("TOO_FEW_DISKS"), codes(c));
  }

  @Test
  void clusterOfSsdsAloneIsToldToUseThemAsDisks() {
    PlannedCluster c = new PlannedCluster("mirror-2");
    c.addDisks("h1", "", 0, GIB);
    c.addSsd("h1");
    c.addSsd("h1");
    assertEquals(List.of("TOO_FEW_DISKS"), codes(c));
    assertTrue(problems(c).getFirst().remedy().contains("give them all as --disk"));
  }
}
