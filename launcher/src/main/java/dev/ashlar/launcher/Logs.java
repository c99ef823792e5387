package dev.ashlar.launcher;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.logging.ConsoleHandler;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * Where log lines of this process go. The loggers are java.util.logging's, reached through SLF4J.
 */
final class Logs {
  static {
    // Read once, when the first logger is created.
    System.setProperty("java.util.logging.manager", ShutdownSafeLogManager.class.getName());
  }

  /** Held, since java.util.logging forgets levels of loggers that nobody holds. */
  private static final Logger ROOT = Logger.getLogger("");

  private static final Logger RATIS = Logger.getLogger("org.apache.ratis");

  /** Warns several times a second of a master that is down, which we say once. */
  private static final Logger APPENDER =
      Logger.getLogger("org.apache.ratis.server.leader.LogAppender");

  private static final Logger OWN = Logger.getLogger("dev.ashlar");

  private Logs() {}

  /**
   * A command that a person waits for tells what matters in its own words: nothing is logged, or to
   * debug, all to standard error.
   */
  static void ofCommand(boolean debug) {
    removeHandlers();
    if (debug) {
      ConsoleHandler handler = new ConsoleHandler();
      handler.setFormatter(new LogLine());
      handler.setLevel(Level.ALL);
      install(handler);
    } else {
      ROOT.setLevel(Level.OFF);
    }
  }

  /** A server in the foreground. */
  static void toStandardError() {
    removeHandlers();
    ConsoleHandler handler = new ConsoleHandler();
    handler.setFormatter(new LogLine());
    install(handler);
  }

  /** A server with a log file, bounded in size. */
  static void toFile(Path file, long limitBytes) throws IOException {
    removeHandlers();
    install(new BoundedLog(file, limitBytes));
  }

  /** The file that --log names, or one in the user's state directory. */
  static Path chosenFile(Invocation in, String defaultName) {
    String home =
        Objects.requireNonNullElse(in.terminal().variable("HOME"), System.getProperty("user.home"));
    return Path.of(in.text("log", home + "/.local/state/ashlar/" + defaultName))
        .toAbsolutePath()
        .normalize();
  }

  /** Creates the directory of a log file, and returns the file. */
  static Path prepareFile(Path log) throws FailedException {
    try {
      Files.createDirectories(log.resolveSibling(""));
    } catch (IOException e) {
      throw new FailedException(
          "Cannot create the directory of " + log + "; choose another --log", e);
    }
    return log;
  }

  private static void removeHandlers() {
    for (Handler handler : ROOT.getHandlers()) {
      ROOT.removeHandler(handler);
      handler.close();
    }
    OWN.setLevel(null);
    RATIS.setLevel(null);
    APPENDER.setLevel(null);
  }

  private static void install(Handler handler) {
    ROOT.setLevel(Level.WARNING);
    OWN.setLevel(Level.INFO);
    RATIS.setLevel(Level.WARNING);
    APPENDER.setLevel(Level.SEVERE);
    ROOT.addHandler(handler);
  }
}
