package dev.ashlar.host.setup;

import dev.ashlar.chunkserver.server.ChunkServerConfig;
import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.host.server.ChunkServerCommand;
import dev.ashlar.host.server.MasterCommand;
import dev.ashlar.host.server.ServerArguments;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.linux.Programs;
import dev.ashlar.master.server.MasterConfig;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The files, users and services of this host, where the Debian package expects them. */
final class Host {
  static final Path ETC = HostDefaults.SYSTEM_DIRECTORY;
  static final Path STATE = Path.of("/var/lib/ashlar");
  static final Path CA = ETC.resolve("ca");
  static final Path CREDENTIALS = ETC.resolve("credentials");
  static final Path MASTER_CONFIG = ETC.resolve("master.conf");
  static final Path SERVER_CONFIG = ETC.resolve("chunk-server.conf");
  static final Path ENVIRONMENT = ETC.resolve("environment");

  /** Marks a configuration directory whose CA and credentials are ours to replace and delete. */
  static final String MARKER = "setup";

  /** Holds the notes with which interrupted commands, and the next boot, finish their work. */
  static final Path PENDING = ETC.resolve("pending");

  static final String USER = "ashlar";
  static final String MASTER_UNIT = "ashlar-master.service";
  static final String SERVER_UNIT = "ashlar-chunk-server.service";
  static final String CLIENTS_UNIT = "ashlar-clients.target";
  static final int MASTER_PORT = ClientConfig.DEFAULT_PORT;
  static final int RAFT_PORT = MasterCommand.RAFT_PORT;
  static final int SERVER_PORT = ChunkServerCommand.DEFAULT_PORT;

  private static final int LOCK_MODE = 0600;

  private Host() {}

  /** Checks that this process may change the host, and keeps other such commands out. */
  static Closeable lock() throws IOException, InterruptedException {
    if (!Libc.isRoot()) {
      throw new FailedException("This command changes the host, so run it as root");
    }
    if (!Files.isDirectory(Path.of("/run/systemd/system"))
        || !succeeds("systemctl", "cat", MASTER_UNIT)) {
      throw new FailedException(
          "This command needs systemd and Ashlar's Debian package. Without them, see 'ashlar up', or set the host up by hand");
    }
    Path file = Path.of("/run/ashlar-setup.lock");
    FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    Libc.chmod(file, LOCK_MODE);
    if (channel.tryLock() == null) {
      channel.close();
      throw new FailedException("Another command is changing this host: wait for it to end");
    }
    return channel;
  }

  static void mark(Path directory) throws IOException {
    makeDirectory(directory, 0755);
    write(
        directory.resolve(MARKER),
        "'ashlar init' or 'ashlar join' wrote this directory, and 'ashlar leave' clears it.\n");
  }

  static boolean isMarked(Path directory) {
    return Files.exists(directory.resolve(MARKER));
  }

  /** Refuses a directory in which somebody has put a configuration by hand. */
  static void requireOurs(Path directory) throws FailedException {
    if (!isMarked(directory)
        && Stream.of(
                "ca",
                "credentials/admin",
                "credentials/client",
                "master.conf",
                "chunk-server.conf",
                HostDefaults.FILE)
            .anyMatch(name -> Files.exists(directory.resolve(name)))) {
      throw new FailedException(
          directory
              + " was set up by hand, and this command would overwrite it. To start over, move it away");
    }
  }

  static String name() throws IOException {
    return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
  }

  static void run(String... command) throws IOException, InterruptedException {
    var _ = Programs.output(command);
  }

  static boolean succeeds(String... command) throws IOException, InterruptedException {
    return Programs.run(List.of(command)).exitCode() == 0;
  }

  /** Whether the services' user passes a check of test(1), such as -w. */
  static boolean isAllowed(String test, Path path) throws IOException, InterruptedException {
    return succeeds(
        "setpriv",
        "--reuid=" + USER,
        "--regid=" + USER,
        "--init-groups",
        "test",
        test,
        path.toString());
  }

  static void giveToService(Path path) throws IOException, InterruptedException {
    run("chown", "-h", USER + ":", path.toString());
  }

  /** The settings of this host's master, or null if it has none. */
  static @Nullable MasterConfig master(Terminal terminal) throws UsageException, IOException {
    return Files.exists(MASTER_CONFIG)
        ? MasterCommand.config(arguments(new MasterCommand(), MASTER_CONFIG, terminal))
        : null;
  }

  /** The settings of this host's chunk server, or null if it has none. */
  static @Nullable ChunkServerConfig server(Terminal terminal) throws UsageException, IOException {
    return Files.exists(SERVER_CONFIG)
        ? ChunkServerCommand.config(arguments(new ChunkServerCommand(), SERVER_CONFIG, terminal))
        : null;
  }

  static ChunkServerConfig requireServer(Terminal terminal) throws UsageException, IOException {
    ChunkServerConfig server = server(terminal);
    if (server == null) {
      throw new FailedException(
          "This host has no " + SERVER_CONFIG + ": run 'ashlar init' or 'ashlar join' first");
    }
    return server;
  }

  static boolean requiresEncryption(Terminal terminal) throws UsageException, IOException {
    return Files.exists(SERVER_CONFIG)
        && arguments(new ChunkServerCommand(), SERVER_CONFIG, terminal).on("require-encryption");
  }

  private static ServerArguments arguments(CliCommand command, Path file, Terminal terminal)
      throws UsageException, IOException {
    Invocation in = new Invocation(Program.parse(command, List.of("--config=" + file)), terminal);
    return ServerArguments.of(in, command.options());
  }

  /** Replaces a file durably. It never has more rights than {@code mode}. */
  static void write(Path file, byte[] content, int mode) throws IOException {
    Path target = Files.exists(file) ? file.toRealPath() : file;
    Path fresh =
        Files.createTempFile(Objects.requireNonNull(target.getParent()), ".ashlar", ".new");
    try {
      Libc.chmod(Files.write(fresh, content), mode);
      AtomicFile.install(fresh, target);
    } finally {
      Files.deleteIfExists(fresh);
    }
  }

  static void write(Path file, String text) throws IOException {
    makeDirectory(Objects.requireNonNull(file.getParent()), 0755);
    write(file, text.getBytes(StandardCharsets.UTF_8), 0644);
  }

  static void makeDirectory(Path directory, int mode) throws IOException {
    if (!Files.isDirectory(directory)) {
      makeDirectory(Objects.requireNonNull(directory.getParent()), 0755);
      Libc.chmod(Files.createDirectory(directory), mode); // whatever the umask is
      LocalFiles.syncParent(directory);
    }
  }

  /** The lines of a file, with one character for each byte. None if it does not exist. */
  static List<String> lines(Path file) throws IOException {
    return Files.exists(file) ? Files.readAllLines(file, StandardCharsets.ISO_8859_1) : List.of();
  }

  /** Drops some lines of a file and appends others. The rest stays, and so does the mode. */
  static void edit(Path file, Predicate<String> dropped, String... added) throws IOException {
    StringBuilder text = new StringBuilder();
    lines(file).stream().filter(dropped.negate()).forEach(line -> text.append(line).append('\n'));
    Stream.of(added).forEach(line -> text.append(asBytes(line)).append('\n'));
    int mode = Files.exists(file) ? (int) Files.getAttribute(file, "unix:mode") & 0777 : 0644;
    Object owner = Files.exists(file) ? Files.getAttribute(file, "unix:uid") : 0;
    Object group = Files.exists(file) ? Files.getAttribute(file, "unix:gid") : 0;
    write(file, text.toString().getBytes(StandardCharsets.ISO_8859_1), mode);
    Libc.chown(file, (int) owner, (int) group);
  }

  /** Converts text to the form of {@link #lines}. */
  static String asBytes(String text) {
    return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }
}
