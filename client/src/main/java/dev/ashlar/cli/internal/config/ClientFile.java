package dev.ashlar.cli.internal.config;

import dev.ashlar.cli.UsageException;
import dev.ashlar.client.ClientConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a {@code client.conf}. Release 0.5.0 read this file as Java properties, so a line
 * that a server would refuse gets a warning here, and keeps its meaning as a property.
 */
public final class ClientFile {
  private static final Set<String> KEYS = new TreeSet<>(List.of("cluster", "credentials"));

  private final Path directory;
  private final ConfigFile file;
  private final Function<String, @Nullable String> environment;
  private final Consumer<String> warnings;

  public ClientFile(
      Path path, Function<String, @Nullable String> environment, Consumer<String> warnings)
      throws IOException, UsageException {
    directory = path.resolveSibling("");
    file = ConfigFile.read(path, KEYS, warnings::accept);
    this.environment = environment;
    this.warnings = warnings;
  }

  /** The masters of all lines, those of the last line first. */
  public List<String> masters() throws UsageException {
    List<String> masters = new ArrayList<>();
    for (ConfigFile.Entry line : file.entries("cluster").reversed()) {
      try {
        masters.addAll(addresses(line));
      } catch (UsageException e) {
        try {
          masters.addAll(ClientConfig.of(line.asProperty()).masters());
        } catch (IllegalArgumentException _) {
          if (masters.isEmpty()) {
            throw e;
          }
        }
        warnings.accept(String.valueOf(e.getMessage()));
      }
    }
    if (masters.isEmpty()) {
      throw new UsageException(file.name() + " names no master: add a line cluster=HOST:PORT");
    }
    return masters;
  }

  private List<String> addresses(ConfigFile.Entry line) throws UsageException {
    List<String> addresses = new ArrayList<>();
    for (Setting item : ValueSyntax.parse(line, true, environment)) {
      for (Setting word : item.words()) {
        String address = Addresses.hostPort(word, ClientConfig.DEFAULT_PORT);
        addresses.addAll(word.parse(_ -> ClientConfig.of(address)).masters());
      }
    }
    return addresses;
  }

  /** The directory of the last line, or null for none. A relative path starts at the file. */
  public @Nullable Path credentials() throws UsageException {
    List<ConfigFile.Entry> lines = file.entries("credentials");
    if (lines.isEmpty()) {
      return null;
    }
    ConfigFile.Entry line = lines.getLast();
    if (lines.stream().anyMatch(other -> !other.value().equals(line.value()))) {
      warnings.accept(line.where() + " overrides an earlier line: remove one of them");
    }
    Path literal = Setting.flag(line.where(), line.asProperty().strip()).parse(directory::resolve);
    if (!literal.equals(directory) && Files.isDirectory(literal)) {
      return literal;
    }
    try {
      List<Setting> value = ValueSyntax.parse(line, false, environment);
      return value.isEmpty() ? null : new PathSyntax(environment).path(value.getFirst(), directory);
    } catch (UsageException e) {
      warnings.accept(String.valueOf(e.getMessage()));
      return literal; // never null: a faulty line must not turn security off
    }
  }
}
