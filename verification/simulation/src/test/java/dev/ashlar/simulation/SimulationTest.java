package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** Runs the simulation with fixed seeds. {@code ashlar simulate} runs any others. */
class SimulationTest {
  /** Has a volume, SSDs, an upgrade, snapshots, objects and the drill of locks. */
  private static final long BROADEST_SEED = 9;

  /** These add write-back, shared files, a loss of data, and a volume without snapshots. */
  private static final List<Long> FURTHER_SEEDS = List.of(2L, 4L, 13L);

  /** Has snapshots, clones and rollbacks of volumes, and two jobs that pause. */
  private static final long FAMILY_SEED = 7;

  private static final Map<Long, Simulation.Outcome> OUTCOMES = new HashMap<>();

  private static Simulation.Outcome run(long seed) {
    Simulation.Outcome outcome = Simulation.run(Plan.of(seed, 1), null);
    System.out.println(outcome.line() + "\n  " + outcome.coverage());
    if (outcome.violation() != null) {
      fail(outcome.line(), outcome.violation());
    }
    assertTrue(outcome.writes() > 20, outcome::line);
    return outcome;
  }

  private static Simulation.Outcome runOnce(long seed) {
    return OUTCOMES.computeIfAbsent(seed, SimulationTest::run);
  }

  @Test
  void broadestSeedViolatesNoInvariant() {
    var _ = runOnce(BROADEST_SEED);
  }

  @ParameterizedTest
  @FieldSource("FURTHER_SEEDS")
  @Tag("extended")
  void furtherSeedViolatesNoInvariant(long seed) {
    var _ = runOnce(seed);
  }

  @Test
  @Tag("slow")
  void familiesOfVolumesKeepTheirContent() {
    var _ = runOnce(FAMILY_SEED);
  }

  /** It needs all seeds in one JVM, and so would repeat the broadest in CI. */
  @Test
  @Tag("slow")
  void seedsExerciseEverySituation() {
    Set<Coverage> missing = EnumSet.allOf(Coverage.class);
    missing.removeAll(runOnce(BROADEST_SEED).coverage().keySet());
    missing.removeAll(runOnce(FAMILY_SEED).coverage().keySet());
    FURTHER_SEEDS.forEach(seed -> missing.removeAll(runOnce(seed).coverage().keySet()));
    assertEquals(Set.of(), missing, "Choose seeds that exercise these situations");
  }

  @Test
  @Tag("slow")
  void seedDeterminesItsRun() {
    assertEquals(runOnce(BROADEST_SEED), run(BROADEST_SEED));
    assertNotEquals(runOnce(BROADEST_SEED).hash(), runOnce(FURTHER_SEEDS.getFirst()).hash());
  }
}
