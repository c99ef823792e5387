package dev.ashlar.block.mapping;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.block.command.VolumeAction;
import dev.ashlar.block.nbd.NbdServer;
import dev.ashlar.block.nbd.SpaceWaiters;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.process.BackgroundProcess;
import dev.ashlar.cli.process.GarbageLimit;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.cli.remote.KnownMasters;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.apache.commons.cli.Option;

/** The hidden commands that run the two processes of a {@link MappingSet}. */
public final class MappingProcesses {
  public static final Set<String> COMMANDS =
      Set.of(ProcessCommands.SUPERVISOR, ProcessCommands.GATEWAY);

  /** Sizes the buffers of requests, the client's pools and the garbage, but no cache. */
  static final long GATEWAY_MEMORY_BYTES = 96L << 20;

  static final Option IO_TIMEOUT =
      VolumeAction.option(
          "io-timeout",
          "DURATION",
          "how long I/O waits for the cluster or the gateway; default 10min");
  static final Option LOG =
      VolumeAction.option("log", "FILE", "default ~/.local/state/ashlar/mappings.log");

  private static final String READY = "Ready";
  private static final String SEPARATOR = "\0";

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
      List<String> values = new ArrayList<>(MappingSettings.of(in).arguments());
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
    MappingSettings.parse(saved).requireCredentials();
    Path log = Logs.prepareFile(Path.of(saved.getLast()));
    List<String> command = ProcessCommands.supervisor(set, saved);
    var _ = IoFlusher.mark(); // the supervisor reports a failure
    if (BackgroundProcess.start("mapping", "supervisor", command, READY::equals, _ -> {}, terminal)
        != ExitCode.GOOD) {
      throw new FailedException("The supervisor did not start; see " + log);
    }
  }

  /** Returns the exit code. */
  public static int run(List<String> arguments, Terminal terminal) {
    MappingSet set = new MappingSet(Path.of(arguments.get(1)));
    MappingSettings settings = MappingSettings.parse(arguments.subList(2, arguments.size()));
    try {
      if (arguments.getFirst().equals(ProcessCommands.GATEWAY)) {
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

  private static void runGateway(MappingSet set, MappingSettings settings, Terminal terminal)
      throws IOException, InterruptedException {
    Logs.toStandardError();
    List<String> given = ClientConfig.of(settings.cluster()).masters();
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
    VolumeService volumes =
        new VolumeService(fs, RealWorld.INSTANCE, process, settings.ioTimeout());
    VolumeHost host = new VolumeHost(volumes, settings.memoryBytes(), true);
    SpaceWaiters spaceWaiters = new SpaceWaiters();
    MappingExports exports = new MappingExports(set, fs, volumes, host, spaceWaiters);
    NbdServer server = NbdServer.startForMappings(set.gatewaySocket(), exports, spaceWaiters);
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
