package dev.ashlar.simulation;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.PosixOptions;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.Timing;
import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Holds the simulated machines and injects faults into them. Machines are numbered in this order:
 * masters, chunk servers, clients, volume gateways, the compactor.
 */
final class Cluster {
  /** Small enough that block reports are split into parts. */
  private static final int REPORT_BLOCKS = 3;

  private static final Path FAKE_PATH = Path.of("/nonexistent-simulated-disk");
  private static final Timing TIMING =
      new Timing(
          Duration.ofSeconds(5),
          Duration.ofSeconds(40),
          Duration.ofSeconds(15),
          Duration.ofMinutes(10),
          Duration.ofSeconds(60),
          Duration.ofMinutes(10),
          Duration.ofMinutes(5),
          0,
          Timing.DEFAULT.maxLock(),
          Timing.DEFAULT.maxLimitedLock(),
          0);

  /** The scrub verifies every block within this time, which is two of its periods. */
  static final Duration SCRUB = Duration.ofMinutes(4);

  private static final ChunkServerConfig.Timing SERVER_TIMING =
      new ChunkServerConfig.Timing(
          Duration.ofSeconds(1),
          Duration.ofSeconds(1),
          Duration.ofSeconds(30),
          SCRUB.dividedBy(2),
          8L << 20);

  private final ChunkServerConfig.Timing serverTiming;
  private final Scheduler scheduler;
  private final SimNetwork network;

  /** The disks that had a damaging fault injected, and so may fail. */
  private final Set<Long> damagedDisks = new HashSet<>();

  private final ReplicationChecker agreement = new ReplicationChecker(damagedDisks);
  private final List<Machine> machines = new ArrayList<>();
  private final List<MasterMachine> masters = new ArrayList<>();
  private final List<ServerMachine> servers = new ArrayList<>();
  private final List<Workload> loads = new ArrayList<>();
  private final Map<String, Machine> byName = new LinkedHashMap<>();
  private final List<ObjectWorkload> objectLoads = new ArrayList<>();
  private final List<VersionWorkload> versions = new ArrayList<>();
  private final List<Workload> versionLoads = new ArrayList<>();
  private final VolumeWorkload volume;
  private final FamilyWorkload family;
  private final SnapshotWorkload snapshots;
  private final BackupWorkload backups = new BackupWorkload();
  private final ClientConfig clientConfig;
  private final Random random;
  private final boolean used;

  Cluster(Plan plan, Scheduler scheduler, Model model, Workload.Counts counts) {
    this(plan, scheduler, model, counts, SERVER_TIMING);
  }

  Cluster(
      Plan plan,
      Scheduler scheduler,
      Model model,
      Workload.Counts counts,
      ChunkServerConfig.Timing serverTiming) {
    this.serverTiming = serverTiming;
    this.scheduler = scheduler;
    random = new Random(plan.seed());
    used = plan.hardware().used();
    network = new SimNetwork(scheduler, new Random(random.nextLong()), this::arrived);
    List<String> names = new ArrayList<>();
    for (int i = 1; i <= plan.masters(); i++) {
      names.add("m" + i);
    }
    List<String> addresses = names.stream().map(m -> m + ":1").toList();
    List<MasterConfig.Peer> peers =
        names.stream().map(m -> new MasterConfig.Peer(m, m + ":2", m + ":1")).toList();
    Map<String, SimRaft> running = new LinkedHashMap<>();
    for (String m : names) {
      MasterConfig config =
          new MasterConfig(
              m,
              FAKE_PATH,
              m + ":1",
              m + ":2",
              peers,
              false,
              plan.policies().getFirst().toString(),
              TIMING,
              RaftSettings.DEFAULT,
              PlacementSettings.DEFAULT,
              null,
              false,
              true);
      MasterMachine machine =
          new MasterMachine(
              config, names, running, scheduler, network, agreement, new Random(random.nextLong()));
      masters.add(machine);
      add(machine);
    }
    for (Hardware.Host host : plan.hardware().hosts()) {
      ServerMachine machine = server(host, addresses);
      servers.add(machine);
      add(machine);
    }
    clientConfig =
        ClientConfig.of(addresses)
            .withMasterDeadline(Duration.ofSeconds(20))
            .withBlockTimeout(Duration.ofSeconds(10))
            .withMemoryBytes(16 << 20);
    SharingWorkload sharing = new SharingWorkload();
    WriteBackWorkload trees = new WriteBackWorkload();
    snapshots = new SnapshotWorkload(model, trees);
    BiFunction<String, Random, Workload> newLoad =
        (name, chance) -> {
          loads.add(new Workload(name, model, plan.policies(), chance, counts));
          return loads.getLast();
        };
    for (int i = 1; i <= plan.clients(); i++) {
      List<BiConsumer<AshlarFileSystem, SimWorld>> works = new ArrayList<>();
      for (String part : List.of("", "b")) {
        Random chance = new Random(random.nextLong());
        works.add(newLoad.apply("c" + i + part, chance)::run);
      }
      if (plan.seed() % 2 == 0) {
        boolean writeBack = plan.seed() % 4 == 2;
        PosixOptions options =
            PosixOptions.DEFAULT
                .withWriteBack(writeBack)
                .withGrace(Duration.ofSeconds(i % 2 * 30L));
        Workload load = newLoad.apply("c" + i + "s", new Random(plan.seed() + i));
        works.add(
            (fs, world) -> load.share(writeBack ? trees::step : sharing::step, options, fs, world));
      }
      if (plan.takesSnapshots()) {
        Workload load = newLoad.apply("c" + i + "a", new Random(random.nextLong()));
        works.add((fs, world) -> load.administer(snapshots, backups, fs, world));
      }
      if (plan.servesObjects()) {
        Random chance = new Random(plan.seed() * 31 + i);
        ObjectWorkload objects =
            new ObjectWorkload("c" + i, chance, plan.takesSnapshots() ? snapshots : null);
        Workload load = newLoad.apply("c" + i + "o", chance);
        objectLoads.add(objects);
        works.add(
            (fs, world) -> load.repeat("serve objects", () -> objects.step(fs, world), world));
        VersionWorkload versioned =
            new VersionWorkload("c" + i, /* locks= */ i == 1, chance, scheduler, this::leader);
        Workload versionLoad = newLoad.apply("c" + i + "v", chance);
        versions.add(versioned);
        versionLoads.add(versionLoad);
        works.add(
            (fs, world) -> versionLoad.repeat("change versions", () -> versioned.step(fs), world));
      }
      // Half of the clients pack even a single small file.
      ClientConfig config = clientConfig.withPacking(clientConfig.packBytes(), 1 + i % 2);
      add(client("c" + i, config, works));
    }
    volume = new VolumeWorkload(new Random(random.nextLong()), scheduler.trace());
    for (int i = 1; plan.servesVolume() && i <= VolumeWorkload.GATEWAYS; i++) {
      addGateway("g" + i, newLoad.apply("g" + i, new Random(random.nextLong())));
    }
    add(client("repacker", clientConfig, List.of(Cluster::repack)));
    family =
        new FamilyWorkload(
            new Random(plan.seed()),
            scheduler.trace(),
            name -> Objects.requireNonNull(byName.get(name)));
    if (plan.keepsFamilies()) {
      addFamily(name -> newLoad.apply(name, new Random(random.nextLong())));
    }
  }

  private void addFamily(Function<String, Workload> newLoad) {
    Workload commands = newLoad.apply(FamilyWorkload.ADMINISTRATOR);
    add(
        client(
            FamilyWorkload.ADMINISTRATOR,
            clientConfig,
            List.of((fs, world) ->
                commands.repeat("change volumes", () -> family.step(fs, world), world))));
    for (String name : FamilyWorkload.JOBS) {
      Workload rounds = newLoad.apply(name);
      add(
          client(
              name,
              clientConfig,
              List.of((fs, world) -> {
                VolumeReclaimer job = new VolumeReclaimer(fs, world);
                rounds.repeat("maintain volumes", () -> family.maintain(job, name, world), world);
              })));
    }
  }

  private void addGateway(String name, Workload load) {
    BiConsumer<AshlarFileSystem, SimWorld> work =
        (fs, world) -> {
          VolumeWorkload.Gateway gateway = volume.new Gateway(fs, world);
          Machine machine = Objects.requireNonNull(byName.get(name));
          load.repeat("serve the volume", () -> gateway.step(machine), world);
        };
    add(client(name, clientConfig.withMemoryBytes(64 << 20), List.of(work)));
  }

  /** Runs the leader's background compaction, without a minimum age for packs. */
  private static void repack(AshlarFileSystem files, SimWorld world) {
    Compactor repacker = new Compactor(files);
    Compactor restorer = new Compactor(files);
    int rounds = 0;
    while (true) {
      try {
        world.pause(5_000_000_000L);
        var _ =
            ++rounds % 2 == 0 ? repacker.round(() -> true) : restorer.restorePolicies(() -> true);
      } catch (AshlarException e) {
        world.note("repacker: " + e.getMessage());
      }
    }
  }

  private ChunkServerConfig serverConfig(
      Hardware.Host host, int disks, List<String> masterAddresses) {
    String name = host.name();
    List<ChunkServerConfig.DiskDir> dirs = new ArrayList<>();
    for (int i = 1; i <= disks; i++) {
      dirs.add(
          new ChunkServerConfig.DiskDir(FAKE_PATH.resolve(name + "-" + i), 0, i <= host.ssds()));
    }
    return new ChunkServerConfig(
        name,
        InetSocketAddress.createUnresolved(name, 1),
        name + ":1",
        masterAddresses,
        dirs,
        host.domain(),
        serverTiming,
        ChunkServerConfig.RebuildLimits.DEFAULT,
        REPORT_BLOCKS,
        name);
  }

  private ServerMachine server(Hardware.Host host, List<String> masterAddresses) {
    DiskOptions options =
        DiskOptions.DEFAULTS.withReserve(1 << 20).withSegment(512 << 10).withPunch(16 << 10);
    return new ServerMachine(
        host,
        disks -> serverConfig(host, disks, masterAddresses),
        options,
        scheduler,
        network,
        new Random(random.nextLong()),
        this::watched);
  }

  private BlockStore watched(ServerMachine machine, SimDisk disk, BlockStore store, SimIo io) {
    return new CheckingBlockStore(store, machine, disk, io::syncFailed, this::newest);
  }

  private void add(Machine m) {
    machines.add(m);
    byName.put(m.name(), m);
  }

  /** Creates a client for checks. Faults are not injected into it. */
  ClientMachine auditor(BiConsumer<AshlarFileSystem, SimWorld> work) {
    return client("audit", clientConfig.withMasterDeadline(Duration.ofSeconds(60)), List.of(work));
  }

  private ClientMachine client(
      String name, ClientConfig config, List<BiConsumer<AshlarFileSystem, SimWorld>> works) {
    return new ClientMachine(
        name, config, scheduler, network, new Random(random.nextLong()), works);
  }

  private void arrived(String machine) {
    Machine m = byName.get(machine);
    if (m != null) {
      m.message();
    }
  }

  SimNetwork network() {
    return network;
  }

  List<Machine> machines() {
    return machines;
  }

  /** Returns the storage hosts, without a spare one that has not been added yet. */
  List<MasterMachine> masters() {
    return masters;
  }

  List<ServerMachine> servers() {
    return servers.stream().filter(ServerMachine::installed).toList();
  }

  List<Workload> loads() {
    return loads;
  }

  List<ObjectWorkload> objectLoads() {
    return objectLoads;
  }

  List<VersionWorkload> versions() {
    return versions;
  }

  /** The threads that run {@link #versions}. */
  List<Workload> versionLoads() {
    return versionLoads;
  }

  VolumeWorkload volume() {
    return volume;
  }

  FamilyWorkload family() {
    return family;
  }

  SnapshotWorkload snapshots() {
    return snapshots;
  }

  BackupWorkload backups() {
    return backups;
  }

  /** Returns the master state with the highest applied index. */
  RaftDisk newest() {
    RaftDisk newest = masters.getFirst().disk();
    for (MasterMachine m : masters) {
      if (m.disk().store().applied().index() > newest.store().applied().index()) {
        newest = m.disk();
      }
    }
    return newest;
  }

  /** Starts all masters, which must be stopped, from a store that a log has led to. */
  void replaceMasters(RaftDisk history, MemoryStore store) {
    List<RaftDisk.Entry> earlier = history.entriesUpTo(store.applied().index());
    agreement.restart(earlier.size());
    masters.forEach(master -> master.disk().restore(earlier, store));
    masters.forEach(Machine::start);
  }

  SimSender sender(SimWorld world) {
    return new SimSender(network, world);
  }

  @Nullable MasterMachine leader() {
    for (MasterMachine m : masters) {
      if (m.leads()) {
        return m;
      }
    }
    return null;
  }

  /** Starts the machines in a random order; clients may write before all hosts have joined. */
  void start() {
    long spanNs = Duration.ofSeconds(random.nextBoolean() ? 1 : 20).toNanos();
    machines.forEach(machine -> scheduler.after(random.nextLong(spanNs), machine::start));
    scheduler.runUntil(spanNs);
  }

  /** Injects a fault now. */
  void inject(Fault fault) {
    new FaultInjector(
            scheduler, network, machines, masters, servers, this::leader, damagedDisks, used)
        .inject(fault);
  }

  /** Clears all network, disk and Raft faults, and cancels pending crashes. */
  void clearFaults() {
    network.heal();
    for (Machine m : machines) {
      m.clearFaults();
    }
    servers.forEach(s -> s.slots().forEach(b -> b.disk().faults().end()));
    for (MasterMachine m : masters) {
      m.disk().slow = false;
      SimRaft raft = m.raft();
      if (raft != null) {
        raft.dropReplies(false);
      }
    }
  }

  /** Destroys all disks of {@code count} servers. */
  void destroyServers(int count) {
    for (ServerMachine s : servers().stream().limit(count).toList()) {
      s.slots().forEach(b -> damagedDisks.add(b.disk().disk()));
      s.wipe();
    }
  }

  /** Replaces a disk with an empty one. */
  void destroyDisk(ServerMachine.DiskSlot slot) {
    damagedDisks.add(slot.disk().disk());
    slot.wipe();
  }

  /** The faults of a disk that is about to get a damaging one. */
  SimDisk.Faults damage(ServerMachine.DiskSlot slot) {
    damagedDisks.add(slot.disk().disk());
    return slot.disk().faults();
  }

  boolean wasDamaged(long disk) {
    return damagedDisks.contains(disk);
  }

  /** Acts as an operator: starts stopped machines, and restarts servers that have a failed disk. */
  void repairMachines(boolean replaceDisks) {
    for (Machine m : machines) {
      m.start();
    }
    for (ServerMachine s : servers) {
      for (ServerMachine.DiskSlot b : s.slots()) {
        String failure = b.failure();
        if (!failure.isEmpty()) {
          scheduler.note(s.name() + " has a failed disk: " + failure);
          if (replaceDisks) {
            b.wipe();
          } else {
            s.crash(false, 1_000_000_000L);
          }
          break; // its other disks are checked after the restart
        }
      }
    }
  }
}
