package dev.ashlar.torture;

import dev.ashlar.protocol.message.AdminRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The server processes of a torture run, with fault-injecting disks and a partitionable network.
 */
final class TortureCluster implements AutoCloseable {
  private static final String SSD_SUFFIX = "-ssd";

  private final Path dir;
  private final Network network;
  private final ServerCommandFactory program;
  private final Plan plan;
  private final List<ServerProcess> members = new ArrayList<>();

  /** The names of the current masters, by index. */
  private final List<String> masterNames = new ArrayList<>();

  private int mastersSoFar;
  private boolean capacityLimits;

  private TortureCluster(Path dir, Network network, ServerCommandFactory program, Plan plan) {
    this.dir = dir;
    this.network = network;
    this.program = program;
    this.plan = plan;
    capacityLimits = plan.used();
    for (int i = 0; i < plan.masters(); i++) {
      masterNames.add(newMaster());
    }
  }

  private String newMaster() {
    return "master-" + ++mastersSoFar;
  }

  /**
   * Creates the directories, mounts and command lines, but starts nothing.
   *
   * @param noLayer why the fault layer is unavailable; empty if it is available
   */
  static TortureCluster create(
      Path dir, Network network, ServerCommandFactory program, Plan plan, Optional<String> noLayer)
      throws IOException {
    TortureCluster cluster = new TortureCluster(dir, network, program, plan);
    boolean created = false;
    try {
      Files.createDirectories(dir.resolve("logs"));
      for (int i = 0; i < plan.masters() + plan.servers(); i++) {
        cluster.members.add(cluster.member(noLayer.isEmpty(), i));
      }
      created = true;
      return cluster;
    } finally {
      if (!created) {
        cluster.close();
      }
    }
  }

  private ServerProcess member(boolean layer, int index) throws IOException {
    boolean master = index < plan.masters();
    int server = index - plan.masters();
    String name = master ? masterNames.get(index) : "server-" + (server + 1);
    List<Disk> disks = new ArrayList<>(List.of(Disk.create(dir, name, layer)));
    if (!master && server < plan.withTwoDisks()) {
      disks.add(Disk.create(dir, name + "-second", layer));
    }
    if (!master && plan.ailments()) {
      disks.add(Disk.create(dir, name + SSD_SUFFIX, layer));
    }
    List<String> flags = master ? masterFlags(index, disks.getFirst()) : serverFlags(index, disks);
    return new ServerProcess(name, index, master, disks, log(index), command(name, index, flags));
  }

  private Path log(int index) {
    int server = index - plan.masters();
    String place = server < 0 ? "master-" + (index + 1) : "server-" + (server + 1);
    return dir.resolve("logs").resolve(place + ".log");
  }

  private List<String> command(String name, int index, List<String> flags) {
    boolean master = index < plan.masters();
    List<String> arguments = new ArrayList<>(List.of(master ? "master" : "chunk-server"));
    arguments.addAll(List.of("--name", name, "--log", log(index).toString(), "--insecure"));
    arguments.addAll(flags);
    return network.at(index, program.command(master, arguments));
  }

  /**
   * Configures a replacement, at the same addresses, for a master that lost its disk and so cannot
   * rejoin.
   *
   * @return the request that makes the new master a member
   */
  AdminRequest replaceMaster(ServerProcess lost) {
    String old = lost.name();
    String name = newMaster();
    masterNames.set(lost.index, name);
    List<String> flags = new ArrayList<>(masterFlags(lost.index, lost.disks().getFirst()));
    flags.add("--join");
    lost.replaceWith(name, command(name, lost.index, flags));
    return new AdminRequest.ReplaceMaster(
        old, name, network.address(lost.index, 1), network.address(lost.index, 0));
  }

  private List<String> masterFlags(int index, Disk disk) {
    String peers =
        IntStream.range(0, plan.masters())
            .mapToObj(
                i -> masterNames.get(i) + "=" + network.address(i, 1) + "/" + network.address(i, 0))
            .collect(Collectors.joining(","));
    return List.of(
        "--dir",
        disk.data().toString(),
        "--client",
        network.address(index, 0),
        "--raft",
        network.address(index, 1),
        "--peers",
        peers,
        "--policy",
        plan.policy(),
        "--down-after",
        plan.ailments() ? "10m" : "6s",
        "--read-lease",
        "--report-period",
        "30s",
        "--snapshot-entries",
        "2000");
  }

  private List<String> serverFlags(int index, List<Disk> disks) {
    List<String> arguments =
        new ArrayList<>(
            List.of(
                "--listen",
                network.address(index, 0),
                "--masters",
                address(),
                "--disk-hang",
                plan.ailments() ? "2m" : "8s",
                "--scrub-period", // damage in unread data must be found within the round
                "15s"));
    for (Disk disk : disks) {
      String capacity =
          capacityLimits
              ? "=" + plan.usedDiskBytes(index - plan.masters(), disks.indexOf(disk))
              : "";
      arguments.add(disk.name().endsWith(SSD_SUFFIX) ? "--ssd" : "--disk");
      arguments.add(disk.data() + capacity);
    }
    return arguments;
  }

  /** Whether the disks still have the small capacities of a used cluster. */
  boolean hasCapacityLimits() {
    return capacityLimits;
  }

  /** Restarts the chunk servers with disks that are as large as their file system. */
  void liftCapacityLimits() throws IOException {
    capacityLimits = false;
    for (ServerProcess server : servers()) {
      List<String> flags = serverFlags(server.index, server.disks());
      server.replaceWith(server.name(), command(server.name(), server.index, flags));
      server.stop();
      server.start();
    }
  }

  /** Client addresses of all masters. */
  String address() {
    return IntStream.range(0, plan.masters())
        .mapToObj(i -> network.address(i, 0))
        .collect(Collectors.joining(","));
  }

  /** Returns the names of the current masters. */
  Set<String> masterNames() {
    return Set.copyOf(masterNames);
  }

  Network network() {
    return network;
  }

  List<ServerProcess> all() {
    return members;
  }

  List<ServerProcess> masters() {
    return members.subList(0, plan.masters());
  }

  List<ServerProcess> servers() {
    return members.subList(plan.masters(), members.size());
  }

  /** How many disks these members have. */
  static int disks(List<ServerProcess> members) {
    return members.stream().mapToInt(m -> m.disks().size()).sum();
  }

  /** Starts the servers that are not running. */
  void start() throws IOException {
    for (ServerProcess m : members) {
      if (!m.running()) {
        m.start();
      }
    }
  }

  @Override
  public void close() throws IOException {
    @Nullable IOException failed = null;
    for (ServerProcess m : members) {
      try {
        m.close();
      } catch (IOException e) {
        failed = e;
      }
    }
    if (failed != null) {
      throw failed;
    }
  }
}
