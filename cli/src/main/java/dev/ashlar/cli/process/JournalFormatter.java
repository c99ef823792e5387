package dev.ashlar.cli.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.logging.Formatter;
import java.util.logging.LogRecord;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Puts a syslog priority before each line, which systemd's journal takes from standard error. */
final class JournalFormatter extends Formatter {
  private static final Pattern LEVEL = Pattern.compile("\\S+Z (ERROR|WARN|INFO|DEBUG) ");
  private static final Map<String, String> PRIORITIES =
      Map.of("ERROR", "<3>", "WARN", "<4>", "INFO", "<6>", "DEBUG", "<7>");

  private final Formatter lines = new LogLineFormatter();

  /** The lines of a stack trace, also of a relayed one, have the priority of their message. */
  private String priority = "<3>";

  /** A child inherits the variable of systemd, so it must also name this standard error. */
  static boolean isConnected() {
    try {
      Map<String, Object> file = Files.readAttributes(Path.of("/proc/self/fd/2"), "unix:dev,ino");
      return (file.get("dev") + ":" + file.get("ino")).equals(System.getenv("JOURNAL_STREAM"));
    } catch (IOException e) {
      return false; // without /proc there is no systemd
    }
  }

  @Override
  public synchronized String format(LogRecord record) {
    String text = lines.format(record);
    Matcher level = LEVEL.matcher(text);
    priority = level.lookingAt() ? PRIORITIES.getOrDefault(level.group(1), priority) : priority;
    return text.lines().map(line -> priority + line + "\n").collect(Collectors.joining());
  }
}
