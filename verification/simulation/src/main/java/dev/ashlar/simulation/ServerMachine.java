package dev.ashlar.simulation;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.environment.ChunkServerEnvironment;
import dev.ashlar.chunkserver.environment.OpeningListener;
import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.rpc.RpcHandler;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** A machine that runs a chunk server with some disks. */
final class ServerMachine extends Machine {
  private final Hardware.Host host;
  private final IntFunction<ChunkServerConfig> configForDisks;
  private final DiskOptions options;
  private final SimNetwork network;
  private final StoreWrapper watch;
  private final List<DiskSlot> slots = new ArrayList<>();
  private ChunkServerConfig config;
  private boolean installed;

  /** A slot that holds one disk. */
  final class DiskSlot {
    private final long capacity;
    private SimDisk disk;
    private @Nullable BlockStore store;
    private String refused = "";

    DiskSlot(long capacity) {
      this.capacity = capacity;
      disk = newDisk(capacity);
    }

    boolean ssd() {
      return slots.indexOf(this) < host.ssds();
    }

    SimDisk disk() {
      return disk;
    }

    /** Returns the open block store, or null. */
    @Nullable BlockStore store() {
      return up() ? store : null;
    }

    /** Returns why the disk needs an operator, or an empty string if it is in service. */
    String failure() {
      BlockStore s = store();
      return s != null && s.report().state() == DiskState.FAILED ? s.report().error() : refused;
    }

    /** Replaces the disk with an empty one. */
    void wipe() {
      ServerMachine.this.wipe(List.of(this));
    }
  }

  /** Wraps a block store with invariant checks. */
  interface StoreWrapper {
    BlockStore wrap(ServerMachine machine, SimDisk disk, BlockStore store, SimIo io);
  }

  /**
   * @param configForDisks the configuration for a given number of disks
   * @param watch wraps each store that is opened
   */
  ServerMachine(
      Hardware.Host host,
      IntFunction<ChunkServerConfig> configForDisks,
      DiskOptions options,
      Scheduler scheduler,
      SimNetwork network,
      Random random,
      StoreWrapper watch) {
    super(host.name(), scheduler, random);
    this.host = host;
    this.configForDisks = configForDisks;
    this.options = options;
    this.network = network;
    this.watch = watch;
    host.capacities().forEach(capacity -> slots.add(new DiskSlot(capacity)));
    config = configForDisks.apply(slots.size());
    installed = !host.spare();
  }

  private SimDisk newDisk(long capacity) {
    return new SimDisk(random().nextLong() >>> 1, capacity, new Random(random().nextLong()));
  }

  List<DiskSlot> slots() {
    return slots;
  }

  Hardware.Host host() {
    return host;
  }

  boolean servesAllDisks() {
    return slots.stream().allMatch(slot -> slot.store() != null);
  }

  boolean installed() {
    return installed;
  }

  /** Adds a spare host to the cluster. */
  void install() {
    installed = true;
    start();
  }

  @Override
  void start() {
    if (installed) {
      super.start();
    }
  }

  /**
   * Restarts the server with one more disk.
   *
   * @param likeLast whether the disk has the capacity of the host's last one, or a random one
   */
  void addDisk(long downNs, boolean likeLast) {
    crash(false, downNs);
    slots.add(
        new DiskSlot(likeLast ? host.capacities().getLast() : Hardware.drawCapacity(random())));
    config = configForDisks.apply(slots.size());
  }

  void portClosed(boolean closed) {
    network.portClosed(config.advertise(), closed);
  }

  /** Replaces all disks with empty ones. */
  void wipe() {
    wipe(slots);
  }

  private void wipe(List<DiskSlot> targets) {
    crash(true, -1);
    scheduler()
        .after(
            1,
            () -> {
              targets.forEach(b -> b.disk = newDisk(b.capacity));
              start();
            });
  }

  @Override
  void run(SimWorld world) {
    world.startLight("main", () -> serve(world));
  }

  private void serve(SimWorld world) {
    try {
      var _ = ChunkServer.start(config, new SimOutside(world));
    } catch (IOException e) {
      scheduler().note(name() + " does not start: " + e.getMessage());
      crash(false, -1);
    }
  }

  @Override
  void crashed(boolean power) {
    for (DiskSlot b : slots) {
      b.store = null;
      b.refused = "";
      if (power) {
        if (b.disk.appendsToSpare()) {
          scheduler().trace().count(Coverage.POWER_CUT_IN_SPARE);
        }
        b.disk.powerCut();
      } else {
        b.disk.killed();
      }
    }
  }

  private final class SimOutside implements ChunkServerEnvironment {
    private final SimWorld world;

    SimOutside(SimWorld world) {
      this.world = world;
    }

    @Override
    public World world() {
      return world;
    }

    @Override
    public Port listen(InetSocketAddress bind, String name, RpcHandler handler) {
      network.listen(config.advertise(), world.process(), handler);
      return new Port(bind, _ -> {}, () -> network.close(config.advertise()));
    }

    @Override
    public SimSender masters(String name) {
      return new SimSender(network, world);
    }

    @Override
    public SimSender servers(String name) {
      return new SimSender(network, world);
    }

    @Override
    public BlockStore open(DiskDir dir, OpeningListener listener) throws IOException {
      return open(dir, listener, false);
    }

    @Override
    public BlockStore openReadOnly(DiskDir dir, OpeningListener listener) throws IOException {
      return open(dir, listener, true);
    }

    private BlockStore open(DiskDir dir, OpeningListener listener, boolean readOnly)
        throws IOException {
      DiskSlot slot = slots.get(config.disks().indexOf(dir));
      SimDisk disk = slot.disk;
      listener.identified(disk.disk());
      SimIo io =
          new SimIo(disk, world, slot.ssd() ? 0 : options.segmentBytes(), ServerMachine.this::io);
      try {
        BlockStore opened =
            DiskStore.open(new SimHome(disk, io, dir.path(), readOnly), options, world);
        BlockStore watched = watch.wrap(ServerMachine.this, disk, opened, io);
        slot.store = watched;
        slot.refused = "";
        return watched;
      } catch (IOException e) {
        slot.refused = "cannot be opened: " + e.getMessage();
        throw e;
      }
    }
  }
}
