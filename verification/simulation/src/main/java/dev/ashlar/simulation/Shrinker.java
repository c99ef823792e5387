package dev.ashlar.simulation;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Minimizes a failing plan to a short list of faults that causes the same failure. */
final class Shrinker {
  private final Function<Plan, Simulation.Outcome> run;
  private int runsLeft;

  /**
   * @param run runs a plan
   * @param runs the maximum number of runs
   */
  Shrinker(Function<Plan, Simulation.Outcome> run, int runs) {
    this.run = run;
    runsLeft = runs;
  }

  /** Removes ever smaller groups of faults, as long as the same failure occurs. */
  Simulation.Outcome shrink(Simulation.Outcome broken) {
    Simulation.Outcome best = shorter(broken);
    int limit = Math.max(1, best.plan().faults().size() / 2);
    for (int part = limit; part >= 1 && runsLeft > 0; part /= 2) {
      int from = 0;
      while (from < best.plan().faults().size() && runsLeft > 0) {
        List<Fault> all = best.plan().faults();
        List<Fault> subset = new ArrayList<>(all.subList(0, from));
        subset.addAll(all.subList(Math.min(all.size(), from + part), all.size()));
        Simulation.Outcome outcome = attempt(best.plan().with(subset));
        if (sameFailure(outcome, broken)) {
          best = outcome;
        } else {
          from += part;
        }
      }
    }
    return best;
  }

  /** Drops the rounds after the failing one. */
  private Simulation.Outcome shorter(Simulation.Outcome broken) {
    Simulation.Outcome best = broken;
    for (int rounds = 1; rounds < broken.plan().rounds() && runsLeft > 0; rounds++) {
      Plan p = broken.plan();
      int limit = rounds;
      Plan cut =
          new Plan(
              p.seed(),
              p.masters(),
              p.hardware(),
              p.clients(),
              p.policies(),
              rounds,
              false,
              p.faults().stream().filter(f -> f.round() < limit).toList(),
              p.drills());
      Simulation.Outcome outcome = attempt(cut);
      if (sameFailure(outcome, broken)) {
        best = outcome;
        break;
      }
    }
    return best;
  }

  private Simulation.Outcome attempt(Plan plan) {
    runsLeft--;
    return run.apply(plan);
  }

  /**
   * Compares failures by where they are thrown, because messages contain varying names and numbers.
   */
  private static boolean sameFailure(Simulation.Outcome x, Simulation.Outcome y) {
    return x.violation() != null && thrower(x.violation()).equals(thrower(y.violation()));
  }

  /** Returns the top stack frame of the root cause. */
  private static Optional<StackTraceElement> thrower(@Nullable Throwable violation) {
    Throwable first = violation;
    while (first != null && first.getCause() != null) {
      first = first.getCause();
    }
    return first == null ? Optional.empty() : Arrays.stream(first.getStackTrace()).findFirst();
  }
}
