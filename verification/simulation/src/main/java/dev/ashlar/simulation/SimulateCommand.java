package dev.ashlar.simulation;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import java.io.PrintStream;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import org.apache.commons.cli.Options;

/**
 * {@code ashlar simulate}: runs deterministic simulations of whole clusters under seeded faults.
 */
public final class SimulateCommand extends DescribedCommand {
  private static final int MAX_SEEDS = 1_000_000_000;

  public SimulateCommand() {
    super(
        "simulate [--seeds N] [--seed S] [--steps N] [--first] [--verbose]",
        "test simulated clusters under seeded faults",
        """
        Each seed defines a cluster (hosts, disks, start order), a workload, faults, and operator actions
        such as reboots, growth and drains. The real servers and clients run on simulated time, network
        and disks. Reads are compared with a model, health reports with the blocks on the disks, and the
        cluster must recover after each round. A failing seed is replayed and reduced to a few faults.
        The same seed always gives the same run and hash. Exits with 0 only if every seed passes.
        """,
        "ashlar simulate --seeds 1000",
        "ashlar simulate --seed 42 --verbose");
  }

  @Override
  public Options options() {
    return new Options()
        .addOption(
            CommandOptions.value(
                "seeds", "N", "how many seeds to run, from --seed on (default 10)"))
        .addOption(
            CommandOptions.value("seed", "S", "the first seed, or the only one (default: random)"))
        .addOption(
            CommandOptions.value(
                "steps", "N", "rounds of faults and healing for each seed (default 3)"))
        .addOption(
            CommandOptions.flag("first", "stop at the first failing seed, without reducing it"))
        .addOption(CommandOptions.flag("verbose", "print every event"));
  }

  @Override
  public int run(Invocation in) throws UsageException {
    in.operands(0, 0, "no operand");
    boolean one = in.has("seed");
    long first = in.integer("seed", (int) (System.nanoTime() % MAX_SEEDS), 0, Integer.MAX_VALUE);
    int seeds = in.integer("seeds", one ? 1 : 10, 1, MAX_SEEDS);
    int rounds = in.integer("steps", 3, 1, 1000);
    boolean verbose = in.has("verbose");
    boolean stopAtFailure = in.has("first");
    PrintStream out = in.terminal().out();
    long startNs = System.nanoTime();
    long simulated = 0;
    int broken = 0;
    int completed = 0;
    Map<Coverage, Integer> coverage = new EnumMap<>(Coverage.class);
    while (completed < seeds) {
      Simulation.Outcome o =
          Simulation.run(Plan.of(first + completed, rounds), verbose ? out : null);
      completed++;
      simulated += o.simulatedNs();
      o.coverage().forEach((situation, count) -> coverage.merge(situation, count, Integer::sum));
      out.println(o.line());
      if (o.violation() != null) {
        broken++;
        if (stopAtFailure) {
          break;
        }
        explain(o, out);
      }
      out.flush();
    }
    out.println("Exercised: " + coverage);
    double minutes = (System.nanoTime() - startNs) / 60e9;
    out.printf(
        Locale.ROOT,
        "%d seeds, %d broken; %.1f simulated hours in %.1f minutes: %.1f per minute%n",
        completed,
        broken,
        simulated / 3.6e12,
        minutes,
        simulated / 3.6e12 / minutes);
    return broken == 0 ? ExitCode.GOOD : ExitCode.FAILED;
  }

  private static void explain(Simulation.Outcome o, PrintStream out) {
    Simulation.Outcome replay = Simulation.run(o.plan(), null);
    out.println(
        replay.hash() == o.hash()
            ? "  reproduced with the same hash"
            : "  NOT reproduced: hash " + Long.toHexString(replay.hash()));
    Simulation.Outcome reduced = new Shrinker(p -> Simulation.run(p, null), 60).shrink(o);
    out.println(
        "  also fails with only these faults ("
            + reduced.plan().rounds()
            + " rounds): "
            + (reduced.violation() == null ? "" : reduced.violation().getMessage()));
    reduced.plan().faults().forEach(f -> out.println("    " + f));
    Throwable v = o.violation();
    if (v != null && !(v instanceof Violation && v.getCause() == null)) {
      v.printStackTrace(out);
    }
  }
}
