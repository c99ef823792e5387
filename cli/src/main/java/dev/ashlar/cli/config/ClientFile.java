package dev.ashlar.cli.config;

import dev.ashlar.cli.UsageException;
import dev.ashlar.client.ClientConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The settings of a {@code client.conf}. */
public final class ClientFile {
  private static final Set<String> KEYS = new TreeSet<>(List.of("cluster", "credentials"));

  private final Path directory;
  private final ConfigFile file;
  private final Function<String, @Nullable String> environment;

  public ClientFile(Path path, Function<String, @Nullable String> environment)
      throws IOException, UsageException {
    directory = path.resolveSibling("");
    file = ConfigFile.read(path, KEYS);
    this.environment = environment;
  }

  /** The masters of all lines, those of the last line first. */
  public List<String> masters() throws UsageException {
    List<String> masters = new ArrayList<>();
    for (ConfigFile.Entry line : file.entries("cluster").reversed()) {
      masters.addAll(addresses(line));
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

  /** The directory, or null for none. A relative path starts at the file. */
  public @Nullable Path credentials() throws UsageException {
    List<Setting> values = new ArrayList<>();
    for (ConfigFile.Entry line : file.entries("credentials")) {
      values.addAll(ValueSyntax.parse(line, false, environment));
    }
    Setting value = Setting.single(values);
    return value == null ? null : new PathSyntax(environment).path(value, directory);
  }
}
