package dev.ashlar.cli.remote;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.ClientFile;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.linux.AtomicFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Collections;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Stores the masters that a client of the cluster in {@code client.conf} learns, for later
 * processes, one address to a line. The file's name derives from the configured addresses, so it
 * does not apply once those name another cluster.
 */
public final class KnownMasters {
  public static final String PREFIX = "masters-";

  private KnownMasters() {}

  /** Stores the masters from now on. Returns false if the command has named its cluster itself. */
  public static boolean storeWhenLearned(AshlarFileSystem fs, Invocation in) {
    boolean named =
        in.has(ClusterOptions.CLUSTER)
            || in.terminal().variable(ClusterOptions.CLUSTER_VARIABLE) != null;
    List<Path> files = named ? List.of() : filesOfClientConf(in.terminal());
    fs.admin().watchMasters(masters -> store(masters, files));
    return !files.isEmpty();
  }

  /** The same for a process that was given the addresses by a command, perhaps long ago. */
  public static void storeWhenLearned(AshlarFileSystem fs, List<String> given, Terminal terminal) {
    List<Path> files = filesIfConfigured(given, terminal);
    fs.admin().watchMasters(masters -> store(masters, files));
  }

  /** Adds the stored addresses to those that a command has passed on. */
  public static List<String> withStored(List<String> given, Terminal terminal) {
    return merge(given, filesIfConfigured(given, terminal));
  }

  /** Empty unless the addresses are those of the cluster in client.conf. */
  private static List<Path> filesIfConfigured(List<String> given, Terminal terminal) {
    try {
      HostDefaults defaults = HostDefaults.load(terminal);
      return defaults == null || Collections.disjoint(given, defaults.masters())
          ? List.of()
          : filesOfClientConf(terminal);
    } catch (UncheckedIOException e) {
      return List.of(); // the process does not depend on client.conf
    }
  }

  /** The files for the client.conf that applies, if any. */
  private static List<Path> filesOfClientConf(Terminal terminal) {
    for (Path directory :
        List.of(HostDefaults.userDirectory(terminal), HostDefaults.SYSTEM_DIRECTORY)) {
      try {
        Path file = directory.resolve(HostDefaults.FILE);
        if (Files.isReadable(file)) {
          ClientFile settings = new ClientFile(file, terminal::variable);
          return files(directory, settings.masters(), terminal::variable);
        }
      } catch (IOException | UsageException e) {
        break; // HostDefaults reports it
      }
    }
    return List.of();
  }

  /** The files for the client.conf in a directory. The first that can be written is used. */
  public static List<Path> files(
      Path directory, List<String> configured, Function<String, @Nullable String> environment) {
    String name = PREFIX + HexFormat.of().toHexDigits(configured.hashCode());
    if (!directory.equals(HostDefaults.SYSTEM_DIRECTORY)) {
      return List.of(directory.resolve(name));
    }
    // A unit of systemd has no HOME, and sudo may keep that of another user.
    String state =
        Objects.requireNonNullElse(
            environment.apply("XDG_STATE_HOME"), System.getProperty("user.home") + "/.local/state");
    return List.of(HostDefaults.KNOWN_MASTERS.resolveSibling(name), Path.of(state, "ashlar", name));
  }

  /** Orders the addresses, so that a configured one comes first unless it has no master now. */
  public static List<String> merge(List<String> configured, List<Path> files) {
    List<String> learned =
        files.stream().flatMap(file -> HostDefaults.readMasters(file).stream()).toList();
    if (learned.isEmpty()) {
      return configured;
    }
    Set<String> all = new LinkedHashSet<>();
    Stream.of(configured.stream().filter(learned::contains).toList(), learned, configured)
        .forEach(all::addAll);
    return List.copyOf(all);
  }

  private static void store(List<String> masters, List<Path> files) {
    for (Path file : files) {
      try {
        if (!HostDefaults.readMasters(file).equals(masters)) {
          write(file, String.join("\n", masters) + "\n");
        }
        return;
      } catch (IOException e) {
        // The next file may work. Otherwise 'ashlar doctor' reports the masters that are unknown.
      }
    }
  }

  /** Follows no link, because root writes to a directory of the services. */
  private static void write(Path file, String text) throws IOException {
    Path fresh =
        Files.createDirectories(file.resolveSibling(""))
            .resolve(file.getFileName() + "." + ThreadLocalRandom.current().nextLong());
    try (FileChannel channel =
        FileChannel.open(fresh, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
      channel.force(true);
      AtomicFile.rename(fresh, file);
    } finally {
      Files.deleteIfExists(fresh);
    }
  }
}
