package dev.ashlar.cli.internal.config;

import dev.ashlar.cli.UsageException;
import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Properties;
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
  public record Entry(String where, String key, String value) {
    /** The value as a Java property, which is how earlier releases read it. Empty if invalid. */
    public String asProperty() {
      Properties properties = new Properties();
      try {
        properties.load(new StringReader("key=" + value.replace("\n", "")));
      } catch (IOException | IllegalArgumentException e) {
        return ""; // no release accepted this line
      }
      return properties.getProperty("key", "");
    }
  }

  /** Gets the message about a line with an unknown key, which is skipped unless this throws. */
  interface UnknownKeys {
    void report(String message) throws UsageException;
  }

  /**
   * @param keys all that are allowed
   */
  public static ConfigFile read(Path file, Set<String> keys) throws IOException, UsageException {
    return read(
        file,
        keys,
        message -> {
          throw new UsageException(message);
        });
  }

  static ConfigFile read(Path file, Set<String> keys, UnknownKeys unknown)
      throws IOException, UsageException {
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
        unknown.report(
            location
                + "unknown key '"
                + written.substring(0, Math.min(40, written.length()))
                + "': write KEY=VALUE, with one of "
                + String.join(", ", keys));
        continue;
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

  /** Undecodable bytes become U+FFFD: harmless in a comment, an error in a value. */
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
    return new String(bytes, charset(bytes)).replace("\uFEFF", "");
  }

  /** By the byte order mark, or by the zero byte of a first ASCII character. */
  private static Charset charset(byte[] bytes) {
    if (bytes.length < 2) {
      return StandardCharsets.UTF_8;
    }
    if (bytes[0] == (byte) 0xFE || bytes[0] == 0) {
      return StandardCharsets.UTF_16BE;
    }
    return bytes[0] == (byte) 0xFF || bytes[1] == 0
        ? StandardCharsets.UTF_16LE
        : StandardCharsets.UTF_8;
  }
}
