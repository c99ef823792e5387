package dev.ashlar.launcher;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.util.List;
import org.apache.commons.cli.Options;

/** A help entry for a tool that {@code bin/ashlar} starts itself, outside this launcher. */
final class ToolCommand extends DescribedCommand {
  static final List<CliCommand> ALL =
      List.of(
          new ToolCommand("simulate", "run simulated clusters with seeded faults"),
          new ToolCommand("torture", "run a real cluster under real faults and check it"),
          new ToolCommand(
              "bench [CASE]... [OPTION]...",
              "run benchmarks (in a source checkout)",
              "Starts a temporary cluster and measures it. 'ashlar bench --help' lists the cases and their options.",
              "ashlar bench put get --repeat 1"),
          new ToolCommand("csi", "run the driver for Kubernetes volumes"),
          new ToolCommand(
              "prepare",
              "record caches that make an installed package start faster",
              "Run it as the owner of the installation, and again after each upgrade of Ashlar or Java.",
              "ashlar prepare"));

  private ToolCommand(String name, String summary) {
    this(name + " [OPTION]...", summary, "", "ashlar " + name + " --help");
  }

  private ToolCommand(String usage, String summary, String details, String example) {
    super(usage, summary, details, example);
  }

  @Override
  public Options options() {
    return new Options();
  }

  @Override
  public int run(Invocation in) throws FailedException {
    throw new FailedException(
        "This tool is not in launcher.jar: run " + ShellWords.command("ashlar %s", name()));
  }
}
