package dev.ashlar.cluster;

import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.host.server.BusyWorkload;
import dev.ashlar.launcher.local.ClusterDirectory;
import dev.ashlar.launcher.local.ClusterSettings;
import dev.ashlar.launcher.local.EmbeddedCluster;
import dev.ashlar.launcher.local.LocalServers;
import dev.ashlar.launcher.local.Readiness;
import dev.ashlar.launcher.local.ServerSettings;
import dev.ashlar.launcher.local.UpCommand;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.torture.Await;
import dev.ashlar.torture.ErrorLogScanner;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A cluster in a temporary directory, as {@code ashlar up} makes it. Tests that kill, pause or
 * inspect servers {@linkplain #start start} a process for each; the others {@linkplain #embedded
 * embed} them in this JVM, which costs far less.
 */
final class LocalCluster implements AutoCloseable {
  private static final Duration START_LIMIT = Duration.ofSeconds(90);
  private static final int PORTS = 40;

  /** The base ports that this JVM has handed out, because tests start clusters in parallel. */
  private static final Set<Integer> TAKEN = ConcurrentHashMap.newKeySet();

  /** The offset of the first master's Raft port from the base port. */
  private static final int FIRST_RAFT = 5;

  /** The offset of the first chunk server's port from the base port. */
  private static final int FIRST_SERVER = 10;

  private final Path dir;
  private final int port;
  private final List<String> settings;
  private EmbeddedCluster embedded;

  private LocalCluster(Path dir, int port, List<String> settings) {
    this.dir = dir;
    this.port = port;
    this.settings = settings;
  }

  /**
   * Starts a busy cluster.
   *
   * @param more further flags of {@code up}
   */
  static LocalCluster start(int masters, int servers, String policy, String... more)
      throws IOException {
    return start(List.of("--busy", "--processes"), masters, servers, policy, more);
  }

  /** Starts a busy cluster with one master in a single process, for tests that read its log. */
  static LocalCluster startOneProcess(int servers, String policy, String... more)
      throws IOException {
    return start(List.of("--busy"), 1, servers, policy, more);
  }

  /** Starts a used cluster with one master, and a process for each server. */
  static LocalCluster startUsed(int servers, int disks, String policy, String... more)
      throws IOException {
    return start(List.of("--used", "--processes", "--disks", "" + disks), 1, servers, policy, more);
  }

  /** Starts a cluster without the busy workload, for tests that need it empty. */
  static LocalCluster startEmpty(int masters, int servers, String policy, String... more)
      throws IOException {
    return start(List.of("--processes"), masters, servers, policy, more);
  }

  private static LocalCluster start(
      List<String> firstStartFlags, int masters, int servers, String policy, String... more)
      throws IOException {
    List<String> settings =
        new ArrayList<>(
            List.of("--masters", "" + masters, "--servers", "" + servers, "--policy", policy));
    settings.addAll(List.of(more));
    LocalCluster cluster =
        new LocalCluster(Files.createTempDirectory("ashlar-cluster"), freePorts(), settings);
    try {
      cluster.up(firstStartFlags);
    } catch (Throwable t) {
      t.addSuppressed(new AssertionError(cluster.logs()));
      cluster.close();
      throw t;
    }
    return cluster;
  }

  /** Starts a busy cluster with one master and its maintenance jobs in this JVM. */
  static LocalCluster embedded(int servers, String policy) throws IOException {
    return embedded(servers, policy, Map.of());
  }

  /**
   * @param flags further flags of {@code up}, such as {@code capacity}
   */
  static LocalCluster embedded(int servers, String policy, Map<String, String> flags)
      throws IOException {
    LocalCluster cluster =
        new LocalCluster(
            Files.createTempDirectory("ashlar-cluster"), freePorts(), List.of("--masters", "1"));
    SortedMap<String, String> each = new TreeMap<>(flags);
    each.put(BusyWorkload.NAME, "true");
    ClusterSettings settings =
        new ClusterSettings(
            ClusterSettings.firstNames(1),
            servers,
            /* disks= */ 1,
            policy,
            cluster.port,
            /* processes= */ false,
            UpCommand.DOWN_AFTER,
            new ServerSettings(each),
            /* formed= */ false,
            /* secure= */ false,
            /* http= */ "off");
    try {
      cluster.embed(settings);
    } catch (IOException | InterruptedException | RuntimeException e) {
      cluster.close();
      throw new IOException("The cluster did not start", e);
    }
    return cluster;
  }

  private void embed(ClusterSettings settings) throws IOException, InterruptedException {
    ClusterDirectory directory = new ClusterDirectory(dir);
    directory.create();
    embedded =
        EmbeddedCluster.start(
            directory,
            new LocalServers(directory, settings).all(),
            settings.formed(),
            settings.http(),
            Terminal.ofProcess(System.err, false, false));
    var _ = Readiness.await(settings, null, () -> "");
    makeBusy();
  }

  /** Adds the parts of the busy workload that a test has removed. */
  void makeBusy() throws IOException {
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(address()))) {
      BusyWorkload.prepare(fs);
    }
  }

  /** Starts all processes that are not running. */
  void up() {
    up(List.of());
  }

  /**
   * Starts all processes that are not running.
   *
   * @param more flags for these processes, which also apply to later starts
   */
  void up(List<String> more) {
    tryUp(more).mustSucceed();
  }

  /** Like {@link #up}, but returns the result instead of failing if a process does not start. */
  Shell.Result tryUp(List<String> more) {
    List<String> command =
        new ArrayList<>(List.of("up", "--dir", dir.toString(), "--port", "" + port, "--detach"));
    command.addAll(settings);
    command.addAll(more);
    // The servers inherit the variable. A third of the CPU time of their start would go to C2.
    List<String> shell = new ArrayList<>(List.of("env", "JAVA_TOOL_OPTIONS=" + Shell.JVM_FLAGS));
    shell.addAll(Shell.command(command.toArray(String[]::new)));
    return Shell.run(START_LIMIT, shell);
  }

  void down() {
    Shell.ashlar(START_LIMIT, "down", "--dir", dir.toString()).mustSucceed();
  }

  Path dir() {
    return dir;
  }

  Path disk(int server) {
    return dir.resolve("servers/server-" + server + "/disk-1");
  }

  /** Addresses of all masters, for --cluster. */
  String address() {
    int masters = Integer.parseInt(settings.get(1));
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < masters; i++) {
      text.append(i == 0 ? "" : ",").append("127.0.0.1:").append(port + i);
    }
    return text.toString();
  }

  /** The masters' Raft addresses. */
  List<String> raftAddresses() {
    return IntStream.range(0, Integer.parseInt(settings.get(1)))
        .mapToObj(i -> "127.0.0.1:" + (port + FIRST_RAFT + i))
        .toList();
  }

  AshlarFileSystem connect() throws AshlarException {
    return AshlarFileSystem.connect(ClientConfig.of(address()));
  }

  /** Runs a command against this cluster. */
  Shell.Result run(String... arguments) {
    List<String> command = new ArrayList<>(List.of(arguments));
    command.addAll(1, List.of("--cluster", address()));
    return Shell.quickly(Duration.ofMinutes(3), command.toArray(String[]::new));
  }

  /** Waits for a leader, and returns its name. */
  String leader() {
    List<String> found = new ArrayList<>();
    Await.until(
        "a master leads",
        Duration.ofSeconds(30),
        () -> {
          String status = run("status", "--json").out();
          Matcher m = Pattern.compile("\"leader\" *: *\"([^\"]+)\"").matcher(status);
          return m.find() && found.add(m.group(1));
        });
    return found.getFirst();
  }

  /** Number of the server that has this block of the file's first chunk. */
  int holder(String path, int block) {
    String stat = run("stat", path).mustSucceed().out();
    Matcher m = Pattern.compile("block " + block + " .* 127\\.0\\.0\\.1:(\\d+) ").matcher(stat);
    if (!m.find()) {
      throw new AssertionError("No block " + block + " in " + stat);
    }
    return Integer.parseInt(m.group(1)) - port - FIRST_SERVER + 1;
  }

  void awaitHealthy() {
    run("wait-healthy", "--timeout", "150s", "--data-only").mustSucceed();
  }

  /** Surplus blocks are collected in the background; any other problem fails at once. */
  void mustBeClean() {
    Await.until(
        "surplus blocks are collected",
        Duration.ofSeconds(90),
        () -> {
          Shell.Result fsck = run("fsck", "--verify");
          boolean onlySurplus =
              fsck.out().lines().anyMatch(l -> l.matches("problems +\\d+ unexpected"));
          return !onlySurplus && fsck.mustSucceed().exit() == 0;
        });
  }

  /**
   * The names of all processes that were started. Skips the hidden files, which hold start times.
   */
  private List<String> started() throws IOException {
    Path pids = dir.resolve("pids");
    if (!Files.exists(pids)) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(pids)) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(name -> !name.startsWith("."))
          .sorted()
          .toList();
    }
  }

  long pid(String name) {
    try {
      return Long.parseLong(Files.readString(dir.resolve("pids").resolve(name)).strip());
    } catch (IOException e) {
      throw new AssertionError("No pid of " + name, e);
    }
  }

  /** Sends SIGKILL, and waits until the process is gone. */
  void kill(String name) {
    ProcessHandle process =
        ProcessHandle.of(pid(name)).orElseThrow(() -> new AssertionError(name + " does not run"));
    process.destroyForcibly();
    Await.until(name + " is gone", Duration.ofSeconds(10), () -> !process.isAlive());
  }

  /** Whether the process is alive. One that never started has no pid file. */
  boolean runs(String name) {
    return Files.exists(dir.resolve("pids").resolve(name))
        && ProcessHandle.of(pid(name)).map(ProcessHandle::isAlive).orElse(false);
  }

  /** Whether all processes that were started are alive. */
  boolean isComplete() throws IOException {
    return started().stream().allMatch(this::runs);
  }

  void signal(String name, String signal) {
    Shell.run(Duration.ofSeconds(10), List.of("kill", "-" + signal, "" + pid(name))).mustSucceed();
  }

  static void deleteTree(Path root) throws IOException {
    if (!Files.exists(root)) {
      return;
    }
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    }
  }

  /** Asserts that no process has logged an internal error or exited. */
  void mustHaveMetNoBug() throws IOException {
    try (Stream<Path> logs = Files.list(dir.resolve("logs"))) {
      for (Path log : logs.sorted().toList()) {
        ErrorLogScanner.firstError(log)
            .ifPresent(bug -> {
              throw new AssertionError(log.getFileName() + " has an internal error:\n" + bug);
            });
      }
    }
    for (String name : started()) {
      if (!runs(name)) {
        throw new AssertionError(name + " has ended:\n" + logs());
      }
    }
  }

  /** The last lines of every log, for failure messages. */
  String logs() {
    StringBuilder text = new StringBuilder();
    try (Stream<Path> logs = Files.list(dir.resolve("logs"))) {
      for (Path log : logs.sorted().toList()) {
        List<String> lines = Files.readAllLines(log);
        text.append("== ").append(log.getFileName()).append('\n');
        lines
            .subList(Math.max(0, lines.size() - 15), lines.size())
            .forEach(l -> text.append(l).append('\n'));
      }
    } catch (IOException e) {
      text.append("no logs: ").append(e.getMessage());
    }
    return text.toString();
  }

  @Override
  public void close() throws IOException {
    if (embedded != null) {
      embedded.close();
    }
    for (String name : started()) {
      ProcessHandle.of(pid(name))
          .filter(process -> !process.equals(ProcessHandle.current()))
          .ifPresent(ProcessHandle::destroyForcibly);
    }
    deleteTree(dir);
  }

  /** Returns the first port of a free range below the kernel's ephemeral ports. */
  static int freePorts() throws IOException {
    Random random = new Random();
    for (int attempt = 0; attempt < 100; attempt++) {
      int base = 11000 + random.nextInt(370) * PORTS;
      if (TAKEN.add(base) && allFree(base)) {
        return base;
      }
    }
    throw new IOException("No " + PORTS + " free ports in a row");
  }

  private static boolean allFree(int base) {
    for (int p = base - 1; p < base + PORTS; p++) { // the S3 gateway comes first
      try (ServerSocket s = new ServerSocket()) {
        s.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), p));
      } catch (IOException e) {
        return false; // taken: the caller tries another range
      }
    }
    return true;
  }
}
