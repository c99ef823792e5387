package dev.ashlar.cluster;

import static dev.ashlar.testing.Records.with;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.host.server.BusyWorkload;
import dev.ashlar.maintenance.Worker;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.Timing;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.testing.Ports;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Real masters and chunk servers in this JVM, in the directory layout of {@code ashlar up}. The
 * cluster is {@linkplain BusyWorkload busy} by default.
 */
final class InProcessCluster implements AutoCloseable {
  private static final long SSD_BYTES = 512 << 20;
  private static final Duration LIMIT = Duration.ofSeconds(40);
  private static final Duration BRIEF = Duration.ofSeconds(1);

  private final Path dir;
  private CertificateAuthority ca;
  private Credentials admin;
  private int disksPerServer = 1;
  private int ssdsPerServer;
  private long diskBytes;
  private String policy = "rs-2-1";
  private Timing timing =
      with(with(Timing.DEFAULT, "leaseTimeout", Duration.ofSeconds(6)), "reportPeriod", BRIEF);
  private final List<MasterConfig.Peer> peers = new ArrayList<>();
  private final List<Integer> serverPorts = new ArrayList<>();
  private final Map<Integer, MasterServer> masters = new TreeMap<>();
  private final Map<Integer, ChunkServer> servers = new TreeMap<>();
  private final Map<Integer, Worker> busyClients = new TreeMap<>();
  private boolean busy = true;
  private boolean prepared;
  private boolean encrypted;
  private boolean archive = true;
  private final List<String> fatal = new CopyOnWriteArrayList<>();

  /** Starts nothing. Masters and servers are numbered from 1. */
  InProcessCluster(Path dir, int masterCount, int serverCount) throws IOException {
    this.dir = dir;
    for (int i = 1; i <= masterCount; i++) {
      peers.add(
          new MasterConfig.Peer(
              "master-" + i, "127.0.0.1:" + Ports.free(), "127.0.0.1:" + Ports.free()));
    }
    for (int i = 0; i < serverCount; i++) {
      serverPorts.add(Ports.free());
    }
  }

  /**
   * Makes all later starts and connections use credentials. Each server has its own, by its name.
   */
  void secure() throws IOException {
    ca = CertificateAuthority.create(dir.resolve("ca"));
    admin = credentials("admin", IdentityRole.ADMIN);
  }

  /** Omits the busy workload, for tests that need an empty cluster. Call it before starting. */
  InProcessCluster empty() {
    busy = false;
    return this;
  }

  /**
   * Makes later masters report that they require encryption. Only their command checks the disk.
   */
  void claimEncryption() {
    encrypted = true;
  }

  /** Later masters keep no archive, as with {@code --backup-every off}. */
  void withoutArchive() {
    archive = false;
  }

  /** Issues new credentials, in a directory of their own. */
  Credentials issue(PeerIdentity identity) throws IOException {
    return Credentials.load(issueDirectory(identity));
  }

  /** Issues new credentials, and returns their directory. */
  Path issueDirectory(PeerIdentity identity) throws IOException {
    Path directory = Files.createTempDirectory(dir, identity.name());
    ca.issue(identity, directory);
    return directory;
  }

  /**
   * Reloads the credentials, as a restarted process does. Returns null unless the cluster is
   * secure.
   */
  Credentials credentials(String name, IdentityRole role) throws IOException {
    if (ca == null) {
      return null;
    }
    Path directory = dir.resolve("credentials-" + name);
    return Files.exists(directory)
        ? Credentials.load(directory)
        : ca.issue(PeerIdentity.of(name, role), directory);
  }

  int leader() {
    await("a leader", () -> masters.values().stream().anyMatch(MasterServer::leads));
    return masters.keySet().stream().filter(i -> masters.get(i).leads()).findFirst().orElseThrow();
  }

  MasterServer master(int number) {
    return masters.get(number);
  }

  List<ChunkServer> servers() {
    return List.copyOf(servers.values());
  }

  String serverAddress(int number) {
    return servers.get(number).advertised();
  }

  /**
   * Sets how long a server may be silent before it is suspected. Applies to masters that start
   * later.
   */
  void suspectAfter(Duration silence) {
    timing = with(timing, "suspectAfter", silence);
  }

  /** Call it before the start. */
  void maxLock(Duration term) {
    timing = with(timing, "maxLock", term);
  }

  /** Call it before the start. */
  void maxLockedVolume(long bytes) {
    timing = with(timing, "maxLockedVolumeBytes", bytes);
  }

  void layout(int disksPerServer, String policy) {
    this.disksPerServer = disksPerServer;
    this.policy = policy;
  }

  /** Gives each server that starts later an SSD besides its disks. */
  void addSsds() {
    ssdsPerServer = 1;
  }

  /** Starts everything that is not running, and waits until all disks are up. */
  void start() throws IOException {
    for (int i = 1; i <= peers.size(); i++) {
      if (!masters.containsKey(i)) {
        startMaster(i);
      }
    }
    for (MasterServer master : masters.values()) {
      master.awaitStarted(LIMIT);
    }
    for (int i = 1; i <= serverPorts.size(); i++) {
      if (!servers.containsKey(i)) {
        startServer(i);
      }
    }
    await(
        "all servers to connect", () -> servers.values().stream().allMatch(ChunkServer::connected));
    try (AshlarFileSystem fs = connect()) {
      await(
          "all masters and disks",
          () -> {
            ClusterStatus status = fs.admin().status();
            return status.disks().stream().filter(d -> d.state().equals("up")).count()
                    == (long) servers.size() * (disksPerServer + ssdsPerServer)
                && !status.groups().isEmpty()
                && status.masters().stream().allMatch(ClusterStatus.Master::reachable);
          });
      if (busy && !prepared) {
        BusyWorkload.prepare(fs);
        prepared = true;
      }
    }
  }

  MasterServer startMaster(int number) throws IOException {
    MasterConfig.Peer me = peers.get(number - 1);
    MasterConfig config =
        with(
            with(
                with(
                    MasterConfig.of(
                        me.name(), masterDir(number), me.clientAddress(), me.raftAddress(), peers),
                    "policy",
                    policy),
                "credentials",
                credentials(me.name(), IdentityRole.MASTER)),
            "timing",
            timing);
    MasterServer master =
        MasterServer.start(
            with(with(config, "requireEncryption", encrypted), "archive", archive),
            (why, _) -> fatal.add(why));
    masters.put(number, master);
    if (busy) {
      busyClients.put(number, worker(master));
      BusyWorkload.addClients(busyClients.get(number));
    }
    return master;
  }

  /** Gives the disks of later servers this capacity instead of that of their file system. */
  void diskBytes(long capacity) {
    diskBytes = capacity;
  }

  void startServer(int number) throws IOException {
    String name = "server-" + number;
    Path home = dir.resolve("servers").resolve(name);
    List<DiskDir> disks =
        IntStream.rangeClosed(1, disksPerServer + ssdsPerServer)
            .mapToObj(i ->
                new DiskDir(
                    home.resolve("disk-" + i),
                    i > disksPerServer ? SSD_BYTES : diskBytes,
                    i > disksPerServer))
            .toList();
    InetSocketAddress bind =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), serverPorts.get(number - 1));
    servers.put(
        number,
        ChunkServer.start(
            with(
                with(ChunkServerConfig.of(name, bind, addresses(), List.of(home)), "disks", disks),
                "timing",
                new ChunkServerConfig.Timing(
                    Duration.ofMillis(200),
                    BRIEF,
                    Duration.ofMinutes(2),
                    Duration.ofDays(14),
                    64L << 20)),
            credentials(name, IdentityRole.CHUNK_SERVER),
            false));
  }

  /** Starts a master's worker, without any job. */
  static Worker worker(MasterServer master) {
    MasterConfig config = master.config();
    return new Worker(
        new Worker.Settings(
            config.name(), config.clientAddress(), config.credentials(), Duration.ofHours(1)));
  }

  /** The arguments with which another process can run as the only master. */
  String[] masterArguments() {
    MasterConfig.Peer only = peers.getFirst();
    return new String[] {
      "master",
      "--name=" + only.name(),
      "--dir=" + masterDir(1),
      "--client=" + only.clientAddress(),
      "--raft=" + only.raftAddress(),
      "--policy=" + policy,
      "--http=off"
    };
  }

  /** The arguments with which another process can run as a chunk server with one disk. */
  String[] serverArguments(int number) {
    String name = "server-" + number;
    return new String[] {
      "chunk-server",
      "--name=" + name,
      "--listen=127.0.0.1:" + serverPorts.get(number - 1),
      "--masters=" + address(),
      "--disk=" + dir.resolve("servers").resolve(name).resolve("disk-1") + "=1g",
      "--http=off"
    };
  }

  Path dir() {
    return dir;
  }

  Path masterDir(int number) {
    return dir.resolve("masters/master-" + number);
  }

  void stopMaster(int number) {
    if (busy) {
      busyClients.remove(number).close();
    }
    masters.remove(number).close();
  }

  void stopServer(int number) {
    servers.remove(number).close();
  }

  void stopMasters() {
    List.copyOf(masters.keySet()).forEach(this::stopMaster);
  }

  List<String> addresses() {
    return peers.stream().map(MasterConfig.Peer::clientAddress).toList();
  }

  /**
   * Always returns a list, because a client with one address also probes the next ports, which
   * other tests use.
   */
  String address() {
    return String.join(",", addresses()) + (peers.size() == 1 ? "," + addresses().getFirst() : "");
  }

  AshlarFileSystem connect() throws AshlarException {
    return connect(admin);
  }

  AshlarFileSystem connect(Credentials credentials) throws AshlarException {
    return AshlarFileSystem.connect(ClientConfig.of(address()), credentials);
  }

  /** Runs the command line against this cluster. */
  Shell.Result run(String... arguments) {
    return Shell.quickly(
        Duration.ofMinutes(2),
        Stream.concat(Stream.of(arguments), Stream.of("--cluster", address()))
            .toArray(String[]::new));
  }

  static void await(String what, Await.Condition condition) {
    Await.until(what, LIMIT, condition);
  }

  @Override
  public void close() {
    List.copyOf(servers.keySet()).forEach(this::stopServer);
    stopMasters();
    assertEquals(List.of(), fatal);
  }
}
