package dev.ashlar.cli.remote;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.ClientFile;
import dev.ashlar.client.ClientConfig;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The cluster and the credentials that commands use when neither flags nor the environment name
 * them. {@code ashlar init} and {@code join} write them to {@code client.conf}.
 *
 * @param masters the configured ones, and those that earlier processes have learned
 * @param lists where this process records the masters that it learns
 */
public record HostDefaults(List<String> masters, @Nullable Path credentials, MasterLists lists) {
  public static final String FILE = "client.conf";
  public static final Path SYSTEM_DIRECTORY = Path.of("/etc/ashlar");

  /** The present masters, one to a line. This host's chunk server keeps the file up to date. */
  public static final Path KNOWN_MASTERS = Path.of("/var/lib/ashlar/masters");

  /** Settings that no file has. */
  public HostDefaults(List<String> masters, @Nullable Path credentials) {
    this(masters, credentials, MasterLists.NONE);
  }

  public static Path userDirectory(Terminal terminal) {
    String config = terminal.variable("XDG_CONFIG_HOME");
    String home = Objects.requireNonNullElse(terminal.variable("HOME"), "/nonexistent");
    return (config != null ? Path.of(config) : Path.of(home, ".config")).resolve("ashlar");
  }

  /** Returns the user's defaults, else those of the system, else null. */
  public static @Nullable HostDefaults load(Terminal terminal) {
    HostDefaults own = read(userDirectory(terminal), terminal::variable);
    return own != null ? own : read(SYSTEM_DIRECTORY, terminal::variable);
  }

  public static @Nullable HostDefaults read(Path directory) {
    return read(directory, System::getenv);
  }

  private static @Nullable HostDefaults read(
      Path directory, Function<String, @Nullable String> environment) {
    Path file = directory.resolve(FILE);
    if (!Files.isReadable(file)) {
      return null;
    }
    try {
      ClientFile settings = new ClientFile(file, environment);
      MasterLists lists = listsOf(directory, settings.masters(), environment);
      List<Path> known = new ArrayList<>(lists.files());
      if (directory.equals(SYSTEM_DIRECTORY)) {
        known.addFirst(KNOWN_MASTERS);
      }
      return new HostDefaults(
          new MasterLists(known).mergeWith(settings.masters()), settings.credentials(), lists);
    } catch (UsageException e) {
      throw new UncheckedIOException(new FailedException(String.valueOf(e.getMessage()), e));
    } catch (IOException e) {
      throw new UncheckedIOException(
          new FailedException(
              "Cannot read " + file + " (" + e.getMessage() + "): correct or remove it", e));
    }
  }

  private static MasterLists listsOf(
      Path directory, List<String> configured, Function<String, @Nullable String> environment) {
    String name = MasterLists.fileName(configured);
    if (!directory.equals(SYSTEM_DIRECTORY)) {
      return new MasterLists(List.of(directory.resolve(name)));
    }
    // A unit of systemd has no HOME, and sudo may keep that of another user.
    String state =
        Objects.requireNonNullElse(
            environment.apply("XDG_STATE_HOME"), System.getProperty("user.home") + "/.local/state");
    return new MasterLists(
        List.of(KNOWN_MASTERS.resolveSibling(name), Path.of(state, "ashlar", name)));
  }

  /**
   * Whether another list of masters may mean this cluster. A name may not resolve yet at a boot.
   */
  boolean mayBe(String otherCluster) {
    try {
      return !Collections.disjoint(
          resolve(masters), resolve(ClientConfig.of(otherCluster).masters()));
    } catch (UnknownHostException | IllegalArgumentException e) {
      return true;
    }
  }

  private static List<String> resolve(List<String> addresses) throws UnknownHostException {
    List<String> resolved = new ArrayList<>();
    for (String address : addresses) {
      int colon = address.lastIndexOf(':');
      for (InetAddress host : InetAddress.getAllByName(address.substring(0, colon))) {
        resolved.add(host.getHostAddress() + address.substring(colon));
      }
    }
    return resolved;
  }

  public String cluster() {
    return String.join(",", masters);
  }
}
