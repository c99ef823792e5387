package dev.ashlar.simulation;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.server.EmbeddedMaster;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * A machine that runs a master. After a restart, the master may take a while to join Raft, and
 * answers requests meanwhile.
 */
final class MasterMachine extends Machine {
  private static final long LONGEST_START_NS = 30_000_000_000L;

  private final MasterConfig config;
  private final List<String> masters;
  private final Map<String, SimRaft> running;
  private final SimNetwork network;
  private final ReplicationChecker agreement;
  private final RaftDisk disk = new RaftDisk();
  private @Nullable EmbeddedMaster master;
  private @Nullable SimRaft raft;
  private boolean startedBefore;

  MasterMachine(
      MasterConfig config,
      List<String> masters,
      Map<String, SimRaft> running,
      Scheduler scheduler,
      SimNetwork network,
      ReplicationChecker agreement,
      Random random) {
    super(config.name(), scheduler, random);
    this.config = config;
    this.masters = masters;
    this.running = running;
    this.network = network;
    this.agreement = agreement;
  }

  @Override
  void run(SimWorld world) {
    world.process().allowRealThreads(); // one reads the pages of a backup
    EmbeddedMaster m = new EmbeddedMaster(config, world);
    network.listen(config.clientAddress(), world.process(), m.handler());
    master = m;
    boolean slow = startedBefore && random().nextInt(3) == 0;
    startedBefore = true;
    if (slow) {
      long ns = random().nextLong(LONGEST_START_NS);
      var _ =
          world.start(
              name() + "-start",
              () -> {
                world.pause(ns);
                begin(m, world);
              });
    } else {
      begin(m, world);
    }
  }

  private void begin(EmbeddedMaster m, SimWorld world) {
    SimRaft r =
        new SimRaft(name(), masters, running, disk, world, network, agreement, random(), this::io);
    m.begin(r, disk.store(), disk.applier, new SimSender(network, world));
    raft = r;
  }

  @Override
  void crashed(boolean power) {
    running.remove(name());
    disk.crashed(power, random());
    master = null;
    raft = null;
  }

  boolean leads() {
    EmbeddedMaster m = master;
    return up() && m != null && m.leads();
  }

  /** Returns this master's Raft instance, or null if it is not running. */
  @Nullable SimRaft raft() {
    return up() ? raft : null;
  }

  RaftDisk disk() {
    return disk;
  }
}
