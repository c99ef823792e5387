package dev.ashlar.block.mapping;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.block.command.VolumeAction;
import dev.ashlar.block.nbd.NbdServer;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.process.BackgroundProcess;
import dev.ashlar.cli.process.GarbageLimit;
import dev.ashlar.cli.process.JavaCommand;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.cli.remote.KnownMasters;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.volume.VolumeHost;
import dev.ashlar.volume.Volumes;
import dev.ashlar.volume.engine.VolumeConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.jspecify.annotations.Nullable;

/** The hidden commands that run the two processes of a {@link MappingSet}. */
public final class MappingProcesses {
  private static final String SUPERVISOR = "mapping-supervisor";
  private static final String GATEWAY = "mapping-gateway";
  public static final Set<String> COMMANDS = Set.of(SUPERVISOR, GATEWAY);

  /** Sizes the buffers of requests, the client's pools and the garbage, but no cache. */
  static final long GATEWAY_MEMORY_BYTES = 96L << 20;

  /** The gateway's {@code --memory}. A variable also reaches the mappings that other tools make. */
  private static final String MEMORY_VARIABLE = "ASHLAR_MAP_MEMORY";

  private static final long MIN_MEMORY_BYTES = 64L << 20;
  private static final long MAX_MEMORY_BYTES = 256L << 30;

  static final Option IO_TIMEOUT =
      VolumeAction.option(
          "io-timeout",
          "DURATION",
          "how long I/O waits for the cluster or the gateway; default 10min");
  static final Option LOG =
      VolumeAction.option("log", "FILE", "default ~/.local/state/ashlar/mappings.log");

  private static final Duration DEFAULT_IO_TIMEOUT = Duration.ofMinutes(10);
  private static final String READY = "Ready";
  private static final String SEPARATOR = "\0";
  private static final JavaCommand.Memory SUPERVISOR_MEMORY = new JavaCommand.Memory(256, 8, 1024);

  /**
   * What the mappings of a set have in common.
   *
   * @param credentials an absolute path, or empty for none
   * @param memoryBytes for the write buffers and caches of all volumes
   */
  record Settings(String cluster, String credentials, Duration ioTimeout, long memoryBytes) {
    static Settings of(Invocation in) throws UsageException {
      Duration ioTimeout = in.duration("io-timeout", DEFAULT_IO_TIMEOUT);
      if (ioTimeout.toSeconds() < 1) {
        throw new UsageException("--io-timeout must be at least 1s");
      }
      return new Settings(
          String.join(",", Connection.config(in).masters()),
          Objects.toString(CredentialsOption.directoryForServing(in), ""),
          ioTimeout,
          parseMemory(in.terminal().variable(MEMORY_VARIABLE)));
    }

    static long parseMemory(@Nullable String text) throws UsageException {
      try {
        long bytes = text == null ? VolumeConfig.DEFAULT_MEMORY_BYTES : Sizes.parse(text);
        if (bytes < MIN_MEMORY_BYTES || bytes > MAX_MEMORY_BYTES) {
          throw new UsageException(
              "%s must be from %s to %s, as in 1g"
                  .formatted(
                      MEMORY_VARIABLE,
                      Sizes.human(MIN_MEMORY_BYTES),
                      Sizes.human(MAX_MEMORY_BYTES)));
        }
        return bytes;
      } catch (IllegalArgumentException e) {
        throw new UsageException(MEMORY_VARIABLE + ": " + e.getMessage(), e);
      }
    }

    /** Reads {@link #arguments}, which the absolute path of a log file may follow. */
    static Settings parse(List<String> arguments) {
      boolean hasMemory = arguments.size() > 3 && !arguments.get(3).startsWith("/");
      return new Settings(
          arguments.get(0),
          arguments.get(1),
          Duration.parse(arguments.get(2)),
          hasMemory ? Long.parseLong(arguments.get(3)) : VolumeConfig.DEFAULT_MEMORY_BYTES);
    }

    @Nullable Credentials loadCredentials() throws IOException {
      return credentials.isEmpty() ? null : Credentials.load(Path.of(credentials));
    }

    void requireCredentials() throws FailedException {
      try {
        var _ = loadCredentials();
      } catch (IOException e) {
        throw new FailedException(
            "The mapped volumes need valid credentials in "
                + credentials
                + ": "
                + Program.explain(e),
            e);
      }
    }

    /** Omits the default memory, as releases before 0.7.0 expect. */
    List<String> arguments() {
      return memoryBytes == VolumeConfig.DEFAULT_MEMORY_BYTES
          ? List.of(cluster, credentials, ioTimeout.toString())
          : List.of(cluster, credentials, ioTimeout.toString(), Long.toString(memoryBytes));
    }
  }

  private MappingProcesses() {}

  static Path logFile(Invocation in) {
    return Logs.chosenFile(in, "mappings.log");
  }

  /**
   * Records the settings of a mapping set. One that is shared keeps those of its first mapping,
   * whichever command restarts it. Needs the mapping set's lock.
   */
  static void saveSettings(Mapping mapping, Invocation in) throws UsageException, IOException {
    Path file = mapping.set().settingsFile();
    if (mapping.hasOwnProcesses() || !Files.exists(file)) {
      List<String> values = new ArrayList<>(Settings.of(in).arguments());
      values.add(logFile(in).toString());
      AtomicFile.replace(file, String.join(SEPARATOR, values).getBytes(UTF_8));
    }
  }

  /**
   * Starts the mapping set's supervisor with its saved settings, unless it runs. Needs the mapping
   * set's lock.
   */
  static void requireSupervisor(MappingSet set, Terminal terminal)
      throws IOException, InterruptedException {
    if (set.supervisor().process().isPresent()) {
      return;
    }
    List<String> saved = List.of(Files.readString(set.settingsFile()).split(SEPARATOR, -1));
    Settings.parse(saved).requireCredentials();
    Path log = Logs.prepareFile(Path.of(saved.getLast()));
    List<String> arguments = arguments(SUPERVISOR, set, saved);

    List<String> command =
        withSmallHeaps(JavaCommand.server(JavaCommand.Kind.MASTER, SUPERVISOR_MEMORY, arguments));
    if (BackgroundProcess.start("mapping", "supervisor", command, READY::equals, _ -> {}, terminal)
        != ExitCode.GOOD) {
      throw new FailedException("The supervisor did not start; see " + log);
    }
  }

  static List<String> gatewayCommand(MappingSet set, Settings settings) {
    int heapMib = Math.max(1024, (int) (4 * settings.memoryBytes >> 20));
    return withSmallHeaps(
        JavaCommand.gateway(
            new JavaCommand.Memory(heapMib, 32, 1024),
            arguments(GATEWAY, set, settings.arguments())));
  }

  /** Makes glibc return freed buffers to the system, as bin/ashlar does for other gateways. */
  private static List<String> withSmallHeaps(List<String> command) {
    return Stream.concat(
            Stream.of("env", "MALLOC_ARENA_MAX=2", "MALLOC_MMAP_THRESHOLD_=131072"),
            command.stream())
        .toList();
  }

  private static List<String> arguments(String command, MappingSet set, List<String> settings) {
    List<String> arguments = new ArrayList<>(List.of(command, set.directory().toString()));
    arguments.addAll(settings);
    return arguments;
  }

  /** Returns the exit code. */
  public static int run(List<String> arguments, Terminal terminal) {
    MappingSet set = new MappingSet(Path.of(arguments.get(1)));
    Settings settings = Settings.parse(arguments.subList(2, arguments.size()));
    try {
      if (arguments.getFirst().equals(GATEWAY)) {
        runGateway(set, settings, terminal);
      } else {
        Logs.toFile(Path.of(arguments.getLast()));
        MappingSetSupervisor supervisor = new MappingSetSupervisor(set, settings);
        supervisor.listen();
        terminal.out().println(READY);
        terminal.out().flush();
        supervisor.awaitEnd();
      }
      return ExitCode.GOOD;
    } catch (IOException | InterruptedException e) {
      terminal.err().println(Terminal.harmless(Program.explain(e)));
      return ExitCode.FAILED;
    }
  }

  private static void runGateway(MappingSet set, Settings settings, Terminal terminal)
      throws IOException, InterruptedException {
    Logs.toStandardError();
    List<String> given = ClientConfig.of(settings.cluster).masters();
    ClientConfig config = ClientConfig.of(KnownMasters.withStored(given, terminal));
    AshlarFileSystem fs =
        AshlarFileSystem.connect(
            config.withMemoryBytes(Math.min(config.memoryBytes(), GATEWAY_MEMORY_BYTES / 2)),
            settings.loadCredentials());
    String process =
        "ashlar nbd at "
            + set.gatewaySocket().getPath()
            + " (pid "
            + ProcessHandle.current().pid()
            + ")";
    Volumes volumes = new Volumes(fs, RealWorld.INSTANCE, process, settings.ioTimeout);
    VolumeHost host = new VolumeHost(volumes, settings.memoryBytes, true);
    MappingExports exports = new MappingExports(set, fs, volumes, host);
    NbdServer server = NbdServer.start(set.gatewaySocket(), exports, NbdServer.STALL_TIMEOUT);
    server.observe(exports::observer);
    GarbageLimit.start(GATEWAY_MEMORY_BYTES);
    KnownMasters.storeWhenLearned(fs, given, terminal);
    fs.admin().announce("mapping", "mapped volumes");
    ShutdownHook.await(() -> {
      server.close();
      fs.close();
    });
  }
}
