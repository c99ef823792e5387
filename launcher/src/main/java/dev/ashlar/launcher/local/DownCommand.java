package dev.ashlar.launcher.local;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.commons.cli.Options;

/** {@code ashlar down}: stops a local cluster. */
public final class DownCommand extends DescribedCommand {
  public DownCommand() {
    super(
        "down [--dir D]",
        "stop the local cluster and keep its data",
        "",
        "ashlar down",
        "ashlar down --dir /tmp/try");
  }

  @Override
  public Options options() {
    return new Options()
        .addOption(
            CommandOptions.value(
                "dir",
                "D",
                "directory of the cluster (default ./" + ClusterDirectory.DEFAULT + ")"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "no operands");
    ClusterDirectory directory = ClusterDirectory.of(in.text("dir", ClusterDirectory.DEFAULT));
    if (!Files.exists(directory.settings())) {
      throw new FailedException(
          "There is no cluster in " + directory.root() + ": specify its directory with --dir");
    }
    Map<String, ProcessHandle> running;
    try (var _ = directory.lock()) {
      running = directory.processes();
      List<String> killed = stop(running);
      for (String name : running.keySet()) {
        Files.deleteIfExists(directory.pid(name));
      }
      if (!killed.isEmpty()) {
        in.terminal()
            .err()
            .println(
                "ashlar down: "
                    + String.join(", ", killed)
                    + " did not stop in time and had to be killed.");
      }
    }
    in.terminal()
        .out()
        .println(
            running.isEmpty()
                ? "Nothing is running in " + directory.root() + "."
                : "Stopped "
                    + running.size()
                    + (running.size() == 1 ? " process." : " processes."));
    return ExitCode.GOOD;
  }

  /**
   * Stops the S3 gateway, the chunk servers, and then the masters. Returns the names of those that
   * had to be killed.
   */
  static List<String> stop(Map<String, ProcessHandle> running) throws IOException {
    Map<String, ProcessHandle> left = new LinkedHashMap<>(running);
    List<String> killed = new ArrayList<>();
    for (String prefix : List.of(LocalS3.NAME, "server-", "")) {
      Map<String, ProcessHandle> group = new LinkedHashMap<>(left);
      group.keySet().removeIf(name -> !name.startsWith(prefix));
      left.keySet().removeAll(group.keySet());
      killed.addAll(Processes.stop(group, Processes.STOP_TIMEOUT));
    }
    return killed;
  }
}
