package dev.ashlar.master.leader;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.config.MasterIdentity.Founder;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.NominalCapacity;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.PeakCapacity;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/**
 * Maintains the cluster-wide records: the cluster id, the roster of masters, the token signing keys
 * and a sufficient number of placement groups. Runs on the duty thread.
 */
final class Housekeeping {
  private static final int SECRET_BYTES = 32;
  private static final long GROUP_CHECK_INTERVAL_NS = 2_000_000_000L;

  /** Disks that appear within this window are handled together, so that new groups can use all. */
  private static final long DISK_SETTLE_NS = 250_000_000L;

  private final Metadata metadata;
  private final MasterConfig config;
  private final World world;
  private final RandomGenerator random;
  private long groupsNs;
  private long keyNs;
  private long rotatedNs;
  private long usable;
  private long usableNs;

  Housekeeping(Metadata metadata, MasterConfig config) {
    this.metadata = metadata;
    this.config = config;
    world = metadata.world();
    random = world.secure();
    groupsNs = world.nanoTime() - GROUP_CHECK_INTERVAL_NS;
    usableNs = groupsNs;
    rotatedNs = world.nanoTime();
  }

  /**
   * Runs at the start of a term: initializes the cluster if it is new, registers the founders, and
   * updates this master's addresses in the roster. Blocks until the commands are applied.
   */
  void begin(MasterIdentity identity) throws AshlarException {
    if (metadata.reload().cluster().cluster() == 0) {
      metadata.proposeAndWait(
          new ContentLogCommand.InitAtLevel(
              new LogCommand.InitCluster(nonZero(), config.policy(), keyId(), secret()),
              FeatureLevel.LATEST));
      metadata.proposeAndWait(new ContentLogCommand.CountUsage());
    }
    if (metadata.reload().keys().isEmpty()) { // the backups on the disks have none
      metadata.proposeAndWait(new LogCommand.AddTokenKey(keyId(), secret()));
    }
    for (Founder f : identity.founders()) {
      if (f.incarnation() != 0 && metadata.read(t -> Roster.find(t, f.name())) == null) {
        register(
            new LogCommand.RegisterMaster(
                f.name(), f.incarnation(), f.raftAddress(), f.clientAddress()));
      }
    }
    Roster.MasterRow me = metadata.read(t -> Roster.find(t, config.name()));
    if (me != null
        && !(me.clientAddress().equals(config.clientAddress())
            && me.raftAddress().equals(config.raftAddress()))) {
      register(
          new LogCommand.RegisterMaster(
              me.name(), me.incarnation(), config.raftAddress(), config.clientAddress()));
    }
    metadata.reload();
  }

  private void register(LogCommand.RegisterMaster m) throws AshlarException {
    Calls.attempt(() -> metadata.proposeAndWait(m), ErrorCode.EXISTS);
  }

  private long nonZero() {
    long id = 0;
    while (id == 0) {
      id = random.nextLong();
    }
    return id;
  }

  private byte[] secret() {
    byte[] secret = new byte[SECRET_BYTES];
    random.nextBytes(secret);
    return secret;
  }

  /** A key's id is the minute of its creation, so that any leader knows its age. */
  private int keyId() {
    return (int) TimeUnit.MILLISECONDS.toMinutes(world.wallMs());
  }

  void run(Topology topology, ClusterView view) {
    long now = world.nanoTime();
    if (now - keyNs >= Duration.ofMinutes(1).toNanos() || keyNs == 0) {
      keyNs = now == 0 ? 1 : now;
      rotate(topology);
    }
    if (now - groupsNs >= GROUP_CHECK_INTERVAL_NS || disksChanged(topology, view, now)) {
      groupsNs = now;
      makeGroups(topology, view);
      recordPeakCapacity(topology, view);
    }
  }

  private void recordPeakCapacity(Topology topology, ClusterView view) {
    PeakCapacity peak = NominalCapacity.peak(topology, view);
    if (!peak.equals(topology.peak())) {
      var _ = metadata.propose(new LogCommand.SetPeakCapacity(peak));
    }
  }

  /** Whether the number of writable disks has changed since the last check and is now stable. */
  private boolean disksChanged(Topology topology, ClusterView view, long now) {
    long count = topology.disks().keySet().stream().filter(d -> view.disk(d).writable()).count();
    if (count != usable) {
      usable = count;
      usableNs = now;
    }
    return usableNs - groupsNs > 0 && now - usableNs >= DISK_SETTLE_NS;
  }

  /** Adds keys until all current ones have been rotated out. May be called from any thread. */
  void replaceKeys() throws AshlarException {
    int retired = metadata.reload().keys().getLast().id();
    while (metadata.reload().keys().getFirst().id() <= retired) {
      int id = Math.max(keyId(), metadata.topology().keys().getLast().id() + 1);
      metadata.proposeAndWait(new LogCommand.AddTokenKey(id, secret()));
    }
  }

  private void rotate(Topology topology) {
    int newest = topology.keys().isEmpty() ? 0 : topology.keys().getLast().id();
    Duration keyAge = config.timing().keyAge();
    // A key id from a clock that was ahead gives no age, so use the elapsed time then.
    if (keyId() > newest
        ? keyId() - newest >= keyAge.toMinutes()
        : keyId() < newest && world.nanoTime() - rotatedNs >= keyAge.toNanos()) {
      rotatedNs = world.nanoTime();
      var _ = metadata.propose(new LogCommand.AddTokenKey(Math.max(keyId(), newest + 1), secret()));
    }
  }

  /** Creates missing placement groups for the default policy and for every policy in use. */
  private void makeGroups(Topology topology, ClusterView view) {
    Set<String> policies = new TreeSet<>();
    policies.add(topology.cluster().policy());
    topology.groups().values().stream().map(GroupRow::policy).forEach(policies::add);
    Placement placement = new Placement(topology, view);
    for (String p : policies) {
      Policy policy = Policy.parse(p);
      for (LogCommand c : placement.of(policy).missingGroups(policy, false)) {
        var _ = metadata.propose(c);
      }
    }
  }
}
