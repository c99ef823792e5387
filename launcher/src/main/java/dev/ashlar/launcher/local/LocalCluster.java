package dev.ashlar.launcher.local;

import dev.ashlar.cli.Durations;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.ProgramInfo;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.fill.UsedData;
import dev.ashlar.cli.output.ProgressNotice;
import dev.ashlar.cli.process.JavaCommand;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.host.server.BusyWorkload;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Starts and supervises a local cluster: in this process, in one background process, or in one
 * process per server. Not thread-safe.
 */
public final class LocalCluster {
  /** The name of the pid file of a single-process cluster. */
  public static final String EMBEDDED = "ashlar";

  /** The system property that marks the background process. Its settings are already validated. */
  static final String BACKGROUND = "ashlar.background";

  private static final JavaCommand.Memory EMBEDDED_MEMORY = new JavaCommand.Memory(1024, 64, 1024);

  /** Chunk servers are started after this time even if a master does not listen yet. */
  private static final Duration MASTER_LISTEN_TIMEOUT = Duration.ofSeconds(5);

  private final ClusterDirectory directory;
  private ClusterSettings settings;
  private final Terminal terminal;

  /** Why a previously formed cluster is not fully ready; empty if it is. */
  private String startFailure = "";

  private String defaultPolicy = "";

  /** Whether a start needs only the masters. */
  private boolean recovering;

  /** How long a start may make no progress. */
  private Duration timeout = Readiness.STALL_LIMIT;

  public LocalCluster(ClusterDirectory directory, ClusterSettings settings, Terminal terminal) {
    this.directory = directory;
    this.settings = settings;
    this.terminal = terminal;
  }

  /**
   * The result of {@link #start}: the processes or embedded servers that {@link #supervise}
   * supervises.
   *
   * @param leave whether the command returns at once
   */
  public record Started(
      boolean leave, Map<String, Process> processes, @Nullable EmbeddedCluster embedded) {}

  void setTimeout(Duration timeout) {
    this.timeout = timeout;
  }

  /** Starts the missing servers, but does not depend on a chunk server that is broken or silent. */
  void startForRecovery() throws IOException, InterruptedException {
    recovering = true;
    var _ = start(true);
  }

  /** Starts the missing servers and waits until the cluster is ready. */
  public Started start(boolean detach) throws IOException, InterruptedException {
    Map<String, ProcessHandle> running = directory.processes();
    running.remove(LocalS3.NAME);
    boolean oneProcess = running.containsKey(EMBEDDED);
    if (settings.processes() ? oneProcess : !oneProcess && !running.isEmpty()) {
      throw new FailedException(
          "The cluster in "
              + directory.root()
              + " is already running "
              + (oneProcess ? "in one process" : "in separate processes")
              + ": stop it with "
              + command("down")
              + " first");
    }
    if (!running.isEmpty()) {
      ClusterSettings current = ClusterSettings.load(directory.settings());
      refuseWhileRunning(settings.secure() && !current.secure(), "TLS", "--secure");
      refuseWhileRunning(
          settings.each().busy() && !current.each().busy(), "clients of its own", "--busy");
    }
    credentials().provide();
    List<LocalServers.Member> missing =
        oneProcess
            ? List.of()
            : members().all().stream().filter(m -> !running.containsKey(m.name())).toList();
    if (missing.isEmpty()) {
      boolean changed = !settings.equals(ClusterSettings.load(directory.settings()));
      settings.store(directory.settings());
      terminal.out().println("The cluster in " + directory.root() + " is already running.");
      if (changed) {
        terminal
            .out()
            .println(
                "The new settings take effect after "
                    + command("down")
                    + " and "
                    + command("up")
                    + ".");
      }
      printUsage();
      return new Started(true, Map.of(), null);
    }
    Processes.requireFreePorts(
        missing.stream()
            .filter(m -> m.master() || !recovering)
            .flatMap(m -> m.ports().stream())
            .toList());
    new LocalHttp(settings)
        .requireAvailable(missing.stream().map(LocalServers.Member::name).toList());
    List<Integer> wiped =
        settings.formed() ? MasterDirectories.wiped(directory, settings) : List.of();
    settings.store(directory.settings());
    Started started =
        settings.processes() ? separate(running, wiped, detach) : oneProcess(wiped, detach);
    if (!settings.formed()) {
      settings = settings.withFormed();
      settings.store(directory.settings());
    }
    if (!startFailure.isEmpty()) {
      terminal.err().println("ashlar up: " + startFailure);
      terminal
          .err()
          .println(
              "The other servers are still running. Fix the problem, then run "
                  + (settings.processes() ? "" : command("down") + " and ")
                  + command("up")
                  + " again.");
      printUsage();
      return started;
    }
    terminal
        .out()
        .println(
            (running.isEmpty()
                    ? ""
                    : "Started " + String.join(", ", started.processes.keySet()) + ". ")
                + (recovering ? "The masters are ready: " : "The cluster is ready: ")
                + composition()
                + ", data in "
                + directory.root()
                + ".");
    printUsage();
    return started;
  }

  private void refuseWhileRunning(boolean added, String feature, String flag)
      throws FailedException {
    if (added) {
      throw new FailedException(
          "The cluster is running without "
              + feature
              + ": stop it with "
              + command("down")
              + " before using "
              + flag);
    }
  }

  /** Creates the stored parts of {@code --busy}, if the cluster is ready. */
  void makeBusy() throws IOException {
    if (startFailure.isEmpty()) {
      try (AshlarFileSystem fs = credentials().connect()) {
        BusyWorkload.prepare(fs);
      }
      terminal
          .out()
          .println(
              "The cluster is busy: / has a watcher, a quota and the snapshot 'busy', the volume 'busy' is attached, and a backup is pinned.");
    }
  }

  /** Creates the content and the history of {@code --used}, after the first start. */
  void makeUsed() throws IOException, InterruptedException {
    int percent;
    try (AshlarFileSystem fs = credentials().connect()) {
      UsedHardware.prepare(fs, directory, settings);
      percent = UsedData.percentFull(fs.statfs());
    }
    terminal
        .out()
        .println(
            "The cluster is used: it is "
                + percent
                + "% full, and a disk has been replaced. 'ashlar fill --verify' checks its data.");
  }

  /** Starts the S3 gateway if it is wanted now or was before, and the cluster is ready. */
  void startS3(boolean wanted) throws IOException, InterruptedException {
    LocalS3 s3 = new LocalS3(directory, settings);
    if ((wanted || s3.wasUsed()) && startFailure.isEmpty()) {
      s3.start(terminal.out());
    }
  }

  private LocalCredentials credentials() {
    return new LocalCredentials(directory, settings);
  }

  private LocalServers members() {
    return new LocalServers(directory, settings);
  }

  private Started separate(Map<String, ProcessHandle> running, List<Integer> wiped, boolean detach)
      throws IOException, InterruptedException {
    Map<String, Process> processes = new LinkedHashMap<>();
    try {
      for (int i : wiped) {
        terminal
            .out()
            .println(
                settings.masterNames().get(i - 1)
                    + " lost its data directory and is being replaced by a new master.");
      }
      List<String> late = wiped.stream().map(i -> settings.masterNames().get(i - 1)).toList();
      launch(
          members().all().stream()
              .filter(m -> !running.containsKey(m.name()) && !late.contains(m.name()))
              .toList(),
          processes);
      for (int i : wiped) {
        String old = settings.masterNames().get(i - 1);
        settings = settings.withNewMaster(i);
        credentials().provide();
        processes.putAll(startReplacement(i, old));
        settings.store(directory.settings());
      }
      awaitReady(processes);
      return new Started(detach, processes, null);
    } catch (Throwable e) {
      if (!settings.formed()) {
        stop(processes);
      }
      throw e;
    }
  }

  /** Starts a replacement for a lost master, and stops it if the other masters do not accept it. */
  private Map<String, Process> startReplacement(int index, String old)
      throws IOException, InterruptedException {
    Map<String, Process> fresh = new LinkedHashMap<>();
    try {
      launch(List.of(members().joining(index)), fresh);
      MasterDirectories.replace(
          settings, credentials().admin(), index, old, () -> describeExited(fresh));
      return fresh;
    } catch (Throwable e) {
      stop(fresh);
      throw e;
    }
  }

  /**
   * Waits until the cluster is ready. A previously formed cluster keeps running with the servers
   * that did start, because their data may be needed.
   */
  private void awaitReady(Map<String, Process> processes) throws IOException, InterruptedException {
    Map<String, Process> needed = new LinkedHashMap<>(processes);
    if (recovering) {
      settings.serverNames().forEach(needed::remove);
    }
    try {
      defaultPolicy =
          Readiness.await(
              settings,
              recovering,
              timeout,
              credentials().admin(),
              () -> describeExited(needed),
              new ProgressNotice(terminal));
    } catch (FailedException e) {
      boolean gone =
          !processes.isEmpty() && processes.values().stream().noneMatch(Process::isAlive);
      if (!settings.formed() || gone) {
        throw e;
      }
      startFailure = String.valueOf(e.getMessage());
    }
  }

  /** Starts the masters first: they take longest, and chunk servers cannot work without them. */
  private void launch(List<LocalServers.Member> toStart, Map<String, Process> processes)
      throws IOException, InterruptedException {
    List<LocalServers.Member> masters =
        toStart.stream().filter(LocalServers.Member::master).toList();
    start(masters, processes);
    Processes.awaitPorts(
        masters.stream().map(m -> m.ports().getFirst()).toList(),
        MASTER_LISTEN_TIMEOUT,
        () -> describeExited(processes));
    start(toStart.stream().filter(m -> !m.master()).toList(), processes);
  }

  private void start(List<LocalServers.Member> toStart, Map<String, Process> processes)
      throws IOException {
    for (LocalServers.Member m : toStart) {
      Files.deleteIfExists(directory.pid(m.name()));
      processes.put(m.name(), Processes.start(members().process(m), directory.console(m.name())));
    }
  }

  private Started oneProcess(List<Integer> wiped, boolean detach)
      throws IOException, InterruptedException {
    if (!wiped.isEmpty()) {
      throw new FailedException(
          settings.masterNames().get(wiped.getFirst() - 1)
              + " lost its data directory and cannot rejoin: '"
              + ProgramInfo.COMMAND
              + " up --dir "
              + directory.root()
              + " --processes --detach' replaces it with a new master");
    }
    if (detach) {
      return background();
    }
    EmbeddedCluster embedded = startEmbedded();
    try {
      awaitReady(Map.of());
      return new Started(false, Map.of(), embedded);
    } catch (Throwable e) {
      embedded.close();
      throw e;
    }
  }

  private EmbeddedCluster startEmbedded() throws IOException, InterruptedException {
    Logs.toFile(directory.log(EMBEDDED));
    return EmbeddedCluster.start(
        directory,
        members().all(),
        settings.formed(),
        new LocalHttp(settings).shared(),
        timeout,
        terminal);
  }

  private Started background() throws IOException, InterruptedException {
    Files.deleteIfExists(directory.pid(EMBEDDED));
    List<String> command =
        JavaCommand.server(
            JavaCommand.Kind.FULL,
            EMBEDDED_MEMORY,
            List.of(
                "up", "--dir", directory.root().toString(), "--timeout", Durations.exact(timeout)));
    command.add(command.indexOf("-cp"), "-D" + BACKGROUND + "=true");
    Map<String, Process> process =
        Map.of(EMBEDDED, Processes.start(command, directory.console(EMBEDDED)));
    try {
      awaitReady(process);
      return new Started(true, Map.of(), null);
    } catch (Throwable e) {
      stop(process);
      throw e;
    }
  }

  /**
   * Runs in the process that {@link #background} starts. The parent has validated the settings, and
   * waits for readiness.
   */
  int serveInBackground() throws IOException, InterruptedException {
    EmbeddedCluster embedded = startEmbedded();
    ShutdownHook.await(embedded);
    return ExitCode.GOOD;
  }

  private String describeExited(Map<String, Process> processes) {
    for (Map.Entry<String, Process> e : processes.entrySet()) {
      if (!e.getValue().isAlive()) {
        String words = Processes.tail(directory.console(e.getKey()));
        return e.getKey()
            + " exited with code "
            + e.getValue().exitValue()
            + (words.isEmpty() ? "" : " (" + words + ")")
            + "; its log is "
            + directory.log(e.getKey());
      }
    }
    return "";
  }

  private static void stop(Map<String, Process> processes) throws IOException {
    Map<String, ProcessHandle> handles = new LinkedHashMap<>();
    processes.forEach((name, p) -> handles.put(name, p.toHandle()));
    DownCommand.stop(handles);
  }

  private String composition() {
    return Plural.of(settings.masterNames().size(), "master")
        + ", "
        + Plural.of(settings.servers(), "chunk server")
        + (settings.disks() == 1 ? "" : " with " + Plural.of(settings.disks(), "disk") + " each")
        + ", "
        + defaultPolicy
        + (settings.processes() ? ", separate processes" : ", one process")
        + (settings.secure() ? ", mutual TLS" : "");
  }

  private String command(String verb) {
    return ShellWords.command(format(verb), directory.root());
  }

  /** A command for this cluster, with a place for its directory. */
  private String format(String verb) {
    return ProgramInfo.commandFormat(verb)
        + (directory.equals(ClusterDirectory.of(ClusterDirectory.DEFAULT)) ? "" : " --dir %s");
  }

  private void printUsage() throws IOException {
    String admin = ShellWords.quote(directory.credentials(LocalCredentials.ADMIN).toString());
    terminal
        .out()
        .println(
            "  Use it:   "
                + ProgramInfo.COMMAND
                + " ls --cluster "
                + settings.address()
                + (settings.secure() ? " --credentials " + admin : ""));
    terminal
        .out()
        .println(
            "  or set:   export ASHLAR_CLUSTER="
                + settings.address()
                + (settings.secure() ? " ASHLAR_CREDENTIALS=" + admin : ""));
    String login =
        settings.secure()
            ? " (log in with " + ShellWords.command(ProgramInfo.commandFormat("console")) + ")"
            : "";
    new LocalHttp(settings)
        .console(credentials().admin())
        .ifPresent(url -> terminal.out().println("  Console:  " + url + login));
    terminal.out().println("  Stop it:  " + ShellWords.line(format("down"), directory.root()));
    terminal.out().flush();
  }

  /** Supervises the started servers until this process is stopped or all of them have exited. */
  int supervise(Started started) throws InterruptedException {
    if (started.leave) {
      return startFailure.isEmpty() ? ExitCode.GOOD : ExitCode.FAILED;
    }
    terminal.out().println("Running until Ctrl-C.");
    terminal.out().flush();
    LocalS3 s3 = new LocalS3(directory, settings);
    EmbeddedCluster embedded = started.embedded;
    if (embedded != null) {
      ShutdownHook.await(() -> {
        try (embedded) {
          s3.stop();
        }
      });
      return ExitCode.GOOD;
    }
    new WorkerThread("watch").start(() -> watch(started.processes));
    ShutdownHook.await(() -> {
      s3.stop();
      stop(started.processes);
    });
    return ExitCode.GOOD;
  }

  /** Reports processes that exit, and ends this process after the last one. */
  private void watch(Map<String, Process> processes) {
    processes.forEach((name, process) -> {
      var _ =
          process
              .onExit()
              .thenAccept(p ->
                  terminal
                      .err()
                      .println(
                          "ashlar up: "
                              + name
                              + " exited with code "
                              + p.exitValue()
                              + "; "
                              + ShellWords.command(format("up") + " --detach", directory.root())
                              + " restarts it."));
    });
    boolean good = true;
    for (Process p : processes.values()) {
      good &= p.onExit().join().exitValue() == ExitCode.GOOD;
    }
    if (!good) {
      Runtime.getRuntime().halt(ExitCode.FAILED); // the shutdown hook would exit with 0
    }
    System.exit(ExitCode.GOOD);
  }
}
