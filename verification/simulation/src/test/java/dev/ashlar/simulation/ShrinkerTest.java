package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** The shrinker reduces a failing plan to the fault that causes the failure. */
class ShrinkerTest {
  private static final Plan PLAN = Plan.of(1, 3);
  private static final Fault CAUSE = PLAN.faults().get(PLAN.faults().size() / 2);

  private static Simulation.Outcome outcome(Plan plan, @Nullable Throwable violation) {
    return new Simulation.Outcome(plan, violation, 0, 0, 0, 0, 0, 0, Map.of());
  }

  private static Violation mixed(int faults) {
    return new Violation("A read of " + faults + " bytes is a mix");
  }

  @Test
  void keepsOnlyTheFaultThatCausesTheViolation() {
    Simulation.Outcome shrunk =
        new Shrinker(
                p -> {
                  int faults = p.faults().size();
                  return outcome(p, p.faults().contains(CAUSE) ? mixed(faults) : null);
                },
                60)
            .shrink(outcome(PLAN, mixed(0)));
    assertEquals(List.of(CAUSE), shrunk.plan().faults());
    assertEquals(CAUSE.round() + 1, shrunk.plan().rounds());
  }

  /** A smaller plan that fails with a different violation must not count as a reproduction. */
  @Test
  void ignoresPlansWithADifferentViolation() {
    Simulation.Outcome shrunk =
        new Shrinker(
                p -> {
                  boolean hasCause = p.faults().contains(CAUSE);
                  Violation other = new Violation("The cluster does not become whole again");
                  return outcome(p, hasCause ? new IllegalStateException(mixed(1)) : other);
                },
                60)
            .shrink(outcome(PLAN, mixed(0)));
    assertEquals(List.of(CAUSE), shrunk.plan().faults());
  }
}
