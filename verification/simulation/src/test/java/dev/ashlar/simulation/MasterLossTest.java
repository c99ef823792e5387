package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The {@link MasterLossDrill} without the rounds before it. Most used runs end with it too. */
class MasterLossTest {
  /** These seeds have no snapshots, which would hide a block that is deleted too early. */
  @ParameterizedTest
  @ValueSource(longs = {13, 19})
  @Tag("extended")
  void disksRestoreAllButTheLastSeconds(long seed) {
    run(seed, /* used= */ false);
  }

  @ParameterizedTest
  @ValueSource(longs = {5, 26})
  @Tag("slow")
  void disksDoTheSameWithFurtherSeeds(long seed) {
    run(seed, /* used= */ false);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 12, 20, 27})
  @Tag("slow")
  void disksOfAUsedClusterDoTheSame(long seed) {
    run(seed, /* used= */ true);
  }

  private static void run(long seed, boolean used) {
    Plan drawn = Plan.of(seed, 1, used);
    Plan plan =
        new Plan(
            seed,
            drawn.masters(),
            drawn.hardware(),
            drawn.clients(),
            drawn.policies(),
            0,
            false,
            List.of(),
            List.of());
    Simulation.Outcome outcome =
        Simulation.run(plan, Boolean.getBoolean("ashlar.verbose") ? System.out : null);
    System.out.println(outcome.line() + "\n  " + outcome.coverage());
    if (outcome.violation() != null) {
      fail(outcome.line(), outcome.violation());
    }
    assertTrue(outcome.coverage().containsKey(Coverage.MASTERS_RECOVERED));
  }
}
