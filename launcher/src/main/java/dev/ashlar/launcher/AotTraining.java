package dev.ashlar.launcher;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.process.JavaCommand;
import dev.ashlar.cli.process.JavaCommand.Kind;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.host.server.HttpOption;
import dev.ashlar.launcher.local.ClusterDirectory;
import dev.ashlar.launcher.local.ClusterSettings;
import dev.ashlar.launcher.local.EmbeddedCluster;
import dev.ashlar.launcher.local.FreePorts;
import dev.ashlar.launcher.local.LocalCluster;
import dev.ashlar.launcher.local.LocalCredentials;
import dev.ashlar.launcher.local.LocalHttp;
import dev.ashlar.launcher.local.LocalServers;
import dev.ashlar.launcher.local.Readiness;
import dev.ashlar.launcher.local.ServerSettings;
import dev.ashlar.launcher.local.UpCommand;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The training run that records the JVM's AOT caches (JEP 483), on a small temporary cluster. A JVM
 * loads its whole cache at start, so each {@link Kind} of process gets its own: one master, one
 * chunk server and the commands run in separate processes. The other servers run in this process,
 * whose cache the start script records.
 */
final class AotTraining implements AutoCloseable {
  static final String COMMAND = "rehearse";
  private static final int MASTERS = 3;
  private static final int SERVERS = 3;
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private final Path caches;
  private final ClusterDirectory directory;
  private final List<Process> processes = new ArrayList<>();

  private AotTraining(Path caches) throws IOException {
    this.caches = caches;
    this.directory = new ClusterDirectory(Files.createTempDirectory(caches, "rehearsal"));
  }

  /**
   * @param arguments the directory for the caches; or, in the process that runs the commands, a
   *     scratch directory and the cluster's address
   */
  static int run(List<String> arguments, Terminal terminal) {
    try {
      switch (arguments.size()) {
        case 1 -> {
          try (AotTraining training = new AotTraining(Path.of(arguments.getFirst()))) {
            training.train(terminal);
            training.trainSecure(terminal);
          }
        }
        case 2 ->
            TrainingCommands.run(arguments.getLast(), Path.of(arguments.getFirst()), terminal);
        default -> throw new FailedException("Name the directory for the caches of classes");
      }
      return ExitCode.GOOD;
    } catch (IOException e) {
      terminal.err().println("ashlar rehearse: " + Program.explain(e));
      return ExitCode.FAILED;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return ExitCode.FAILED;
    }
  }

  private void train(Terminal terminal) throws IOException, InterruptedException {
    directory.create();
    ClusterSettings settings = settings(MASTERS, false);
    Logs.toFile(directory.log(LocalCluster.EMBEDDED));
    LocalServers members = new LocalServers(directory, settings);
    LocalServers.Member master = members.masters().getFirst();
    LocalServers.Member server = members.servers().getFirst();
    Process masterProcess = record(Kind.MASTER, members.arguments(master));
    Process serverProcess = record(Kind.SERVER, members.arguments(server));
    List<LocalServers.Member> others =
        members.all().stream().filter(m -> !m.equals(master) && !m.equals(server)).toList();
    try (EmbeddedCluster _ =
        EmbeddedCluster.start(directory, others, false, LocalHttp.ANY_PORT, terminal)) {
      Readiness.await(
          settings,
          null,
          () -> masterProcess.isAlive() && serverProcess.isAlive() ? "" : "A server has ended");
      // The recorded master first follows, then leads.
      transferLeadership(members.masters().getLast(), settings, terminal);
      TrainingCommands.run(settings.address(), directory.root(), terminal);
      transferLeadership(master, settings, terminal);
      installCache(
          Kind.LIGHT,
          record(Kind.LIGHT, List.of(COMMAND, directory.root().toString(), settings.address())));
      TrainingGateway.run(settings.address());
      TrainingRebuild.run(settings.address(), directory.disk(server.name(), 1));
      masterProcess.destroy();
      serverProcess.destroy();
    }
    installCache(Kind.MASTER, masterProcess);
    installCache(Kind.SERVER, serverProcess);
  }

  private void trainSecure(Terminal terminal) throws IOException, InterruptedException {
    ClusterDirectory secure = new ClusterDirectory(directory.root().resolve("secure"));
    secure.create();
    ClusterSettings settings = settings(1, true);
    LocalCredentials credentials = new LocalCredentials(secure, settings);
    credentials.provide();
    try (EmbeddedCluster _ =
        EmbeddedCluster.start(
            secure, new LocalServers(secure, settings).all(), false, HttpOption.OFF, terminal)) {
      Readiness.await(settings, credentials.admin(), () -> "");
      List<String> arguments = List.of(COMMAND, secure.root().toString(), settings.address());
      installCache(
          Kind.SECURE,
          record(Kind.SECURE, arguments, secure.credentials(LocalCredentials.ADMIN).toString()));
    }
  }

  private static ClusterSettings settings(int masters, boolean secure) throws FailedException {
    return new ClusterSettings(
        ClusterSettings.firstNames(masters),
        SERVERS,
        TrainingRebuild.DISKS_PER_SERVER,
        "rs-2-1",
        FreePorts.base(ClusterSettings.PORTS_FOR_MASTERS + SERVERS),
        false,
        UpCommand.DOWN_AFTER,
        ServerSettings.DEFAULT,
        false,
        secure,
        LocalHttp.AUTO);
  }

  /** Transfers leadership. A failure only leaves some classes out of a cache. */
  private static void transferLeadership(
      LocalServers.Member master, ClusterSettings settings, Terminal terminal) {
    String[] command = {"masters", "transfer", master.name(), "--cluster", settings.address()};
    var _ = Commands.program(terminal).run(command);
  }

  private Process record(Kind kind, List<String> arguments) throws IOException {
    return record(kind, arguments, "");
  }

  private Process record(Kind kind, List<String> arguments, String credentials) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder(JavaCommand.recording(kind, directory.root(), arguments));
    builder.environment().put(Credentials.VARIABLE, credentials);
    Process process = builder.inheritIO().start();
    processes.add(process);
    return process;
  }

  /** Waits for a process to write its cache on exit, and installs the cache if it is complete. */
  private void installCache(Kind kind, Process process) throws IOException, InterruptedException {
    if (!process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS) || process.exitValue() != 0) {
      throw new FailedException(kind.cache(caches) + " could not be recorded");
    }
    AtomicFile.install(kind.cache(directory.root()), kind.cache(caches));
  }

  @Override
  public void close() throws IOException {
    for (Process process : processes) {
      process.descendants().forEach(ProcessHandle::destroyForcibly); // the JVM that writes a cache
      process.destroyForcibly();
    }
    LocalFiles.delete(directory.root());
  }
}
