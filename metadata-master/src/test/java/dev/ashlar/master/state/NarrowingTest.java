package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Narrowing;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The choice of a narrower erasure code while too few disks are writable. */
class NarrowingTest {
  private static Optional<String> choice(PlannedCluster c) {
    return Narrowing.choose(new Placement(c.topology(), c.view()), c.world.policy)
        .map(Policy::toString);
  }

  @ParameterizedTest
  @CsvSource({
    "rs-6-3, 4, 1, rs-3-3",
    "rs-6-3, 3, 1, rs-3-3",
    "rs-4-2, 2, 1, rs-2-2",
    "rs-6-3, 4, 2, mirror-4",
    "rs-4-2, 4, 2, rs-2-2",
    "rs-4-2, 2, 2, mirror-2",
    "xor-2-1, 1, 1, mirror-2"
  })
  void keepsTheParityThatTheDisksAllow(String policy, int disksEach, int hostsDown, String code) {
    PlannedCluster c = PlannedCluster.of(policy, 3, disksEach);
    assertEquals(Optional.empty(), choice(c));
    for (int host = 1; host <= hostsDown; host++) {
      c.setHost("h" + host, Health.SUSPECT);
    }
    assertEquals(Optional.of(code + "-64k-8128k"), choice(c));
  }

  @Test
  void appliesWhenAbsentAndFullDisksAddUp() {
    PlannedCluster c = PlannedCluster.of("rs-6-3", 3, 5);
    c.setHost("h1", Health.SUSPECT);
    c.topology().disksOf("h2").stream().limit(2).forEach(disk -> c.health.put(disk, Health.FULL));
    assertEquals(Optional.of("rs-3-3-64k-8128k"), choice(c));
  }

  @Test
  void neverGivesUpAllRedundancyOrHidesALackOfDisksOrSpace() {
    assertEquals(Optional.empty(), choice(PlannedCluster.of("rs-6-3", 3, 2)));
    PlannedCluster c = PlannedCluster.of("rs-2-1", 3, 1);
    c.setHost("h1", Health.FULL);
    assertEquals(Optional.empty(), choice(c));
    c.setHost("h1", Health.SUSPECT);
    c.setHost("h2", Health.SUSPECT);
    assertEquals(Optional.empty(), choice(c));
  }

  @Test
  void reencodingUsesTheReserveOnlyIfEveryFullDiskHoldsNarrowChunks() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("mirror-2-64k-8128k", 2, 1);
    new Placement(c.topology(), c.view())
        .missingGroups(c.world.policy, true)
        .forEach(c.world::apply);
    c.write(1);
    c.addDisks("h3", "", 1, PlannedCluster.GIB);
    c.setHost("h2", Health.FULL);
    assertTrue(Narrowing.mayUseReserve(c.topology(), c.view()));
    c.setHost("h3", Health.FULL);
    assertFalse(Narrowing.mayUseReserve(c.topology(), c.view()));
  }

  @Test
  void aFewNarrowChunksOfAnEarlierOutageDoNotOpenTheReserve() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("mirror-2-64k-8128k", 3, 1);
    for (String away : List.of("h1", "h3")) {
      c.setHost(away, Health.SUSPECT);
      new Placement(c.topology(), c.view())
          .missingGroups(c.world.policy, true)
          .forEach(c.world::apply);
      c.write(away.equals("h1") ? 1 : 20);
      c.setHost(away, Health.UP);
    }
    c.setHost("h1", Health.FULL);
    assertTrue(Narrowing.mayUseReserve(c.topology(), c.view()));
    c.setHost("h3", Health.FULL);
    assertFalse(Narrowing.mayUseReserve(c.topology(), c.view()));
  }

  /** Each outage needs complete groups on the remaining hosts, and reuses earlier ones. */
  @Test
  void narrowGroupsAreWholeInEveryOutageAndAreReused() throws AshlarException {
    PlannedCluster c = PlannedCluster.of("rs-6-3", 3, 3);
    Policy narrow = Policy.parse("rs-3-3-64k-8128k");
    List<Integer> created = new ArrayList<>();
    for (String host : List.of("h1", "h2", "h3", "h1", "h2", "h3")) {
      c.setHost(host, Health.SUSPECT);
      var missing = new Placement(c.topology(), c.view()).missingGroups(narrow, true);
      missing.forEach(c.world::apply);
      created.add(missing.size());
      Placement placement = new Placement(c.topology(), c.view());
      assertTrue(
          placement.allDisksWritable(placement.choose(narrow, 20, new long[0], new Random(1))),
          host);
      c.setHost(host, Health.UP);
      c.settle();
      assertEquals(List.of(), new Placement(c.topology(), c.view()).missingGroups(narrow, false));
    }
    assertEquals(List.of(1, 1, 1, 0, 0, 0), created);
  }
}
