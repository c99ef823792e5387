package dev.ashlar.cli;

import dev.ashlar.protocol.Release;

/** The version and main class of Ashlar, for packages that must not depend on the launcher. */
public final class ProgramInfo {
  public static final String VERSION = Release.VERSION;

  /** How the user starts the program: {@code ashlar}, or a path if that is not on the PATH. */
  public static final String COMMAND = System.getProperty("ashlar.command", "ashlar");

  /** Also named in bin/ashlar and in the manifest. */
  public static final String MAIN_CLASS = "dev.ashlar.launcher.Main";

  private ProgramInfo() {}

  /**
   * A format for ShellWords that starts with {@link #COMMAND}, which the start script has quoted.
   */
  public static String commandFormat(String arguments) {
    return COMMAND.replace("%", "%%") + " " + arguments;
  }
}
