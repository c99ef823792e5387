package dev.ashlar.torture;

import dev.ashlar.cli.process.ProcessSetup;
import dev.ashlar.launcher.local.LocalServers;

/** Entry point of {@code ashlar torture}. */
public final class Main {
  private Main() {}

  public static void main(String[] arguments) {
    ProcessSetup.runTool(new TortureCommand(LocalServers::process), arguments);
  }
}
