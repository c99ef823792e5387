package dev.ashlar.monitor.console;

import dev.ashlar.master.server.MasterServer;
import dev.ashlar.monitor.cluster.ClusterReader;
import dev.ashlar.monitor.cluster.ClusterSnapshot;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.health.Cause;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorReply.ServerActivity;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.ScrubReply;
import dev.ashlar.protocol.message.ScrubReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The JSON of {@code /api/status}. Ids are strings, because JavaScript rounds 64-bit numbers.
 *
 * @param cluster null if no leader answers
 */
record StatusView(
    String master,
    String clusterId,
    String name,
    boolean secure,
    long term,
    HealthReason.Severity verdict,
    List<HealthReason> reasons,
    List<Cause> causes,
    List<ClusterStatus.Master> masters,
    @Nullable Cluster cluster) {
  record Cluster(
      HealthReport.Tolerance mayFail,
      MasterReply.Space space,
      MasterReply.@Nullable Space ssdSpace,
      long files,
      long dataBytes,
      ClusterStatus.Redundancy redundancy,
      ClusterStatus.Rebuild rebuild,
      Inventory.Movement movement,
      List<Server> servers,
      MonitorReply.Processes processes,
      List<MonitorReply.Sample> history,
      Protection protection) {}

  /**
   * @param backupAgeMs of the newest metadata backup on the disks; null if there is none
   * @param pins the number of backups whose data is kept
   */
  record Protection(
      @Nullable Long backupAgeMs, int pins, long pinnedBytes, long snapshots, long snapshotBytes) {
    static Protection of(RecoveryReply.Protection all, long nowMs) {
      return new Protection(
          all.backups().isEmpty()
              ? null
              : Math.max(0, nowMs - all.backups().getFirst().info().timeMs()),
          all.pins().size(),
          all.pinnedBytes(),
          all.snapshots(),
          all.snapshotBytes());
    }
  }

  /**
   * @param host its machine; its own name if that is unknown or the cluster has only one machine
   */
  record Server(
      String name,
      String host,
      String address,
      String domain,
      String state,
      String mode,
      long silentMs,
      long readRate,
      long writeRate,
      List<Disk> disks) {}

  record Disk(
      String id,
      String server,
      String path,
      String state,
      String mode,
      String note,
      long usedBytes,
      long freeBytes,
      long blocks,
      long scrubbedMs,
      @Nullable Integer scrubPercent,
      boolean ssd,
      @Nullable DiskDetails details) {}

  static StatusView read(MasterServer master, ClusterReader reader, boolean secure)
      throws AshlarException {
    ClusterStatus own =
        master
            .raftStatus()
            .orElseThrow(() ->
                new AshlarException(
                    ErrorCode.UNAVAILABLE,
                    "This master is starting. A new cluster waits until all masters in --peers run."));
    String id = Long.toHexString(own.cluster());
    try {
      ClusterSnapshot now = reader.snapshot();
      return new StatusView(
          own.answeredBy(),
          id,
          now.diagnosis().cluster(),
          secure,
          now.status().term(),
          now.health().verdict(),
          now.health().reasons(),
          now.diagnosis().causes(),
          now.status().masters(),
          describe(now));
    } catch (AshlarException e) {
      List<ClusterStatus.Master> masters = reader.probe(own.masters());
      HealthReason reason = noLeader(masters, e);
      return new StatusView(
          own.answeredBy(),
          id,
          "",
          secure,
          own.term(),
          HealthReason.Severity.ERROR,
          List.of(reason),
          List.of(Cause.of(reason)),
          masters,
          null);
    }
  }

  private static HealthReason noLeader(List<ClusterStatus.Master> masters, AshlarException cause) {
    List<String> absent =
        masters.stream()
            .filter(m -> !m.reachable())
            .map(ClusterStatus.Master::name)
            .sorted()
            .toList();
    int running = masters.size() - absent.size();
    int majority = masters.size() / 2 + 1;
    if (running >= majority) {
      return HealthCode.NO_LEADER.reason(
          cause.getMessage(),
          "An election takes a few seconds. If this lasts, check the masters' logs and Raft ports");
    }
    return HealthCode.NO_LEADER.reason(
        "Only %s of %s masters can be reached from here, and a leader needs %s"
            .formatted(running, masters.size(), majority),
        "Start %s, or repair the network. Clients wait until a majority is back. If it is lost for good, run 'ashlar recover'"
            .formatted(String.join(" or ", absent)));
  }

  private static Cluster describe(ClusterSnapshot now) {
    ClusterStatus status = now.status();
    return new Cluster(
        now.health().tolerance(),
        now.space(),
        now.ssds().isEmpty() ? null : now.ssds().space(),
        status.files(),
        status.dataBytes(),
        status.redundancy(),
        status.rebuild(),
        now.inventory().movement(),
        servers(now),
        now.processes(),
        now.activity().history(),
        Protection.of(now.protection(), System.currentTimeMillis()));
  }

  private static List<Server> servers(ClusterSnapshot now) {
    Map<String, List<Disk>> disks = disksByServer(now);
    Map<String, Long> silence =
        now.status().servers().stream()
            .collect(Collectors.toMap(ClusterStatus.Server::name, ClusterStatus.Server::silentMs));
    Map<String, ServerActivity> activities =
        now.activity().servers().stream()
            .collect(Collectors.toMap(ServerActivity::server, each -> each));
    boolean severalMachines =
        activities.values().stream().map(ServerActivity::machine).distinct().count() > 1;
    List<Server> servers = new ArrayList<>();
    for (Inventory.Server server : now.inventory().servers()) {
      String name = server.name();
      ServerActivity activity = activities.getOrDefault(name, new ServerActivity(name, name, 0, 0));
      servers.add(
          new Server(
              name,
              severalMachines ? activity.machine() : name,
              server.address(),
              server.domain(),
              server.state(),
              server.mode(),
              silence.getOrDefault(name, 0L),
              activity.readRate(),
              activity.writeRate(),
              disks.getOrDefault(name, List.of())));
    }
    return servers;
  }

  private static Map<String, List<Disk>> disksByServer(ClusterSnapshot now) {
    Map<String, Long> free =
        now.status().disks().stream()
            .collect(
                Collectors.toMap(disk -> DiskName.id(disk.id()), ClusterStatus.Disk::freeBytes));
    Map<String, Long> scrubbed = new HashMap<>();
    Map<String, Integer> scrubbing = new HashMap<>();
    for (ScrubReply.Disk disk : now.scrub().disks()) {
      if (disk.report() != null) {
        ScrubReport.Pass pass = disk.report().checksums();
        scrubbed.put(DiskName.id(disk.disk()), pass.completedMs());
        if (pass.activity() != ScrubReport.Activity.IDLE) {
          scrubbing.put(
              DiskName.id(disk.disk()),
              Math.clamp(100 * pass.doneBytes() / Math.max(1, disk.usedBytes()), 0, 99));
        }
      }
    }
    return now.inventory().disks().stream()
        .map(disk ->
            new Disk(
                disk.id(),
                disk.server(),
                disk.path(),
                disk.state(),
                disk.mode(),
                disk.note(),
                disk.usedBytes(),
                free.getOrDefault(disk.id(), 0L),
                disk.blocks(),
                scrubbed.getOrDefault(disk.id(), 0L),
                scrubbing.get(disk.id()),
                now.ssds().contains(disk.id()),
                now.diskDetails().get(disk.id())))
        .collect(Collectors.groupingBy(Disk::server));
  }
}
