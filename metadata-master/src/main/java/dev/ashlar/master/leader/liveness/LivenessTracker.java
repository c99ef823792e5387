package dev.ashlar.master.leader.liveness;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.health.Reachability;
import dev.ashlar.master.leader.liveness.DiskTracker.Disk;
import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.Slowness;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.ServerRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.message.FileSystemReport;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import dev.ashlar.protocol.message.Probe;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks chunk server liveness from the heartbeats of the current term, and derives the {@link
 * Health} of each disk. It combines a {@link ServerTracker}, a {@link DiskTracker} and the {@link
 * Reachability} probes under one lock.
 *
 * <p>A new leader has no history, so every server counts as silent since the term began: it is
 * suspect at first, and down only after the full timeout. Thread-safe.
 */
public final class LivenessTracker implements ClusterView {
  private static final long MAINTENANCE_SILENCE_NS = 2_000_000_000L;

  private final long suspectNs;
  private final long downNs;
  private final LongSupplier clock;
  private final ServerTracker servers;
  private final DiskTracker disks;
  private final Reachability reachability = new Reachability(this::isLive);
  private final DiskConditions conditions;
  private Topology topology;

  /**
   * The consequences of a heartbeat.
   *
   * @param commands the log commands to propose
   * @param restarted whether the server has restarted, and so has lost its tasks
   */
  public record HeartbeatResult(List<LogCommand> commands, boolean restarted) {}

  /**
   * A server's row in the cluster status.
   *
   * @param silentMs the time since its last heartbeat, or since the term began
   * @param state unlike {@code silentMs}, does not count pauses of the leader
   */
  public record ServerView(String address, long silentMs, String state) {}

  /**
   * @param clock monotonic, in nanoseconds
   */
  public LivenessTracker(Timing timing, Topology topology, LongSupplier clock) {
    suspectNs = timing.suspectAfter().toNanos();
    downNs = timing.downAfter().toNanos();
    this.topology = topology;
    this.clock = clock;
    servers = new ServerTracker(suspectNs, clock.getAsLong());
    disks = new DiskTracker(timing, servers);
    conditions = new DiskConditions(clock.getAsLong());
  }

  /** Extends all deadlines after this process was paused and could not receive heartbeats. */
  public synchronized void paused(long ns) {
    long now = clock.getAsLong();
    servers.paused(ns, now);
    disks.paused(ns, now);
  }

  /** Sets the current topology. */
  public synchronized void topology(Topology current) {
    if (current != topology) {
      disks.topologyChanged(topology, current, clock.getAsLong());
      topology = current;
    }
  }

  /** The topology that was set last. Unlike {@code Metadata#topology}, this reads no store. */
  public synchronized Topology topology() {
    return topology;
  }

  /**
   * Records a heartbeat.
   *
   * @throws AshlarException if another or a later process of this name is in service, about whose
   *     disks this heartbeat says nothing
   */
  public synchronized HeartbeatResult recordHeartbeat(Heartbeat h) throws AshlarException {
    long now = clock.getAsLong();
    ServerRow row = topology.servers().get(h.server());
    ServerTracker.Arrival arrival = servers.accept(h, row, now);
    reachability.recordHeartbeat(h.server(), h.address(), arrival.wasAway(), now);
    List<LogCommand> commands = new ArrayList<>();
    if (row == null
        || !row.address().equals(h.address())
        || !row.domain().equals(h.domain())
        || row.startedMs() != h.startedMs()) {
      commands.add(
          new LogCommand.RegisterServer(h.server(), h.address(), h.domain(), h.startedMs()));
    }
    commands.addAll(disks.update(h, arrival, topology, now));
    if (conditions.isDue(now)) {
      conditions.assess(
          topology.disks().keySet().stream()
              .map(this::openReport)
              .filter(Objects::nonNull)
              .toList(),
          topology,
          now,
          disk -> Objects.requireNonNull(disks.get(disk)).digests.compareSoon(now));
    }
    return new HeartbeatResult(commands, arrival.restarted());
  }

  /** Records the probe results of an accepted heartbeat and returns that server's next probes. */
  public synchronized List<Probe> probes(String server, List<Probe.Result> results) {
    results.forEach(result -> reachability.probed(server, result));
    return reachability.due(server, clock.getAsLong());
  }

  /** The report of a disk that is open on a live server, also if it hangs. */
  private @Nullable DiskReport openReport(long disk) {
    Disk known = disks.get(disk);
    return known == null
            || known.hasFailed()
            || known.report.condition() == null
            || !isLive(known.server)
            || topology.lifecycle().excluded(disk)
        ? null
        : known.report;
  }

  public synchronized Ailment ailment(long disk) {
    DiskReport report = openReport(disk);
    Ailment ailment = report == null ? Ailment.NONE : conditions.ailment(report);
    // A disk that is being opened again still reports what was measured before.
    boolean opening = report != null && report.state() == DiskState.OPENING;
    return opening && ailment != Ailment.HUNG ? Ailment.NONE : ailment;
  }

  /** Sets the disks whose record shows that they keep damaging data. */
  public synchronized void damaging(Set<Long> damagingDisks) {
    conditions.damaging(damagingDisks);
  }

  @Override
  public synchronized boolean isWaking(long disk) {
    DiskReport report = openReport(disk);
    return report != null && report.measured().isWaking();
  }

  /** The disks in a heartbeat for which no writer may wait. */
  public synchronized long[] hungDisks(Heartbeat h) {
    return h.disks().stream()
        .mapToLong(DiskReport::disk)
        .filter(disk -> {
          DiskReport open = openReport(disk);
          return open != null && conditions.isStalled(open);
        })
        .toArray();
  }

  /** The disks that are read only if the others do not suffice. */
  public synchronized long[] disksToReadLast() {
    return conditions.readLast();
  }

  /** Whether the disk has been slow, erring or read-only for as long as a server may be away. */
  public synchronized boolean staysAiling(long disk) {
    return ailment(disk) != Ailment.NONE && conditions.ailingNs(disk) >= downNs;
  }

  /** What the disk's server has last measured. */
  public DiskCondition condition(long disk) {
    DiskReport report = report(disk);
    return report == null ? DiskCondition.UNKNOWN : report.measured();
  }

  public synchronized Slowness slowness(long disk) {
    return conditions.slowness(disk);
  }

  private boolean isLive(String server) {
    return servers.isLive(server, clock.getAsLong());
  }

  @Override
  public synchronized DiskView disk(long disk) {
    long now = clock.getAsLong();
    DiskRow row = topology.disks().get(disk);
    Disk known = disks.get(disk);
    String server = known != null ? known.server : row != null ? row.server() : "";
    if (server.isEmpty()) {
      return DiskView.UNKNOWN;
    }
    String address = servers.address(server, topology.servers().get(server));
    Health health =
        topology.lifecycle().excluded(disk) ? Health.LOST : health(known, row, server, now);
    if (known == null) {
      return new DiskView(
          health, address, row == null ? 0 : row.capacityBytes(), 0, 0, 0, 0, Ailment.NONE);
    }
    DiskReport report = known.report;
    FileSystemReport shared = report.fileSystem();
    long journalBytes =
        topology.isSsd(disk) ? SpaceReserve.journalBytes(report.capacityBytes()) : 0;
    return new DiskView(
        health,
        address,
        report.capacityBytes(),
        Math.max(0, report.freeBytes() - journalBytes),
        report.usedBytes(),
        shared == null ? 0 : shared.id(),
        shared == null ? report.freeBytes() : shared.freeBytes(),
        ailment(disk));
  }

  @Override
  public synchronized boolean takesJournals(long disk) {
    Disk known = disks.get(disk);
    return known != null
        && topology.isSsd(disk)
        && disk(disk).health() == Health.UP
        && known.report.freeBytes() - SpaceReserve.bytes(known.report.capacityBytes())
            >= Placement.MIN_FREE_BYTES;
  }

  private Health health(@Nullable Disk known, @Nullable DiskRow row, String server, long now) {
    if (known == null || known.isOpening()) {
      if (row != null && row.state() == DiskState.FAILED) {
        return Health.LOST;
      }
      if (known != null && known.report.measured().overdue()) {
        return Health.DOWN;
      }
      long absentNs = known == null ? servers.silentNs(server, now) : now - known.openingNs;
      return absentNs >= downNs ? Health.DOWN : Health.SUSPECT;
    }
    if (known.hasFailed()) {
      return Health.LOST;
    }
    long silentNs = servers.silentNs(server, now);
    OptionalLong unreachableSince = reachability.unreachableSinceNs(server);
    if (Math.max(silentNs, now - unreachableSince.orElse(now)) >= downNs) {
      return Health.DOWN;
    }
    if (silentNs >= absentAfterNs(server)
        || unreachableSince.isPresent()
        || conditions.ailment(known.report) == Ailment.HUNG) {
      return Health.SUSPECT;
    }
    if (conditions.isAvoided(known.report)) {
      return Health.AILING;
    }
    return known.report.state() == DiskState.FULL ? Health.FULL : Health.UP;
  }

  /** A server in maintenance is expected to stop, so a short silence suffices. */
  private long absentAfterNs(String server) {
    return topology.lifecycle().inMaintenance(server)
        ? Math.min(suspectNs, MAINTENANCE_SILENCE_NS)
        : suspectNs;
  }

  /** Returns an immutable view of all registered disks. */
  public synchronized ClusterView snapshot() {
    Map<Long, DiskView> views = new HashMap<>();
    topology.disks().keySet().forEach(d -> views.put(d, disk(d)));
    return d -> views.getOrDefault(d, DiskView.UNKNOWN);
  }

  public synchronized ServerView server(ServerRow row) {
    String name = row.server();
    long now = clock.getAsLong();
    long silentNs = servers.silentNs(name, now);
    String state;
    if (silentNs >= downNs) {
      state = "down";
    } else if (!servers.hasReported(name) || silentNs >= absentAfterNs(name)) {
      state = "suspect";
    } else {
      state = reachability.unreachableSinceNs(name).isPresent() ? "unreachable" : "up";
    }
    return new ServerView(
        servers.address(name, row), servers.sinceHeartbeatNs(name, now) / 1_000_000, state);
  }

  /** Whether the server has sent a heartbeat in this term. */
  public synchronized boolean hasReported(String server) {
    return servers.hasReported(server);
  }

  /** Returns the servers that have not reported in this term and still have time to do so. */
  public synchronized List<String> awaitedServers() {
    long now = clock.getAsLong();
    return topology.servers().keySet().stream()
        .filter(
            name -> !servers.hasReported(name) && servers.silentNs(name, now) < absentAfterNs(name))
        .toList();
  }

  /** Returns the machine of each server that has reported one. */
  public synchronized Map<String, String> machines() {
    return servers.machines();
  }

  /** Returns the free task slots of each live server, in a map that the caller may modify. */
  public synchronized Map<String, Integer> freeSlots() {
    return servers.freeSlots(clock.getAsLong());
  }

  /** Describes unreachable servers, cloned disks, and server names that are used twice. */
  public synchronized List<Problem> healthReasons() {
    long now = clock.getAsLong();
    List<Problem> reasons = new ArrayList<>(reachability.reasons());
    reasons.addAll(disks.clones(topology, now));
    reasons.addAll(servers.nameConflicts(now));
    return reasons;
  }

  /** Returns the disk's server if it is live, lists the disk and has finished opening it. */
  public synchronized @Nullable String liveServer(long disk) {
    Disk d = disks.get(disk);
    return d != null && d.listed && !d.isOpening() && isLive(d.server) ? d.server : null;
  }

  /** Whether the heartbeats of this term place the disk on this server. */
  public synchronized boolean owns(String server, long disk) {
    Disk d = disks.get(disk);
    return d != null && d.server.equals(server);
  }

  public synchronized @Nullable DiskReport report(long disk) {
    Disk d = disks.get(disk);
    return d == null ? null : d.report;
  }

  /** Returns the server's disks whose digests are due, and counts them as requested. */
  public synchronized long[] requestDigests(String server) {
    return disks.requestDigests(server, topology, clock.getAsLong());
  }

  /**
   * Records whether a disk's digests matched the metadata. They may differ only because files are
   * being written, and are then compared again with exponential backoff until they match, so that a
   * block that was skipped during a pending deletion does not stay forever.
   */
  public synchronized void digestsCompared(long disk, boolean matched) {
    Disk d = disks.get(disk);
    if (d != null && matched) {
      d.digests.matched(clock.getAsLong());
    } else if (d != null) {
      d.digests.differed(clock.getAsLong());
    }
  }

  /** Requests a disk's digests soon, because the set of blocks that it should have has changed. */
  public synchronized void compareSoon(long disk) {
    Disk d = disks.get(disk);
    if (d != null) {
      d.digests.compareSoon(clock.getAsLong());
    }
  }

  /** See {@link DigestSchedule#generation}. */
  public synchronized long digestGeneration(long disk) {
    Disk d = disks.get(disk);
    return d == null ? 0 : d.digests.generation();
  }
}
