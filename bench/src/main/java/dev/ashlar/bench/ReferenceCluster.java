package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.launcher.local.ClusterDirectory;
import dev.ashlar.launcher.local.ClusterSettings;
import dev.ashlar.launcher.local.LocalServers;
import dev.ashlar.launcher.local.Readiness;
import dev.ashlar.launcher.local.ServerSettings;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.message.ClusterStatus;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * The servers and gateways of the reference cluster. Each is started by its own command, as a
 * service is, because {@code ashlar up} would give it a smaller heap.
 */
@NullMarked
final class ReferenceCluster extends BenchCluster {
  private static final long SSD_BYTES = 40L << 30;
  private static final Duration DOWN_AFTER = Duration.ofMinutes(30);
  private static final Duration START_TIMEOUT = Duration.ofMinutes(1);
  private static final Duration POLL = Duration.ofMillis(50);

  private final String program;
  private final ClusterDirectory directory;
  private final ClusterSettings layout;
  private final Map<ProcessHandle, ProcessKind> started = new ConcurrentHashMap<>();
  private volatile boolean stopped;

  private ReferenceCluster(Settings settings, ClusterSettings layout) {
    super(settings.program(), settings.dir(), List.of(), layout.address());
    this.layout = layout;
    program = settings.program();
    directory = new ClusterDirectory(settings.dir().toAbsolutePath());
  }

  /** Starts nothing before {@link #up}. */
  static ReferenceCluster of(Settings settings) throws IOException {
    String ssds = settings.dir().toAbsolutePath().resolve("ssds") + "=" + SSD_BYTES;
    ClusterSettings layout =
        new ClusterSettings(
            ClusterSettings.firstNames(settings.masters()),
            ReferenceSize.HOSTS,
            ReferenceSize.DISKS_PER_HOST,
            ReferenceSize.POLICY,
            settings.port(),
            /* processes= */ true,
            DOWN_AFTER,
            new ServerSettings(new TreeMap<>(Map.of("ssd", ssds))),
            /* formed= */ false,
            /* secure= */ false,
            "auto");
    ReferenceCluster cluster = new ReferenceCluster(settings, layout);
    Leftovers.add(cluster);
    return cluster;
  }

  /** Starts the servers that do not run, and waits until the cluster is ready. */
  @Override
  void up() throws IOException {
    directory.create();
    LocalServers servers = new LocalServers(directory, layout);
    Map<String, Process> fresh = new HashMap<>();
    for (LocalServers.Member member : servers.all()) {
      if (!directory.processes().containsKey(member.name())) {
        ProcessKind kind = member.master() ? ProcessKind.MASTER : ProcessKind.CHUNK_SERVER;
        fresh.put(member.name(), start(kind, member.name(), servers.arguments(member)));
      }
    }
    try {
      var _ = Readiness.await(layout, null, () -> describeExited(fresh));
      awaitFollowers();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("Interrupted");
    }
  }

  /** A master that was killed a moment ago still counts as reachable, so its log must advance. */
  private void awaitFollowers() throws IOException, InterruptedException {
    try (AshlarFileSystem fs = connect()) {
      long target = commitIndexes(fs).getMax();
      long startNs = System.nanoTime();
      while (commitIndexes(fs).getMin() < target) {
        if (System.nanoTime() - startNs > TimeUnit.SECONDS.toNanos(COMMAND_SECONDS)) {
          throw new IOException("A master has not caught up within " + COMMAND_SECONDS + " s");
        }
        Thread.sleep(POLL);
      }
    }
  }

  private static LongSummaryStatistics commitIndexes(AshlarFileSystem fs) throws IOException {
    return fs.admin().status().masters().stream()
        .mapToLong(ClusterStatus.Master::applied)
        .summaryStatistics();
  }

  /** Starts a gateway that listens on loopback, and returns its port. */
  int startGateway(ProcessKind kind, String command) throws IOException {
    int port = freePort();
    Process process = start(kind, command, List.of(command, "--listen=127.0.0.1:" + port));
    await(command, process, () -> Files.readString(console(command)).contains("Serving "));
    return port;
  }

  /** Kills the masters, and deletes their directories. Returns those. */
  List<Path> destroyMasters() throws IOException {
    List<ProcessHandle> masters = live(ProcessKind.MASTER).toList();
    masters.forEach(ProcessHandle::destroyForcibly);
    masters.forEach(
        master -> master.onExit().orTimeout(START_TIMEOUT.toSeconds(), TimeUnit.SECONDS).join());
    List<Path> directories = layout.masterNames().stream().map(directory::master).toList();
    for (Path each : directories) {
      LocalFiles.delete(each);
    }
    return directories;
  }

  void mount() throws IOException {
    Path point = Files.createDirectories(mountPoint());
    Process process =
        start(ProcessKind.MOUNT, "mount", List.of("mount", point.toString(), "--foreground"));
    await("mount", process, this::isMounted);
  }

  private synchronized Process start(ProcessKind kind, String name, List<String> arguments)
      throws IOException {
    if (stopped) {
      throw new InterruptedIOException("Interrupted");
    }
    Process process =
        spawn(Stream.concat(Stream.of(program), arguments.stream()).toList(), console(name));
    started.put(process.toHandle(), kind);
    return process;
  }

  private Path console(String name) {
    return directory.log(name).resolveSibling(name + ".console");
  }

  private void await(String name, Process process, Callable<Boolean> ready) throws IOException {
    long startNs = System.nanoTime();
    try {
      while (!ready.call()) {
        if (process.waitFor(POLL) || System.nanoTime() - startNs > START_TIMEOUT.toNanos()) {
          throw new IOException(Files.readString(console(name)));
        }
      }
    } catch (Exception e) {
      throw new IOException("'ashlar " + name + "' did not start: " + e.getMessage(), e);
    }
  }

  private String describeExited(Map<String, Process> processes) {
    for (Map.Entry<String, Process> server : processes.entrySet()) {
      if (!server.getValue().isAlive()) {
        try {
          return server.getKey() + " has exited: " + Files.readString(console(server.getKey()));
        } catch (IOException e) {
          return server.getKey() + " has exited";
        }
      }
    }
    return "";
  }

  /** The live processes of one kind. */
  List<Long> pids(ProcessKind kind) {
    Stream<ProcessHandle> processes =
        kind == ProcessKind.MAINTENANCE
            ? live(ProcessKind.MASTER).flatMap(ProcessHandle::children)
            : live(kind);
    return processes.map(ProcessHandle::pid).toList();
  }

  private Stream<ProcessHandle> live(ProcessKind kind) {
    return started.entrySet().stream()
        .filter(process -> process.getValue() == kind && process.getKey().isAlive())
        .map(Map.Entry::getKey);
  }

  /** Includes the gateways and the mount. */
  @Override
  List<Long> pids() {
    List<Long> all = new ArrayList<>();
    for (ProcessKind kind : ProcessKind.values()) {
      all.addAll(pids(kind));
    }
    return all;
  }

  @Override
  synchronized void down() throws IOException {
    stopped = true;
    List<ProcessHandle> maintenance =
        live(ProcessKind.MASTER).flatMap(ProcessHandle::children).toList();
    releaseResources();
    maintenance.forEach(ProcessHandle::destroyForcibly);
  }
}
