package dev.ashlar.host.setup.machine;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import org.apache.commons.cli.Option;

/**
 * The steps of a command that changes this host. All checks run while the plan is made, so a
 * refusal changes nothing. Each step can be repeated.
 */
public final class Plan {
  public static final Option DRY_RUN =
      CommandOptions.flag("dry-run", "check, print the steps, and change nothing");

  @FunctionalInterface
  public interface Work {
    void run() throws UsageException, IOException, InterruptedException;
  }

  private record Step(String description, Work work) {}

  private final List<Step> steps = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();

  /** Adds a warning, which is printed before the steps. */
  public void warn(String problem, String remedy) {
    warnings.add("ashlar: warning: " + Terminal.harmless(problem + ". " + remedy));
  }

  /**
   * @param description an imperative sentence without its period
   */
  public void add(String description, Work work) {
    steps.add(new Step(description, work));
  }

  public void execute(Invocation in) throws UsageException, IOException, InterruptedException {
    warnings.forEach(in.terminal().err()::println);
    PrintStream out = in.terminal().out();
    for (Step step : steps) {
      out.println((steps.indexOf(step) + 1) + ". " + Terminal.harmless(step.description) + ".");
      out.flush();
      try {
        if (!in.has("dry-run")) {
          step.work.run();
        }
      } catch (IOException e) {
        // The leader's advice is for 'ashlar server' and 'disk', where --force means something
        // else.
        throw new FailedException(
            Program.explain(e)
                    .replace(", or use --force", "")
                    .replace(
                        "No space left on device",
                        "No space left on device (see 'df /etc /var/lib')")
                    .replaceFirst("\\.?\\z", ". ")
                + "The command can be repeated",
            e);
      }
    }
    if (in.has("dry-run")) {
      out.println("This was a dry run: nothing was changed.");
    }
  }
}
