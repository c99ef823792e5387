package dev.ashlar.cli.remote;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The cluster and the credentials that commands use when neither flags nor the environment name
 * them. {@code ashlar init} and {@code join} write them to {@code client.conf}.
 */
public record HostDefaults(List<String> masters, Path credentials) {
  public static final String FILE = "client.conf";
  public static final Path SYSTEM_DIRECTORY = Path.of("/etc/ashlar");

  /** The present masters, one to a line. This host's chunk server keeps the file up to date. */
  public static final Path KNOWN_MASTERS = Path.of("/var/lib/ashlar/masters");

  public static Path userDirectory(Terminal terminal) {
    String config = terminal.variable("XDG_CONFIG_HOME");
    String home = Objects.requireNonNullElse(terminal.variable("HOME"), "/nonexistent");
    return (config != null ? Path.of(config) : Path.of(home, ".config")).resolve("ashlar");
  }

  /** Returns the user's defaults, else those of the system, else null. */
  public static @Nullable HostDefaults load(Terminal terminal) {
    HostDefaults own = read(userDirectory(terminal));
    return own != null ? own : read(SYSTEM_DIRECTORY);
  }

  public static @Nullable HostDefaults read(Path directory) {
    Path file = directory.resolve(FILE);
    if (!Files.isReadable(file)) {
      return null;
    }
    try (BufferedReader reader = Files.newBufferedReader(file)) {
      Properties settings = new Properties();
      settings.load(reader);
      Set<String> masters = new LinkedHashSet<>();
      if (directory.equals(SYSTEM_DIRECTORY) && Files.isReadable(KNOWN_MASTERS)) {
        masters.addAll(Files.readAllLines(KNOWN_MASTERS));
      }
      masters.addAll(List.of(required(settings, "cluster").split("\\s*,\\s*", -1)));
      return new HostDefaults(
          List.copyOf(masters), directory.resolve(required(settings, "credentials")));
    } catch (IOException | IllegalArgumentException e) {
      throw new UncheckedIOException(
          new FailedException(
              "Cannot read " + file + " (" + e.getMessage() + "): correct or remove it", e));
    }
  }

  private static String required(Properties settings, String key) throws IOException {
    String value = settings.getProperty(key, "").strip();
    if (value.isEmpty()) {
      throw new IOException("it has no line " + key + "=");
    }
    return value;
  }

  public String cluster() {
    return String.join(",", masters);
  }
}
