package dev.ashlar.simulation;

import dev.ashlar.cli.process.ProcessSetup;

/** Entry point of {@code ashlar simulate}. */
public final class Main {
  private Main() {}

  public static void main(String[] arguments) {
    ProcessSetup.runTool(new SimulateCommand(), arguments);
  }
}
