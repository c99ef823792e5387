package dev.ashlar.cli.internal.process;

/** Identifies this program, for the packages that must not depend on its entry point. */
public final class ProgramInfo {
  public static final String VERSION = "0.5.0";

  /** Also named in bin/ashlar and in the manifest. */
  static final String MAIN_CLASS = "dev.ashlar.launcher.Main";

  private ProgramInfo() {}
}
