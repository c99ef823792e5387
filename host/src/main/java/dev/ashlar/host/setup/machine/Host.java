package dev.ashlar.host.setup.machine;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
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
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.config.MasterConfig;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The files, users and services of this host, where the Debian package expects them. */
public final class Host {
  public static final Host LOCAL = new Host(new LinuxMachine());

  /** Marks a configuration directory whose CA and credentials are ours to replace and delete. */
  public static final String MARKER = "setup";

  public static final String USER = "ashlar";
  public static final String MASTER_UNIT = "ashlar-master.service";
  public static final String SERVER_UNIT = "ashlar-chunk-server.service";
  public static final String CLIENTS_UNIT = "ashlar-clients.target";
  public static final int MASTER_PORT = ClientConfig.DEFAULT_PORT;
  public static final int RAFT_PORT = MasterCommand.RAFT_PORT;
  public static final int SERVER_PORT = ChunkServerCommand.DEFAULT_PORT;

  private static final int LOCK_MODE = 0600;

  public final Machine machine;
  public final Path etc;
  public final Path ca;
  public final Path credentials;
  public final Path masterConfig;
  public final Path serverConfig;

  /** Holds the notes with which interrupted commands, and the next boot, finish their work. */
  public final Path pending;

  public final Path knownMasters;
  public final Path fstab;
  public final Path crypttab;

  public Host(Machine machine) {
    this.machine = machine;
    etc = path(HostDefaults.SYSTEM_DIRECTORY.toString());
    ca = etc.resolve("ca");
    credentials = etc.resolve("credentials");
    masterConfig = etc.resolve("master.conf");
    serverConfig = etc.resolve("chunk-server.conf");
    pending = etc.resolve("pending");
    knownMasters = path(HostDefaults.KNOWN_MASTERS.toString());
    fstab = path("/etc/fstab");
    crypttab = path("/etc/crypttab");
  }

  /** Resolves an absolute path against the machine's root directory. */
  public Path path(String absolute) {
    return machine.root().resolve(absolute.substring(1));
  }

  public boolean hasSystemd() {
    return Files.isDirectory(path("/run/systemd/system"));
  }

  /** Creates a private directory in memory, for secrets. */
  public Path temporaryDirectory() throws IOException {
    return Files.createTempDirectory(path("/run"), "ashlar");
  }

  /** Checks that this process may change the host, and keeps other such commands out. */
  public Closeable lock() throws IOException {
    if (!machine.isSuperuser()) {
      throw new FailedException("This command changes the host, so run it as root");
    }
    if (!hasSystemd() || !succeeds("systemctl", "cat", MASTER_UNIT)) {
      throw new FailedException(
          "This command needs systemd and Ashlar's Debian package. Without them, see 'ashlar up', or set the host up by hand");
    }
    Path file = path("/run/ashlar-setup.lock");
    FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    Libc.chmod(file, LOCK_MODE);
    if (channel.tryLock() == null) {
      channel.close();
      throw new FailedException("Another command is changing this host: wait for it to end");
    }
    return channel;
  }

  public void mark(Path directory) throws IOException {
    makeDirectory(directory, 0755);
    write(
        directory.resolve(MARKER),
        "'ashlar init' or 'ashlar join' wrote this directory, and 'ashlar leave' clears it.\n");
  }

  public static boolean isMarked(Path directory) {
    return Files.exists(directory.resolve(MARKER));
  }

  /** Refuses a directory in which somebody has put a configuration by hand. */
  public static void requireOurs(Path directory) throws FailedException {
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

  public String name() throws IOException {
    return Files.readString(path("/proc/sys/kernel/hostname")).strip();
  }

  public void run(String... command) throws IOException {
    var _ = output(command);
  }

  /** Returns the output of a program that must succeed. */
  public String output(String... command) throws IOException {
    return machine.run(List.of(command)).checked(command[0]);
  }

  public boolean succeeds(String... command) throws IOException {
    return machine.run(List.of(command)).exitCode() == 0;
  }

  /** Whether the services' user passes a check of test(1), such as -w. */
  public boolean isAllowed(String test, Path path) throws IOException {
    return succeeds(
        "setpriv",
        "--reuid=" + USER,
        "--regid=" + USER,
        "--init-groups",
        "test",
        test,
        path.toString());
  }

  /** Changes the owner of a tree, whose files may have the uid of an earlier installation. */
  public void giveToService(Path path) throws IOException {
    run("chown", "-R", "-h", USER + ":", path.toString());
  }

  /** The directory into which this user's set-up commands write. */
  public Path configDirectory(Terminal terminal) {
    return machine.isSuperuser() ? etc : HostDefaults.userDirectory(terminal);
  }

  /** The settings of this host's master without its credentials, or null if it has no master. */
  public @Nullable MasterConfig master(Terminal terminal) throws UsageException, IOException {
    return readMaster(terminal, "--credentials=");
  }

  /** Like {@link #master}, but as the master reads them with these flags, credentials included. */
  public @Nullable MasterConfig readMaster(Terminal terminal, String... flags)
      throws UsageException, IOException {
    return Files.exists(masterConfig)
        ? MasterCommand.config(arguments(new MasterCommand(), masterConfig, terminal, flags))
        : null;
  }

  /** The settings of this host's chunk server, or null if it has none. */
  public @Nullable ChunkServerConfig server(Terminal terminal) throws UsageException, IOException {
    return Files.exists(serverConfig)
        ? ChunkServerCommand.config(
            arguments(new ChunkServerCommand(), serverConfig, terminal), machine.root())
        : null;
  }

  public ChunkServerConfig requireServer(Terminal terminal) throws UsageException, IOException {
    ChunkServerConfig server = server(terminal);
    if (server == null) {
      throw new FailedException(
          "This host has no " + serverConfig + ": run 'ashlar init' or 'ashlar join' first");
    }
    return server;
  }

  public boolean requiresEncryption(Terminal terminal) throws UsageException, IOException {
    return Files.exists(serverConfig)
        && arguments(new ChunkServerCommand(), serverConfig, terminal).on("require-encryption");
  }

  private static ServerArguments arguments(
      CliCommand command, Path file, Terminal terminal, String... flags)
      throws UsageException, IOException {
    List<String> line = Stream.concat(Stream.of("--config=" + file), Stream.of(flags)).toList();
    Invocation in = new Invocation(Program.parse(command, line), terminal);
    return ServerArguments.of(in, command.options());
  }

  public void write(Path file, String text) throws IOException {
    makeDirectory(Objects.requireNonNull(file.getParent()), 0755);
    machine.write(file, text.getBytes(StandardCharsets.UTF_8), 0644);
  }

  public static void makeDirectory(Path directory, int mode) throws IOException {
    if (!Files.isDirectory(directory)) {
      makeDirectory(Objects.requireNonNull(directory.getParent()), 0755);
      Libc.chmod(Files.createDirectory(directory), mode); // whatever the umask is
      LocalFiles.syncParent(directory);
    }
  }

  /** The lines of a file, with one character for each byte. None if it does not exist. */
  public static List<String> lines(Path file) throws IOException {
    return Files.exists(file) ? Files.readAllLines(file, StandardCharsets.ISO_8859_1) : List.of();
  }

  /** Drops some lines of a file and appends others. The rest stays, and so does the mode. */
  public void edit(Path file, Predicate<String> dropped, String... added) throws IOException {
    StringBuilder text = new StringBuilder();
    lines(file).stream().filter(dropped.negate()).forEach(line -> text.append(line).append('\n'));
    Stream.of(added).forEach(line -> text.append(asBytes(line)).append('\n'));
    byte[] content = text.toString().getBytes(StandardCharsets.ISO_8859_1);
    if (Files.exists(file)) {
      Map<String, Object> old = Files.readAttributes(file, "unix:mode,uid,gid");
      machine.write(file, content, (int) Objects.requireNonNull(old.get("mode")) & 0777);
      Libc.chown(
          file,
          (int) Objects.requireNonNull(old.get("uid")),
          (int) Objects.requireNonNull(old.get("gid")));
    } else {
      machine.write(file, content, 0644);
    }
  }

  /** Replaces the lines of some keys in a configuration file. */
  public void set(Path file, Map<String, String> settings) throws IOException {
    edit(
        file,
        line -> settings.containsKey(line.split("=", 2)[0].strip()),
        settings.entrySet().stream()
            .map(setting -> setting.getKey() + "=" + setting.getValue())
            .sorted()
            .toArray(String[]::new));
  }

  /** Converts text to the form of {@link #lines}. */
  public static String asBytes(String text) {
    return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }
}
