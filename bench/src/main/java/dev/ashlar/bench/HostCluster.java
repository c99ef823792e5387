package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.launcher.local.ClusterDirectory;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ClusterStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;

/**
 * A cluster on modelled hardware. Each host has a chunk server with two disks, and the first hosts
 * also have a master.
 */
@NullMarked
final class HostCluster extends BenchCluster {

  static final int DISKS_PER_HOST = 2;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final Settings settings;
  private final ClusterDirectory directory;
  private final IntFunction<String> addresses;
  private final Map<String, List<String>> commands = new LinkedHashMap<>();

  private final Map<String, Process> started = new LinkedHashMap<>();

  private boolean stopped;

  /** Sets up the hardware of a host. */
  @FunctionalInterface
  interface Hardware {
    Host build(HostCluster cluster, int host) throws IOException;
  }

  /**
   * @param prefix a command that runs its arguments on the host
   * @param options further options of its chunk server
   */
  record Host(List<String> prefix, List<String> options) {}

  private HostCluster(Settings settings, IntFunction<String> addresses) {
    super(
        settings.program(),
        settings.dir(),
        List.of(),
        eachMaster(settings, host -> addresses.apply(host) + ":" + (settings.port() + host)));
    this.settings = settings;
    this.addresses = addresses;
    directory = new ClusterDirectory(settings.dir().toAbsolutePath());
  }

  /**
   * @param addresses the IP address of each host, counted from 1
   */
  static HostCluster start(Settings settings, IntFunction<String> addresses, Hardware hardware)
      throws IOException {
    HostCluster cluster = new HostCluster(settings, addresses);
    try {
      Leftovers.add(cluster);
      cluster.build(hardware);
      cluster.up();
      cluster.awaitServers();
      return cluster;
    } catch (IOException | RuntimeException e) {
      try {
        cluster.close();
      } catch (IOException more) {
        e.addSuppressed(more);
      }
      throw e;
    }
  }

  private synchronized void build(Hardware hardware) throws IOException {
    requireNotStopped();
    directory.create();
    for (int host = 1; host <= settings.servers(); host++) {
      define(host, hardware.build(this, host));
    }
  }

  /** An interrupt stops the cluster from another thread. */
  private void requireNotStopped() throws IOException {
    if (stopped) {
      throw new IOException("Interrupted");
    }
  }

  private static String eachMaster(Settings settings, IntFunction<String> text) {
    return IntStream.rangeClosed(1, settings.masters())
        .mapToObj(text)
        .collect(Collectors.joining(","));
  }

  /** Service 0 is a master's client port, 1 its Raft port, and 2 the chunk server. */
  private String endpoint(int host, int service) {
    return addresses.apply(host) + ":" + (settings.port() + service * settings.servers() + host);
  }

  private void define(int number, Host host) {
    if (number <= settings.masters()) {
      String name = "master-" + number;
      define(
          name,
          host,
          List.of(
              "master",
              "--read-lease", // as on physical hosts
              "--dir=" + directory.master(name),
              "--policy=" + settings.policy(),
              "--client=" + endpoint(number, 0),
              "--raft=" + endpoint(number, 1),
              "--peers="
                  + eachMaster(
                      settings, m -> "master-" + m + "=" + endpoint(m, 1) + "/" + endpoint(m, 0))));
    }
    List<String> arguments = new ArrayList<>(List.of("chunk-server", "--host=host-" + number));
    arguments.addAll(List.of("--listen=" + endpoint(number, 2), "--masters=" + address()));
    for (int disk = 1; disk <= DISKS_PER_HOST; disk++) {
      arguments.add("--disk=" + disk(number, disk).resolve("data"));
    }
    arguments.addAll(host.options());
    define("server-" + number, host, arguments);
  }

  private void define(String name, Host host, List<String> arguments) {
    List<String> command = new ArrayList<>(host.prefix());
    command.add(settings.program());
    command.addAll(arguments);
    command.addAll(List.of("--name=" + name, "--pid-file=" + directory.pid(name), "--insecure"));
    commands.put(name, command);
  }

  /** The mount point of a disk; both numbers count from 1. */
  Path disk(int host, int disk) {
    return directory.disk("server-" + host, disk);
  }

  /** Starts the servers that do not run. */
  @Override
  synchronized void up() throws IOException {
    requireNotStopped();
    for (Map.Entry<String, List<String>> server : commands.entrySet()) {
      String name = server.getKey();
      if (!directory.processes().containsKey(name)) {
        started.put(name, spawn(server.getValue(), directory.log(name)));
      }
    }
  }

  private void awaitServers() throws IOException {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (!allDisksAreUp()) {
      for (Map.Entry<String, Process> server : started.entrySet()) {
        if (!server.getValue().isAlive() || System.nanoTime() - deadline > 0) {
          throw new IOException(
              "The cluster did not start: " + Files.readString(directory.log(server.getKey())));
        }
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
    }
  }

  private boolean allDisksAreUp() throws IOException {
    if (directory.processes().size() < commands.size()) {
      return false;
    }
    try (AshlarFileSystem files = connect()) {
      ClusterStatus status = files.admin().status();
      return status.servers().size() == settings.servers()
          && status.servers().stream().allMatch(server -> server.disks() >= DISKS_PER_HOST)
          && status.disks().stream().allMatch(disk -> disk.state().equals("up"));
    } catch (AshlarException e) {
      return false; // no leader yet
    }
  }

  @Override
  synchronized void down() throws IOException {
    stopped = true;
    releaseResources();
  }
}
