package dev.ashlar.launcher;

import dev.ashlar.launcher.local.LocalServers;
import java.util.List;

/** The launcher's services for test tools, which are separate programs built on top of it. */
public final class Launcher {
  private Launcher() {}

  /** The command line that runs a master or a chunk server as a separate process. */
  public static List<String> serverCommand(boolean master, List<String> arguments) {
    return LocalServers.process(master, arguments);
  }
}
