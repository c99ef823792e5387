package dev.ashlar.cli;

/** The exit codes that all commands share. */
public final class ExitCode {
  public static final int GOOD = 0;
  public static final int FAILED = 1;
  public static final int USAGE = 2;

  /** The output pipe was closed, for example by head(1). Shells report 128 + SIGPIPE for this. */
  public static final int READER_GONE = 141;

  private ExitCode() {}
}
