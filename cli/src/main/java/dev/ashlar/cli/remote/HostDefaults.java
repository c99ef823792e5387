package dev.ashlar.cli.remote;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.ClientFile;
import dev.ashlar.client.ClientConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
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
 */
public record HostDefaults(List<String> masters, @Nullable Path credentials) {
  public static final String FILE = "client.conf";
  public static final Path SYSTEM_DIRECTORY = Path.of("/etc/ashlar");

  /** The present masters, one to a line. This host's chunk server keeps the file up to date. */
  public static final Path KNOWN_MASTERS = Path.of("/var/lib/ashlar/masters");

  private static final int MAX_BYTES = 16 << 10;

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
      List<Path> learned =
          new ArrayList<>(KnownMasters.files(directory, settings.masters(), environment));
      if (directory.equals(SYSTEM_DIRECTORY)) {
        learned.addFirst(KNOWN_MASTERS);
      }
      return new HostDefaults(
          KnownMasters.merge(settings.masters(), learned), settings.credentials());
    } catch (UsageException e) {
      throw new UncheckedIOException(new FailedException(String.valueOf(e.getMessage()), e));
    } catch (IOException e) {
      throw new UncheckedIOException(
          new FailedException(
              "Cannot read " + file + " (" + e.getMessage() + "): correct or remove it", e));
    }
  }

  /** The file is only a hint from an unprivileged server, so all but addresses is ignored. */
  public static List<String> readMasters(Path file) {
    if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
      return List.of();
    }
    try (InputStream in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
      return new String(in.readNBytes(MAX_BYTES), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> line.matches("([\\w.-]+|\\[[\\w:.%]+]):[1-9]\\d{0,4}"))
          .toList();
    } catch (IOException e) {
      return List.of(); // client.conf still names masters
    }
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
