package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ClusterStatus.Disk;
import dev.ashlar.protocol.message.ClusterStatus.Server;
import dev.ashlar.protocol.message.DiskHold;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.HealthReport.Tolerance;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;

/** Health reasons and log lines for a mirror-2 cluster with servers s1, s2, ... */
final class StatusChecksTest {
  private static final long GIB = 1L << 30;

  private final List<Server> servers = new ArrayList<>();
  private final List<Disk> disks = new ArrayList<>();
  private ClusterStatus.Redundancy data =
      new ClusterStatus.Redundancy(0, 0, 0, 0, 0, 0, List.of(), 0);
  private List<Long> ssds = List.of();

  private boolean followerAnswers = true;

  /** Gives each server one disk in the given state. */
  private void cluster(String... states) {
    servers.clear();
    disks.clear();
    for (String state : states) {
      String name = "s" + (servers.size() + 1);
      boolean silent = state.equals("suspect") || state.equals("down");
      servers.add(new Server(name, name + ":1", name, silent ? state : "up", 12_000, 1));
      disks.add(new Disk(0xa0L + servers.size(), name, "/d", state, GIB, 0, GIB, 0, ""));
    }
  }

  private DiskView view(long id) {
    Disk disk = disks.stream().filter(d -> d.id() == id).findFirst().orElseThrow();
    Health health = Health.valueOf(disk.state().replace("failed", "lost").toUpperCase(Locale.ROOT));
    return new DiskView(health, "host:1", disk.capacityBytes(), disk.freeBytes());
  }

  private ClusterStatus status() {
    var masters =
        List.of(
            new ClusterStatus.Master("m1", "", "", true, true, 1),
            new ClusterStatus.Master("m2", "", "", false, true, 1),
            new ClusterStatus.Master("m3", "", "", false, followerAnswers, 1));
    var rebuild = new ClusterStatus.Rebuild(false, 0, 0, 0, 0, 0, 0, 0, 0);
    return new ClusterStatus(
        1, "mirror-2", "m1", "m1", 1, masters, servers, disks, List.of(), data, rebuild, 0, 0, 0);
  }

  private List<Problem> problems() {
    return StatusChecks.reasons(
        status(), List.of(), this::view, ssds::contains, disk -> "Swap " + disk);
  }

  private HealthReport report() {
    return new HealthReport(
        problems().stream().map(Problem::reason).toList(),
        new Tolerance(0, 0, 0, StatusChecks.masterMargin(status())));
  }

  private String verdict() {
    return report().verdict() + " " + report().reasons().stream().map(HealthReason::code).toList();
  }

  @Test
  void problemsNameTheirServerDiskOrMaster() {
    cluster("up", "up", "down", "down", "failed");
    followerAnswers = false;
    assertEquals(
        List.of("a5", "m3", "s3", "s4"),
        problems().stream().map(Problem::subject).sorted().toList());
  }

  @Test
  void fullSsdsAreNotBlamedOnTheCluster() {
    cluster("up", "up", "full", "full");
    ssds = List.of(0xa3L, 0xa4L);
    assertEquals("WARN [DISK_FULL, DISK_FULL]", verdict());
    report().reasons().forEach(r -> assertTrue(r.remedy().startsWith("Add SSDs"), r::remedy));
  }

  @Test
  void hardwareProblemsCountEvenWithoutDegradedChunks() {
    cluster("up", "up");
    assertEquals("OK []", verdict());
    cluster("up", "full");
    assertEquals("WARN [DISK_FULL]", verdict());
    cluster("up", "up", "down", "full");
    assertEquals("WARN [SERVER_DOWN, DISK_FULL]", verdict());
  }

  @Test
  void warnsBeforeADiskIsFull() {
    cluster("up", "up");
    disks.add(new Disk(9, "s1", "/e", "up", 100 * GIB, 91 * GIB, 9 * GIB, 0, ""));
    assertEquals("WARN [DISK_NEARLY_FULL]", verdict());
  }

  @Test
  void diskWithOnlyTheCompactionReserveLeftIsFull() {
    cluster("up");
    disks.add(new Disk(9, "s1", "/e", "up", 100 * GIB, 99 * GIB, GIB, 0, ""));
    assertEquals("WARN [DISK_FULL]", verdict());
  }

  @Test
  void describesADiskProblemOnce() {
    cluster("up", "up");
    disks.add(new Disk(8, "s1", "/e", "failed", GIB, 0, 0, 0, "Disk 8 at /e failed: I/O error"));
    disks.add(new Disk(9, "s1", "/f", "suspect", GIB, 0, 0, 0, DiskHold.PREFIX + "blank"));
    assertEquals(
        List.of("Disk 8 (s1, /e) failed: I/O error"),
        report().reasons().stream().map(HealthReason::message).toList());
  }

  @Test
  void failedDiskWarnsUntilItIsReplaced() {
    cluster("up", "up", "failed");
    assertEquals("WARN [DISK_FAILED]", verdict());
    assertTrue(report().reasons().getFirst().remedy().startsWith("Swap " + 0xa3));
    disks.add(new Disk(9, "s3", "/d", "up", GIB, 0, GIB, 0, ""));
    assertEquals("OK []", verdict());
  }

  @Test
  void missingMasterUsesUpTheMargin() {
    cluster("up", "up");
    assertEquals(1, report().tolerance().masters());
    followerAnswers = false;
    assertEquals("WARN [MASTER_DOWN]", verdict());
    assertEquals(0, report().tolerance().masters());
  }

  @Test
  void degradedDataGetsWorseWhenItsLastRedundancyIsGone() {
    cluster("up", "up");
    data = new ClusterStatus.Redundancy(9, 0, 9, 0, 0, 9, List.of(), 0);
    assertEquals("WARN [DATA_DEGRADED]", verdict());
    assertEquals(0, problems().getFirst().count());
    data = new ClusterStatus.Redundancy(9, 0, 9, 4, 0, 13, List.of(), 0);
    assertEquals(1, problems().getFirst().count());
  }

  @Test
  void missingBlocksAreReportedIfTheLossEndsWhileHealthIsChecked() {
    cluster("up", "up");
    data = new ClusterStatus.Redundancy(9, 8, 0, 0, 1, 1, List.of(), 0);
    assertEquals("WARN [DATA_DEGRADED]", verdict());
    List<Problem> lost = List.of(Problem.of(HealthCode.DATA_LOST, "Bytes are lost", "Repair them"));
    assertEquals(
        List.of(), StatusChecks.reasons(status(), lost, this::view, ssds::contains, _ -> ""));
  }

  @Test
  void logsEachChangeOnceAtItsLevel() {
    List<String> lines = new ArrayList<>();
    try (ReadTxn txn = new MemoryStore().read()) {
      Topology topology = Topology.load(SnapshotView.tables(txn));
      ClusterEventLog log =
          new ClusterEventLog(topology, (level, line) -> lines.add(level + " " + line), _ -> {});
      for (String state :
          List.of("up", "up", "suspect", "suspect", "down", "up", "full", "failed", "failed")) {
        cluster(state);
        log.observe(topology, servers, disks);
      }
    }
    assertEquals(
        List.of(
            "INFO Server s1 (s1:1) joined in domain s1",
            "INFO Disk a1 (s1, /d) was added",
            "WARN Server s1 (s1:1) left: no heartbeat for at least 12 s",
            "WARN Server s1 (s1:1) is down: no heartbeat for at least 12 s",
            "INFO Server s1 (s1:1) is back",
            "WARN Disk a1 (s1, /d) is full",
            "ERROR Disk a1 (s1, /d) failed"),
        lines);
  }
}
