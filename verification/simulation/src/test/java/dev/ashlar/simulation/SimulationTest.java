package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the simulation with fixed seeds. {@code ashlar simulate} runs any others. */
class SimulationTest {
  private static List<Simulation.Outcome> run(List<Long> seeds) {
    List<Simulation.Outcome> outcomes = new ArrayList<>();
    int _ =
        SimulationThread.inOneThread(() -> {
          seeds.forEach(s -> outcomes.add(Simulation.run(Plan.of(s, 1), null)));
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
  void seedsViolateNoInvariant() {
    assertNoViolation(run(List.of(1L, 2L)));
  }

  @Test
  @Tag("extended")
  void furtherSeedsViolateNoInvariantAndDetermineTheirRuns() {
    List<Simulation.Outcome> runs = run(List.of(13L, 13L, 4L, 18L));
    assertNoViolation(runs);
    assertEquals(runs.get(0).hash(), runs.get(1).hash());
    assertEquals(runs.get(0).events(), runs.get(1).events());
    assertNotEquals(runs.get(0).hash(), runs.get(2).hash());
  }
}
