package dev.ashlar.cli.process;

import dev.ashlar.cli.Terminal;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.logging.Formatter;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Formats a log record as one line of UTC time, level, thread, class and message, followed by any
 * stack trace. Control characters are escaped, also in the messages of exceptions, so that a file's
 * name cannot forge a line.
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
    line.append(escape(formatMessage(r))).append('\n');
    if (r.getThrown() != null) {
      StringWriter trace = new StringWriter();
      r.getThrown()
          .printStackTrace(
              new PrintWriter(trace) {
                @Override
                public void println(
                    @Nullable Object traceLine) { // called once for each line of the trace
                  println(escape(String.valueOf(traceLine)));
                }
              });
      line.append(trace);
    }
    return line.toString();
  }

  private static String escape(String text) {
    return Stream.of(text.replace("\r", "\\r").replace("\n", "\\n").split("\t", -1))
        .map(Terminal::harmless)
        .collect(Collectors.joining("\t"));
  }

  private static String level(Level l) {
    int v = l.intValue();
    return v >= Level.SEVERE.intValue()
        ? "ERROR"
        : v >= Level.WARNING.intValue() ? "WARN " : v >= Level.INFO.intValue() ? "INFO " : "DEBUG";
  }

  private static String shortName(@Nullable String logger) {
    return logger == null ? "" : logger.substring(logger.lastIndexOf('.') + 1);
  }
}
