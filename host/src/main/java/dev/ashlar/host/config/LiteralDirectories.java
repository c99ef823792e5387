package dev.ashlar.host.config;

import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.config.ConfigFile;
import dev.ashlar.cli.internal.config.ValueSyntax;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Keeps an upgraded server from abandoning its data. Earlier versions read configuration lines as
 * plain Java properties, and so created directories with literal names like {@code /d/a # ssd}.
 */
public final class LiteralDirectories {
  /** Each directory, with the configuration line that names it. */
  private final Map<Path, String> found = new LinkedHashMap<>();

  /** Asked as late as possible, because it blocks on a disk that hangs. */
  private final Predicate<Path> holdsData;

  private LiteralDirectories(Predicate<Path> holdsData) {
    this.holdsData = holdsData;
  }

  /** For a chunk server's {@code disk} lines. */
  public static LiteralDirectories ofDisks(List<ConfigFile.Entry> entries) {
    LiteralDirectories all = new LiteralDirectories(DiskHome::exists);
    for (ConfigFile.Entry entry : entries) {
      for (String item : entry.asProperty().split(",", -1)) {
        all.look(entry, item.strip().replaceFirst("=[^=]*$", ""));
      }
    }
    return all;
  }

  /** For a master's {@code dir} lines. */
  public static LiteralDirectories ofMaster(List<ConfigFile.Entry> entries) {
    LiteralDirectories all = new LiteralDirectories(Files::isDirectory);
    entries.forEach(entry -> all.look(entry, entry.asProperty().strip()));
    return all;
  }

  private void look(ConfigFile.Entry entry, String name) {
    Path path;
    try {
      path = Path.of(name).toAbsolutePath().normalize();
    } catch (InvalidPathException e) {
      return;
    }
    if (!name.isEmpty()) {
      found.put(path, entry.where());
    }
  }

  /** Fails if one of the directories is not among those that the server is going to use. */
  public void requireAmong(List<Path> used) throws UsageException {
    for (Map.Entry<Path, String> literal : found.entrySet()) {
      if (!used.contains(literal.getKey())
          && holdsData.test(literal.getKey())
          && used.stream().noneMatch(path -> isSame(path, literal.getKey()))) {
        throw new UsageException(
            literal.getValue()
                + ": data exists under the literal name "
                + ValueSyntax.quote(literal.getKey().toString())
                + ", but this line now means another directory. Move the data there, or keep it by writing that name in single quotes");
      }
    }
  }

  /** Adds the directories of the faulty line to an error, since correcting the line hides them. */
  public UsageException explain(UsageException error) {
    String message = String.valueOf(error.getMessage());
    List<String> names =
        found.entrySet().stream()
            .filter(e -> message.startsWith(e.getValue()) && holdsData.test(e.getKey()))
            .map(e -> ValueSyntax.quote(e.getKey().toString()))
            .toList();
    return names.isEmpty()
        ? error
        : new UsageException(
            message
                + ". This line already has data under the literal name "
                + String.join(" and ", names)
                + ": keep it listed, or move it",
            error);
  }

  private static boolean isSame(Path a, Path b) {
    try {
      return Files.isSameFile(a, b);
    } catch (IOException e) {
      return false;
    }
  }
}
