package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.Seed;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Runs the simulation with fixed and random seeds, and checks that it is deterministic. */
class SimulationTest {
  private static final List<Long> FIXED = List.of(1L, 4L, 13L, 18L);
  private static final int RANDOM = Integer.getInteger("ashlar.seeds", 2);
  private static final long FIRST = Seed.value();
  private static List<Simulation.Outcome> randomRuns = List.of();

  private static List<Simulation.Outcome> run(List<Long> seeds, int rounds) {
    List<Simulation.Outcome> outcomes = new ArrayList<>();
    int _ =
        SimulationThread.inOneThread(() -> {
          seeds.forEach(s -> outcomes.add(Simulation.run(Plan.of(s, rounds), null)));
          return 0;
        });
    return outcomes;
  }

  private static void assertNoViolation(List<Simulation.Outcome> outcomes) {
    for (Simulation.Outcome o : outcomes) {
      System.out.println(o.line());
      assertNull(o.violation(), o::line);
      assertTrue(o.writes() > 20, o::line);
    }
  }

  @Test
  void fixedSeedsViolateNoInvariant() {
    assertNoViolation(run(FIXED, 1));
  }

  /** Runs consecutive random seeds, the first one twice. Two tests share these runs. */
  private static List<Simulation.Outcome> randomRuns() {
    if (randomRuns.isEmpty()) {
      System.out.println("seeds from " + FIRST + " (-Dashlar.seed=" + FIRST + ")");
      List<Long> seeds = new ArrayList<>(List.of(FIRST));
      for (int i = 0; i < Math.max(2, RANDOM); i++) {
        seeds.add(FIRST + i);
      }
      randomRuns = run(seeds, 1);
    }
    return randomRuns;
  }

  @Test
  void randomSeedsViolateNoInvariant() {
    assertNoViolation(randomRuns());
  }

  @Test
  void sameSeedGivesTheSameRun() {
    List<Simulation.Outcome> runs = randomRuns();
    assertEquals(runs.get(0).hash(), runs.get(1).hash(), () -> "seed " + FIRST);
    assertEquals(runs.get(0).events(), runs.get(1).events(), () -> "seed " + FIRST);
    assertNotEquals(runs.get(0).hash(), runs.get(2).hash(), () -> "seed " + FIRST);
  }
}
