package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Mirrors under an rs-4-2 default, while a host is missing and space is short. */
@NullMarked
@Tag("extended")
final class LeanMirrorsTest {
  private record Mixed(PlannedCluster cluster, PlannedClient mirrors, PlannedClient others) {
    static Mixed of(String layout, String mirror, int mirrorPercent, int percent)
        throws AshlarException {
      PlannedCluster cluster = PlannedCluster.of("rs-4-2", layout);
      PlannedClient mirrors = new PlannedClient(cluster, Policy.parse(mirror));
      mirrors.fillTo(mirrorPercent);
      return new Mixed(cluster, mirrors, cluster.fillTo(percent));
    }

    void overwriteAll() throws AshlarException {
      mirrors.overwrite(mirrors.storedBytes(), mirrors.storedBytes());
      others.overwrite(others.storedBytes(), others.storedBytes());
    }

    void assertHealsWhenTheHostReturns() throws AshlarException {
      cluster.health.clear();
      mirrors.reencode();
      others.reencode();
      HealingPlanner.Totals healed = cluster.settle().totals();
      assertEquals(healed.chunks(), healed.whole());
    }
  }

  @ParameterizedTest
  @CsvSource({"mirror-2, 10, 70", "mirror-3, 40, 80"})
  void mirrorsKeepTwoCopiesIfTheyFit(String mirror, int mirrorPercent, int percent)
      throws AshlarException {
    Mixed data = Mixed.of("3333 3333 3333", mirror, mirrorPercent, percent);
    LeanCodeTest.stopHostForMaintenance(data.cluster);

    data.overwriteAll();
    data.overwriteAll();

    assertEquals(0, data.cluster.settle().totals().critical());
    assertTrue(data.mirrors.files.stream().allMatch(file -> file.code().k() == 1));
  }

  @ParameterizedTest
  @CsvSource({"3333 3333 3333, mirror-2, 68, 70, false", "66 66 66, mirror-2, 78, 80, true"})
  void allDataCanBeRewrittenAndReturnsToItsPolicy(
      String layout, String mirror, int mirrorPercent, int percent, boolean rebuilds)
      throws AshlarException {
    rewriteAndHeal(layout, mirror, mirrorPercent, percent, rebuilds);
  }

  @ParameterizedTest
  @CsvSource({
    "3333 3333 3333, mirror-2, 50, 75, false",
    "3333 3333 3333, mirror-2, 40, 70, false",
    "3333 3333 3333, mirror-2, 25, 75, false",
    "3333 3333 3333, mirror-2, 78, 80, true",
    "3333 3333 3333, mirror-2, 40, 80, true",
    "3333 3333 3333, mirror-2, 15, 80, true",
    "3333 3333 3333, mirror-3, 20, 80, true",
    "666 666 666, mirror-2, 50, 80, true",
    "33 33 33 33 33, mirror-2, 78, 80, true"
  })
  @Tag("slow")
  void dataOfOtherMixesAndLayoutsDoesTheSame(
      String layout, String mirror, int mirrorPercent, int percent, boolean rebuilds)
      throws AshlarException {
    rewriteAndHeal(layout, mirror, mirrorPercent, percent, rebuilds);
  }

  private static void rewriteAndHeal(
      String layout, String mirror, int mirrorPercent, int percent, boolean rebuilds)
      throws AshlarException {
    Mixed data = Mixed.of(layout, mirror, mirrorPercent, percent);
    if (rebuilds) {
      data.cluster.loseHost();
    } else {
      LeanCodeTest.stopHostForMaintenance(data.cluster);
    }

    data.overwriteAll();
    data.overwriteAll();

    assertEquals(0, data.cluster.settle().totals().critical());
    data.assertHealsWhenTheHostReturns();
  }

  @Test
  void mirrorsWithOneParityBlockDoNotFreeSpaceThatTheirPolicyNeedsAgain() throws AshlarException {
    Mixed data = Mixed.of("3333 3333 3333", "mirror-2", 78, 80);
    long free = data.others.freeBytes();
    data.cluster.loseHost();
    data.overwriteAll();
    assertTrue(data.mirrors.files.getLast().code().k() > 1);

    long shown = data.others.freeBytes();
    long added = data.others.addAll();

    long limit = free + 2 * data.cluster.world.policy.chunkBytes();
    assertTrue(shown <= limit && added <= limit, shown + " and " + added + " of " + free);
  }
}
