package dev.ashlar.launcher;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import java.util.List;
import org.apache.commons.cli.Options;

/** A help entry for a tool that {@code bin/ashlar} starts itself, outside this launcher. */
record ToolCommand(String name, String summary) implements CliCommand {
  static final List<CliCommand> ALL =
      List.of(
          new ToolCommand("simulate", "run simulated clusters with seeded faults"),
          new ToolCommand("torture", "run a real cluster under real faults and check it"),
          new ToolCommand("bench", "run benchmarks (in a source checkout)"),
          new ToolCommand("csi", "run the driver for Kubernetes volumes"),
          new ToolCommand("prepare", "record caches that make an installed package start faster"));

  @Override
  public String arguments() {
    return "[OPTION]...";
  }

  @Override
  public Options options() {
    return new Options();
  }

  @Override
  public List<String> examples() {
    return List.of("bin/ashlar " + name + " --help");
  }

  @Override
  public int run(Invocation in) throws FailedException {
    throw new FailedException("This tool is not in launcher.jar: run 'bin/ashlar " + name + "'");
  }
}
