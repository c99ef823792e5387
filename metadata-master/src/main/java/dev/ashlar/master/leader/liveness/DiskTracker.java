package dev.ashlar.master.leader.liveness;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.health.DuplicateDisks;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which chunk server has each disk and the disk's last reported state. It derives the log
 * commands that bring the registered disks in line with the heartbeats, and schedules each disk's
 * digest comparison. Not thread-safe.
 */
final class DiskTracker {
  /** Limits the digest requests per heartbeat, since each may scan all groups on its disk. */
  private static final int MAX_DIGEST_REQUESTS = 4;

  private final Timing timing;
  private final ServerTracker servers;
  private final Map<Long, Disk> disks = new HashMap<>();
  private final DuplicateDisks duplicates = new DuplicateDisks();

  /** A disk as its server last reported it. */
  static final class Disk {
    final String server;
    final DigestSchedule digests;
    DiskReport report;

    /** False if the server's last heartbeat omitted it. */
    boolean listed = true;

    /** While the disk is opening, when that was first reported. */
    long openingNs;

    Disk(String server, DiskReport report, Timing timing) {
      this.server = server;
      this.report = report;
      digests = new DigestSchedule(timing.reportPeriod().toNanos());
    }

    boolean isOpening() {
      return report.state() == DiskState.OPENING;
    }

    boolean hasFailed() {
      return report.state() == DiskState.FAILED;
    }
  }

  DiskTracker(Timing timing, ServerTracker servers) {
    this.timing = timing;
    this.servers = servers;
  }

  @Nullable Disk get(long disk) {
    return disks.get(disk);
  }

  /** Records the disks in an accepted heartbeat, and returns the commands to propose. */
  List<LogCommand> update(Heartbeat h, ServerTracker.Arrival arrival, Topology topology, long now) {
    List<LogCommand> commands = new ArrayList<>();
    for (DiskReport report : h.disks()) {
      DiskRow row = topology.disks().get(report.disk());
      if (report.disk() != 0 && claim(h.server(), report, row, now)) {
        Disk disk = store(h.server(), report, arrival.wasAway(), now);
        if (!disk.isOpening()) {
          register(disk, row, arrival.first(), commands);
        }
      }
    }
    failUnlisted(h, topology, commands);
    return commands;
  }

  /** Decides whether the server that lists a disk counts as its owner. */
  private boolean claim(String server, DiskReport report, @Nullable DiskRow row, long now) {
    Disk known = disks.get(report.disk());
    boolean failed = report.state() == DiskState.FAILED;
    if (known == null || !known.server.equals(server)) {
      if (failed && row != null && !row.server().equals(server)) {
        return false; // it was pulled from this server and is in service on another
      }
      if (isOwnedElsewhere(report.disk(), row, server, now)) {
        duplicates.rejected(report.disk(), server, report.path());
        return false;
      }
    }
    if (!failed) {
      duplicates.accepted(report.disk(), server);
    }
    return true;
  }

  /**
   * Whether another server keeps the disk that {@code claimant} lists. A moved disk changes hands
   * as soon as its old server is suspect. A known clone is out of date, so it waits until that
   * server is down. A new leader gives the registered server time to report first.
   */
  private boolean isOwnedElsewhere(long disk, @Nullable DiskRow row, String claimant, long now) {
    long suspectNs = timing.suspectAfter().toNanos();
    Disk known = disks.get(disk);
    if (known == null) {
      return row != null
          && !row.server().equals(claimant)
          && row.state() != DiskState.FAILED
          && servers.silentNs(row.server(), now) < suspectNs;
    }
    long limitNs = duplicates.isClone(disk, claimant) ? timing.downAfter().toNanos() : suspectNs;
    return known.listed && !known.hasFailed() && servers.silentNs(known.server, now) < limitNs;
  }

  private Disk store(String server, DiskReport report, boolean serverWasAway, long now) {
    Disk disk = disks.get(report.disk());
    if (disk == null || !disk.server.equals(server)) {
      disk = new Disk(server, report, timing);
      disk.openingNs = now;
      disks.put(report.disk(), disk);
    } else if (!disk.isOpening()) {
      disk.openingNs = now;
    }
    boolean recovered = isImpaired(disk.report) && !isImpaired(report);
    if (serverWasAway || !disk.listed || recovered) {
      disk.digests.returned(now);
    }
    disk.report = report;
    disk.listed = true;
    return disk;
  }

  /** Whether the disk may miss writes and deletions. */
  private static boolean isImpaired(DiskReport report) {
    return report.state() == DiskState.FAILED
        || report.state() == DiskState.OPENING
        || report.measured().readOnly();
  }

  /**
   * Adds the commands that update a disk's row. The first heartbeat of a process registers nothing,
   * because only the reply tells it the cluster id, by which it excludes disks of other clusters.
   */
  private static void register(
      Disk disk, @Nullable DiskRow row, boolean firstHeartbeat, List<LogCommand> commands) {
    DiskReport report = disk.report;
    boolean differs =
        row == null
            ? !disk.hasFailed()
            : !row.server().equals(disk.server)
                || !row.path().equals(report.path())
                || (row.capacityBytes() != report.capacityBytes() && report.capacityBytes() > 0);
    if (differs && !firstHeartbeat) {
      String domain = row == null ? "" : row.domain();
      commands.add(
          new LogCommand.RegisterDisk(
              report.disk(),
              disk.server,
              report.path(),
              domain,
              report.capacityBytes(),
              report.ssd()));
    }
    if (row != null && disk.hasFailed() != (row.state() == DiskState.FAILED)) {
      commands.add(
          new LogCommand.SetDiskState(
              report.disk(), disk.hasFailed() ? DiskState.FAILED : DiskState.UP));
    }
  }

  /**
   * Fails the disks that are registered on this server but missing from its heartbeat. A disk that
   * was never registered there, for example because it could not be opened, is only forgotten, so
   * that it can enter service elsewhere.
   */
  private void failUnlisted(Heartbeat h, Topology topology, List<LogCommand> commands) {
    String server = h.server();
    Set<Long> listed = h.disks().stream().map(DiskReport::disk).collect(Collectors.toSet());
    duplicates.retain(server, listed);
    disks
        .entrySet()
        .removeIf(e ->
            e.getValue().server.equals(server)
                && !listed.contains(e.getKey())
                && !isOn(server, topology.disks().get(e.getKey())));
    for (DiskRow row : topology.disks().values()) {
      Disk known = disks.get(row.id());
      boolean moved = known != null && !known.server.equals(server);
      if (isOn(server, row) && !moved && !listed.contains(row.id())) {
        DiskReport failed = failedReport(row);
        Disk disk = disks.computeIfAbsent(row.id(), _ -> new Disk(server, failed, timing));
        disk.listed = false;
        disk.report = failed;
        if (row.state() != DiskState.FAILED) {
          commands.add(new LogCommand.SetDiskState(row.id(), DiskState.FAILED));
        }
      }
    }
  }

  private static boolean isOn(String server, @Nullable DiskRow row) {
    return row != null && row.server().equals(server);
  }

  private static DiskReport failedReport(DiskRow row) {
    return new DiskReport(
        row.id(),
        row.path(),
        DiskState.FAILED,
        row.capacityBytes(),
        0,
        0,
        0,
        "its server no longer reports it");
  }

  /** Schedules a comparison of each disk that left a group, to find the blocks it still has. */
  void topologyChanged(Topology previous, Topology current, long now) {
    for (GroupRow before : previous.groups().values()) {
      GroupRow after = current.groups().get(before.id());
      if (after == null || after.epoch() != before.epoch()) {
        compareIfLeft(before.members(), after, now);
        compareIfLeft(before.replacements(), after, now);
      }
    }
  }

  private void compareIfLeft(long[] ids, @Nullable GroupRow group, long now) {
    for (long id : ids) {
      Disk disk = disks.get(id);
      if (disk != null && (group == null || !group.has(id))) {
        disk.digests.compareSoon(now);
      }
    }
  }

  /** Excludes a pause of the leader from the time that disks have spent opening. */
  void paused(long ns, long now) {
    disks.values().forEach(d -> d.openingNs = Math.min(now, d.openingNs + ns));
  }

  /** Returns the server's disks whose digests are due, and counts them as requested. */
  long[] requestDigests(String server, Topology topology, long now) {
    List<Long> due = new ArrayList<>();
    disks.forEach((id, disk) -> {
      if (disk.server.equals(server)
          && disk.listed
          && !disk.hasFailed()
          && !disk.isOpening()
          && topology.disks().containsKey(id)
          && due.size() < MAX_DIGEST_REQUESTS
          && disk.digests.tryRequest(now)) {
        due.add(id);
      }
    });
    return due.stream().mapToLong(id -> id).toArray();
  }

  /** Describes the cloned disks on live servers. */
  List<Problem> clones(Topology topology, long now) {
    return duplicates.reasons(topology, server -> servers.isLive(server, now));
  }
}
