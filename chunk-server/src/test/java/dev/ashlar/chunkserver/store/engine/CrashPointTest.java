package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Records a store's disk operations during puts, appends, deletions, rebuilds, compactions and
 * restarts, and simulates a crash after each. {@code -Dashlar.seed=N} repeats a run, and {@code
 * -Dashlar.rounds=N} sets the number of seeds of the long test.
 */
@ExtendWith(QuietLog.class)
class CrashPointTest {
  private static final long SEED = Seed.value();
  private static final int ROUNDS = Integer.getInteger("ashlar.rounds", 1);

  @ParameterizedTest
  @EnumSource
  @Tag("extended")
  void recoversFromACrashAtEveryPoint(CrashScenario scenario) {
    boolean direct = scenario == CrashScenario.LARGE || (scenario.name().length() + SEED) % 2 == 0;
    run(scenario, direct, SEED % 3 > 0, false, SEED, new CrashPoints.Effort(1, 1, 1, 20));
  }

  /** Spares need direct I/O and ample space. */
  @ParameterizedTest
  @EnumSource(names = {"PUT", "APPEND"})
  void recoversFromACrashAtEveryPointWithSpares(CrashScenario scenario) {
    run(scenario, true, true, true, SEED, new CrashPoints.Effort(1, 1, 2, 20));
  }

  @Tag("slow")
  @ParameterizedTest
  @EnumSource
  void recoversFromACrashAtEveryPointWithManySeeds(CrashScenario scenario) {
    for (long seed = SEED; seed < SEED + ROUNDS; seed++) {
      for (boolean direct : new boolean[] {true, false}) {
        for (boolean punching : new boolean[] {true, false}) {
          run(scenario, direct, punching, false, seed, new CrashPoints.Effort(40, 8, 8, 4));
        }
      }
      if (scenario != CrashScenario.FULL) {
        run(scenario, true, true, true, seed, new CrashPoints.Effort(40, 8, 8, 4));
      }
    }
  }

  private static void run(
      CrashScenario scenario,
      boolean direct,
      boolean punching,
      boolean spares,
      long seed,
      CrashPoints.Effort effort) {
    CrashIo.Kind kind =
        new CrashIo.Kind(direct, punching, scenario.capacity(), scenario.segmentBytes(), spares);
    String name =
        scenario
            + ", seed "
            + seed
            + (direct ? ", direct" : "")
            + (punching ? ", punching" : "")
            + (spares ? ", spares" : "");
    try {
      CrashScript script = new CrashScript(kind, seed);
      scenario.run(script);
      if (scenario != CrashScenario.FULL && scenario != CrashScenario.MIXED) {
        assertEquals(List.of(), script.refusals, "A store that promises nothing breaks no promise");
      }
      script.end();
      CrashPoints points = new CrashPoints(kind, effort, seed);
      points.all(script.history(), script.model);
      System.out.printf(
          "crash points of %s: %d changes, %d states, %d of them different%n",
          name, script.history().size(), points.tried, points.distinct);
      assertTrue(points.distinct > script.history().size() / 2, name);
    } catch (AssertionError | RuntimeException | IOException e) {
      throw new AssertionError(name, e);
    }
  }
}
