package dev.ashlar.cli.config;

import dev.ashlar.cli.UsageException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The lines of a configuration file. The syntax extends Java properties, whose parser knows neither
 * line numbers, repeated keys, quotes nor trailing comments.
 *
 * @param name of the file, for errors
 */
public record ConfigFile(String name, List<Entry> entries) {
  public static final ConfigFile NONE = new ConfigFile("", List.of());

  private static final int MAX_BYTES = 1 << 20;
  private static final Pattern IGNORED =
      Pattern.compile("[\\h\\f\\x1A]*(([#!;]|//).*)?", Pattern.DOTALL);
  private static final Pattern ASSIGNMENT =
      Pattern.compile("\\h*(?:export\\h+)?(?:--)?([^=:\\h]*)\\h*[=:]?(.*)", Pattern.DOTALL);

  /**
   * @param key in lower case, with dashes
   * @param value as written, see {@link ValueSyntax}
   */
  public record Entry(String where, String key, String value) {}

  /**
   * @param keys all that are allowed
   */
  public static ConfigFile read(Path file, Set<String> keys) throws IOException, UsageException {
    List<String> lines = decode(file).lines().toList();
    List<Entry> entries = new ArrayList<>();
    int next = 0;
    while (next < lines.size()) {
      StringBuilder line = new StringBuilder(lines.get(next++));
      String location = file + ":" + next + ": ";
      if (IGNORED.matcher(line).matches()) {
        continue;
      }
      while (continues(line)) {
        line.setLength(line.length() - 1);
        line.append('\n').append(next < lines.size() ? lines.get(next++).stripLeading() : "");
      }
      Matcher assignment = ASSIGNMENT.matcher(line);
      String written = assignment.matches() ? assignment.group(1) : "";
      String key = written.toLowerCase(Locale.ROOT).replace('_', '-');
      if (!keys.contains(key)) {
        throw new UsageException(
            location
                + "unknown key '"
                + written.substring(0, Math.min(40, written.length()))
                + "': write KEY=VALUE, with one of "
                + String.join(", ", keys));
      }
      entries.add(new Entry(location + key, key, assignment.group(2)));
    }
    return new ConfigFile(file.toString(), List.copyOf(entries));
  }

  /** The lines that set this key, in order. */
  public List<Entry> entries(String key) {
    return entries.stream().filter(e -> e.key.equals(key)).toList();
  }

  private static boolean continues(CharSequence line) {
    int end = line.length();
    while (end > 0 && line.charAt(end - 1) == '\\') {
      end--;
    }
    return (line.length() - end) % 2 == 1;
  }

  private static String decode(Path file) throws IOException, UsageException {
    if (Files.isDirectory(file)) {
      throw new UsageException(file + " is a directory, not a configuration file");
    }
    byte[] bytes;
    try (InputStream in = Files.newInputStream(file)) {
      bytes = in.readNBytes(MAX_BYTES + 1);
    }
    if (bytes.length > MAX_BYTES) {
      throw new UsageException(file + " is larger than 1 MiB, the limit for a configuration file");
    }
    String text = new String(bytes, StandardCharsets.UTF_8);
    if (text.contains("\uFFFD") || text.contains("\0")) {
      throw new UsageException(file + " is not UTF-8 text: save it with the encoding UTF-8");
    }
    return text.replace("\uFEFF", "");
  }
}
