package dev.ashlar.cli.process;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.logging.ConsoleHandler;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/** Configures the log destination of this process. SLF4J is bound to java.util.logging. */
public final class Logs {
  static {
    // Read once, when the first logger is created.
    System.setProperty("java.util.logging.manager", ShutdownSafeLogManager.class.getName());
  }

  /** Strong references, because java.util.logging drops unreferenced loggers with their levels. */
  private static final Logger ROOT = Logger.getLogger("");

  private static final Logger RATIS = Logger.getLogger("org.apache.ratis");

  /** Warns several times a second about a master that is down, which Ashlar reports once. */
  private static final Logger APPENDER =
      Logger.getLogger("org.apache.ratis.server.leader.LogAppender");

  private static final Logger OWN = Logger.getLogger("dev.ashlar");

  private Logs() {}

  /**
   * Configures an interactive command, which reports its own errors: logging is off, or goes to
   * standard error for debugging.
   */
  public static void ofCommand(boolean debug) {
    removeHandlers();
    if (debug) {
      ConsoleHandler handler = new ConsoleHandler();
      handler.setFormatter(new LogLineFormatter());
      handler.setLevel(Level.ALL);
      install(handler);
    } else {
      ROOT.setLevel(Level.OFF);
    }
  }

  /** Logs to standard error, for a server in the foreground. */
  public static void toStandardError() {
    removeHandlers();
    ConsoleHandler handler = new ConsoleHandler();
    handler.setFormatter(
        JournalFormatter.isConnected() ? new JournalFormatter() : new LogLineFormatter());
    install(handler);
  }

  /** Logs to a file, which is rotated at 8 MiB. */
  public static void toFile(Path file) throws IOException {
    removeHandlers();
    install(new RotatingLogHandler(file, 8L << 20));
  }

  /** The file that --log names, or one in the user's state directory. */
  public static Path chosenFile(Invocation in, String defaultName) {
    String home =
        Objects.requireNonNullElse(in.terminal().variable("HOME"), System.getProperty("user.home"));
    return Path.of(in.text("log", home + "/.local/state/ashlar/" + defaultName))
        .toAbsolutePath()
        .normalize();
  }

  /** Creates the directory of a log file, and returns the file. */
  public static Path prepareFile(Path log) throws FailedException {
    try {
      Files.createDirectories(log.resolveSibling(""));
    } catch (IOException e) {
      throw new FailedException(
          "Cannot create the directory of " + log + "; choose another --log", e);
    }
    return log;
  }

  /** Copies a line from the log of a child process into this process's log. */
  public static void relay(String line) {
    LogRecord record = new LogRecord(Level.WARNING, line);
    record.setLoggerName(LogLineFormatter.RELAYED);
    ROOT.log(record);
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
    handler.setFilter(record -> !isRefusalWhileStopping(record.getThrown()));
    ROOT.addHandler(handler);
  }

  /** Ratis logs an error for each request of the leader that reaches a master as it stops. */
  private static boolean isRefusalWhileStopping(@Nullable Throwable thrown) {
    return thrown != null && thrown.getClass().getSimpleName().equals("ServerNotReadyException");
  }
}
