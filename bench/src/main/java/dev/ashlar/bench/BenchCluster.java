package dev.ashlar.bench;

import dev.ashlar.bench.Testbed.Timed;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.launcher.local.ClusterDirectory;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Stream;

/** A local multi-process cluster for benchmarks, controlled through {@code bin/ashlar}. */
sealed class BenchCluster extends Testbed permits HostCluster, ReferenceCluster {
  private static final double MIB = 1 << 20;

  /** The maximum number of ports that a cluster uses. */
  static final int PORTS = 60;

  /** Credentials poll their directory until they are collected, and would warn of its removal. */
  private static final Logger CREDENTIALS_LOG = Logger.getLogger(Credentials.class.getName());

  static {
    CREDENTIALS_LOG.setLevel(Level.SEVERE);
  }

  private final String program;
  private final List<String> settings;
  private final String address;
  private final List<String> mapped = new CopyOnWriteArrayList<>();

  BenchCluster(String program, Path dir, List<String> settings, String address) {
    super(dir);
    this.program = program;
    this.settings = settings;
    this.address = address;
  }

  static BenchCluster start(Settings s) throws IOException {
    return start(s, List.of());
  }

  /**
   * @param options further options of {@code ashlar up}
   */
  static BenchCluster start(Settings s, List<String> options) throws IOException {
    List<String> settings =
        List.of(
            "--processes",
            "--detach",
            "--masters",
            "" + s.masters(),
            "--servers",
            "" + s.servers(),
            "--policy",
            s.policy(),
            "--down-after", // a server that a benchmark kills must not be rebuilt meanwhile
            "30m",
            "--port",
            "" + s.port());
    settings = Stream.concat(settings.stream(), options.stream()).toList();
    StringBuilder address = new StringBuilder();
    for (int m = 0; m < s.masters(); m++) {
      address.append(m == 0 ? "" : ",").append("127.0.0.1:").append(s.port() + m);
    }
    BenchCluster cluster = new BenchCluster(s.program(), s.dir(), settings, address.toString());
    try {
      cluster.up();
    } catch (IOException e) {
      try {
        cluster.close(); // a start that timed out may have left processes
      } catch (IOException more) {
        e.addSuppressed(more);
      }
      throw e;
    }
    return cluster;
  }

  void up() throws IOException {
    Leftovers.add(this);
    List<String> command = new ArrayList<>(List.of("up", "--dir", dir.toString()));
    command.addAll(settings);
    run(command.toArray(String[]::new));
  }

  /** Connects as the administrator. */
  AshlarFileSystem connect() throws IOException {
    return AshlarFileSystem.connect(
        ClientConfig.of(address),
        adminDirectory().isEmpty() ? null : Credentials.load(Path.of(adminDirectory())));
  }

  /**
   * Runs operations in this process, and returns their rate, their latency and the cost of each.
   *
   * @param unit names an operation in the figures
   */
  Result measure(String name, String unit, int threads, int count, Parallel.Operation operation)
      throws IOException {
    ResourceUsage servers = usage();
    ResourceUsage own = ResourceUsage.ofCurrentProcess();
    Result rate = Parallel.run(threads, count, operation).into(Result.of(name));
    return usage()
        .since(servers)
        .addPerOperation(
            rate, unit, count, ResourceUsage.ofCurrentProcess().since(own).cpuSeconds());
  }

  Result memory(String name) throws IOException {
    ResourceUsage usage = usage();
    return Result.of(name)
        .with("rss-MiB", usage.residentBytes() / MIB)
        .with("pss-MiB", usage.proportionalBytes() / MIB);
  }

  private String adminDirectory() {
    return settings.contains("--secure") ? dir.resolve("credentials/admin").toString() : "";
  }

  String address() {
    return address;
  }

  /** Returns the resource usage of all running server processes. */
  ResourceUsage usage() throws IOException {
    return ResourceUsage.of(pids(), dir);
  }

  /** All servers, and the maintenance processes of the masters. */
  List<Long> pids() throws IOException {
    return new ClusterDirectory(dir)
        .processes().values().stream()
            .flatMap(server -> Stream.concat(Stream.of(server), server.children()))
            .map(ProcessHandle::pid)
            .toList();
  }

  /** SIGKILL; completes when the process is gone, and its ports are free. */
  CompletableFuture<?> kill(String name) throws IOException {
    ProcessHandle process = process(name);
    process.destroyForcibly();
    return process.onExit().orTimeout(COMMAND_SECONDS, TimeUnit.SECONDS);
  }

  /** Sends a signal, STOP or CONT, to a server. */
  void signal(String name, String signal) throws IOException {
    execute(List.of("kill", "-" + signal, "" + process(name).pid()));
  }

  ProcessHandle process(String name) throws IOException {
    ProcessHandle process = new ClusterDirectory(dir).processes().get(name);
    if (process == null) {
      throw new IOException(name + " does not run: see logs/" + name + ".log in " + dir);
    }
    return process;
  }

  void destroyDisk(String path) throws IOException {
    // Renamed first, so that a running server cannot add files during the deletion.
    execute(List.of("mv", path, path + ".destroyed"));
    execute(List.of("rm", "-r", path + ".destroyed"));
  }

  /** Runs an {@code ashlar} command, discards its output, and throws if it fails. */
  Timed run(String... arguments) throws IOException {
    List<String> command = new ArrayList<>(List.of(program));
    command.addAll(List.of(arguments));
    return execute(command);
  }

  /** Stops all processes; {@link #up} starts them again. */
  void down() throws IOException {
    run("down", "--dir", dir.toString());
  }

  /** Returns a second cluster, on other ports, whose servers share one process. */
  BenchCluster inOneProcess(Settings s) {
    int port = s.port() + PORTS;
    return new BenchCluster(
        program,
        dir.resolveSibling(dir.getFileName() + "-one"),
        List.of(
            "--detach", "--servers", "" + s.servers(), "--policy", s.policy(), "--port", "" + port),
        "127.0.0.1:" + port);
  }

  /** A cluster on other ports, with this value of --http. It starts with {@link #up}. */
  static BenchCluster withHttp(Settings s, int port, String http) {
    return new BenchCluster(
        s.program(),
        s.dir().resolveSibling(s.dir().getFileName() + "-" + port),
        List.of(
            "--processes",
            "--detach",
            "--masters=" + s.masters(),
            "--servers=" + s.servers(),
            "--policy=" + s.policy(),
            "--port=" + port,
            "--http=" + http),
        "127.0.0.1:" + port);
  }

  void delete() throws IOException {
    LocalFiles.delete(dir);
  }

  Path mountPoint() {
    return dir.resolve("mount").toAbsolutePath();
  }

  boolean isMounted() throws IOException {
    return MountEntry.all().stream()
        .anyMatch(mount -> mount.point().equals(mountPoint().toString()));
  }

  static int freePort() throws IOException {
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return free.getLocalPort();
    }
  }

  Path mappings() {
    return dir.resolve("m").toAbsolutePath();
  }

  /** Returns the device of a volume, which is unmapped when the cluster is closed. */
  Path map(String volume) throws IOException {
    Path link = dir.resolve(volume);
    run("volume", "map", volume, "--link=" + link, "--log=" + dir.resolve("mappings.log"));
    mapped.add(volume);
    return link.toRealPath();
  }

  @Override
  Map<String, String> environment() {
    return Map.of(
        "ASHLAR_CLUSTER",
        address,
        "ASHLAR_MAPPINGS",
        mappings().toString(),
        Credentials.VARIABLE,
        adminDirectory());
  }

  @Override
  public void remove() throws IOException {
    for (String volume : mapped) {
      run("volume", "unmap", "--force", volume);
    }
    if (isMounted()) {
      run("umount", "--force", mountPoint().toString());
    }
    down();
    delete();
  }
}
