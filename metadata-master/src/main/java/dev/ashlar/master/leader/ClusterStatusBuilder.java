package dev.ashlar.master.leader;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.healing.HealingPlanner.Totals;
import dev.ashlar.master.leader.blocks.HealingService;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.state.catalog.VolumePaths;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.state.cluster.Roster.MasterRow;
import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Builds the reply to {@code ashlar status} from existing counters. It scans only the tables of
 * servers, disks and placement groups. Thread-safe.
 */
public record ClusterStatusBuilder(MasterConfig config, Metadata metadata) {
  private static final int MAX_LOST_FILES = 100;

  /** A follower reports only the masters. */
  public ClusterStatus ofFollower() {
    ClusterRow c = metadata.topology().cluster();
    Replicator r = metadata.replicator();
    return new ClusterStatus(
        c.cluster(),
        c.policy(),
        config.name(),
        r.leader(),
        r.term(),
        masters(),
        List.of(),
        List.of(),
        List.of(),
        new ClusterStatus.Redundancy(0, 0, 0, 0, 0, 0, List.of(), 0),
        new ClusterStatus.Rebuild(false, 0, 0, 0, 0, 0, 0, -1, 0),
        0,
        0,
        0);
  }

  ClusterStatus ofLeader(long term, LivenessTracker liveness, HealingService healing) {
    Topology t = metadata.reload();
    liveness.topology(t);
    ClusterRow c = t.cluster();
    return new ClusterStatus(
        c.cluster(),
        c.policy(),
        config.name(),
        config.name(),
        term,
        masters(),
        servers(t, liveness),
        disks(t, liveness),
        t.groupStatus(liveness.snapshot()),
        redundancy(healing, t),
        healing.status(c.deletions()),
        c.files(),
        c.directories(),
        c.dataBytes());
  }

  /** The addresses at which clients reach the members. */
  public List<String> clientAddresses() {
    return masters().stream()
        .map(ClusterStatus.Master::clientAddress)
        .filter(address -> !address.isEmpty())
        .sorted()
        .toList();
  }

  private List<ClusterStatus.Master> masters() {
    Replicator r = metadata.replicator();
    Map<String, String> clients = new HashMap<>();
    metadata.read(Roster::all).forEach((MasterRow m) -> clients.put(m.name(), m.clientAddress()));
    Set<String> reachable = new TreeSet<>(r.reachable());
    Map<String, Long> committed = r.isLeader() ? r.committed() : Map.of();
    List<ClusterStatus.Master> rows = new ArrayList<>();
    for (Replicator.Member m : r.members()) {
      boolean me = m.name().equals(config.name());
      boolean isLeader = m.name().equals(r.leader());
      rows.add(
          new ClusterStatus.Master(
              m.name(),
              clients.getOrDefault(m.name(), me ? config.clientAddress() : ""),
              m.raftAddress(),
              isLeader,
              me || isLeader || reachable.contains(m.name()),
              me ? r.appliedIndex() : committed.getOrDefault(m.name(), -1L)));
    }
    return rows;
  }

  static List<ClusterStatus.Server> servers(Topology t, LivenessTracker liveness) {
    Map<String, Integer> disks = new HashMap<>();
    t.disks().values().forEach(d -> disks.merge(d.server(), 1, Integer::sum));
    List<ClusterStatus.Server> rows = new ArrayList<>();
    t.servers()
        .values()
        .forEach(s -> {
          LivenessTracker.ServerView v = liveness.server(s);
          String domain = s.domain().isEmpty() ? s.server() : s.domain();
          rows.add(
              new ClusterStatus.Server(
                  s.server(),
                  v.address(),
                  domain,
                  v.state(),
                  v.silentMs(),
                  disks.getOrDefault(s.server(), 0)));
        });
    return rows;
  }

  static List<ClusterStatus.Disk> disks(Topology t, LivenessTracker liveness) {
    List<ClusterStatus.Disk> rows = new ArrayList<>();
    for (DiskRow d : t.disks().values()) {
      DiskReport r = liveness.report(d.id());
      Health health = liveness.disk(d.id()).health();
      String state =
          switch (health) {
            case LOST -> "failed";
            case AILING -> "up";
            default -> health.name().toLowerCase(Locale.ROOT);
          };
      rows.add(
          r == null
              ? new ClusterStatus.Disk(
                  d.id(), d.server(), d.path(), state, d.capacityBytes(), 0, 0, 0, "")
              : new ClusterStatus.Disk(
                  d.id(),
                  d.server(),
                  r.path(),
                  state,
                  r.capacityBytes(),
                  r.usedBytes(),
                  r.freeBytes(),
                  r.blocks(),
                  r.error()));
    }
    return rows;
  }

  /**
   * Returns the totals of the last healing plan. Missing blocks also come from the current
   * counters, because the plan may be half a second old or may not have scanned every group.
   */
  private ClusterStatus.Redundancy redundancy(HealingService healing, Topology now) {
    Totals t = healing.totals();
    long missing = now.missingBlocks();
    if (!healing.planned()) {
      long chunks = now.cluster().chunks();
      return new ClusterStatus.Redundancy(chunks, 0, 0, 0, 0, missing, List.of(), 0);
    }
    List<String> lost =
        metadata.read(tables ->
            new HashSet<>(t.lostInodes())
                .stream()
                    .flatMap(new VolumePaths(tables)::of)
                    .distinct()
                    .limit(MAX_LOST_FILES)
                    .sorted()
                    .toList());
    return new ClusterStatus.Redundancy(
        t.chunks(),
        t.whole(),
        t.degraded(),
        t.critical(),
        t.lost(),
        Math.max(t.missingBlocks(), missing - t.unusedBlocks()),
        lost,
        t.away());
  }
}
