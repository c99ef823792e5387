package dev.ashlar.cli.internal.process;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.logging.Formatter;
import java.util.logging.Level;
import java.util.logging.LogRecord;

/**
 * Formats a log record as one line of UTC time, level, thread, class and message, followed by any
 * stack trace. Line breaks in the message are escaped.
 */
final class LogLineFormatter extends Formatter {
  /** The logger name of a line that another process has formatted. */
  static final String RELAYED = "relayed";

  @Override
  public String format(LogRecord r) {
    if (RELAYED.equals(r.getLoggerName())) {
      return r.getMessage() + "\n";
    }
    StringBuilder line = new StringBuilder(200);
    line.append(r.getInstant().truncatedTo(java.time.temporal.ChronoUnit.MILLIS))
        .append(' ')
        .append(level(r.getLevel()))
        .append(" [");
    line.append(Thread.currentThread().getName())
        .append("] ")
        .append(shortName(r.getLoggerName()))
        .append(": ");
    line.append(formatMessage(r).replace("\r", "\\r").replace("\n", "\\n")).append('\n');
    if (r.getThrown() != null) {
      StringWriter trace = new StringWriter();
      r.getThrown().printStackTrace(new PrintWriter(trace));
      line.append(trace);
    }
    return line.toString();
  }

  private static String level(Level l) {
    int v = l.intValue();
    return v >= Level.SEVERE.intValue()
        ? "ERROR"
        : v >= Level.WARNING.intValue() ? "WARN " : v >= Level.INFO.intValue() ? "INFO " : "DEBUG";
  }

  private static String shortName(@org.jspecify.annotations.Nullable String logger) {
    return logger == null ? "" : logger.substring(logger.lastIndexOf('.') + 1);
  }
}
