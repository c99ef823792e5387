package dev.ashlar.master.health;

import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ClusterStatus.Disk;
import dev.ashlar.protocol.message.ClusterStatus.Master;
import dev.ashlar.protocol.message.ClusterStatus.Server;
import dev.ashlar.protocol.message.DiskHold;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;

/** Derives health reasons from the state of masters, servers, disks and chunks. */
public final class StatusChecks {
  static final String REPLACE_MASTER =
      "run 'systemctl stop ashlar-master' on its host, and 'ashlar invite HOST | ssh HOST ashlar join - --master-disk DISK' on another server. For a host that was set up by hand, see 'ashlar masters replace --help'. In Kubernetes, empty the directory and delete the pod";

  private static final int NEARLY_FULL_PERCENT = 90;

  private final ClusterStatus status;
  private final LongPredicate isSsd;
  private final LongFunction<String> replacement;
  private final ClusterView view;
  private final List<Problem> reasons = new ArrayList<>();

  private StatusChecks(
      ClusterStatus status,
      ClusterView view,
      LongPredicate isSsd,
      LongFunction<String> replacement) {
    this.replacement = replacement;
    this.isSsd = isSsd;

    this.status = status;
    this.view = view;
  }

  /**
   * Checks the leader's status.
   *
   * @param known the problems that the report has so far
   * @param replacement gives the {@link DriveRemedy} of a disk
   */
  public static List<Problem> reasons(
      ClusterStatus status,
      List<Problem> known,
      ClusterView view,
      LongPredicate isSsd,
      LongFunction<String> replacement) {
    StatusChecks checks = new StatusChecks(status, view, isSsd, replacement);
    checks.checkData(known);
    status.masters().forEach(checks::checkMaster);
    status.servers().forEach(checks::checkServer);
    checks.checkDisks();
    return checks.reasons;
  }

  /**
   * Removed disks and servers stay listed while a placement group names them, but need no more
   * attention.
   */
  public static boolean isAboutRemoved(Problem problem, Topology topology) {
    Lifecycle lifecycle = topology.lifecycle();
    return switch (problem.kind()) {
      case DISK_FAILED ->
          topology.disks().keySet().stream()
              .anyMatch(
                  disk -> lifecycle.removed(disk) && DiskName.id(disk).equals(problem.subject()));
      case SERVER_DOWN ->
          topology.servers().values().stream()
              .anyMatch(s ->
                  lifecycle.serverRemoved(s.server(), s.startedMs())
                      && s.server().equals(problem.subject()));
      default -> false;
    };
  }

  /** Returns how many more masters may fail without loss of the majority. */
  public static int masterMargin(ClusterStatus status) {
    long reachable = status.masters().stream().filter(Master::reachable).count();
    return (int) Math.max(0, reachable - (status.masters().size() / 2 + 1));
  }

  private void checkData(List<Problem> known) {
    ClusterStatus.Redundancy data = status.redundancy();
    // The status may be older than the report, so its lost chunks do not prove such a problem.
    boolean explained =
        known.stream()
            .anyMatch(p -> p.is(HealthCode.DATA_LOST) || p.is(HealthCode.DATA_UNAVAILABLE));
    // Missing blocks are counted at once, their chunks only after the next scan.
    if (data.degraded() > 0 || data.missingBlocks() > 0 && !explained) {
      reasons.add(
          Problem.of(
                  HealthCode.DATA_DEGRADED,
                  "Redundancy is reduced: "
                      + Plural.of(data.missingBlocks(), "block")
                      + " missing"
                      + (data.critical() == 0
                          ? ""
                          : ", " + Plural.of(data.critical(), "chunk") + " without any redundancy"),
                  StalledRebuild.WAIT_OR_BRING_BACK)
              .counting(Math.min(1, data.critical())));
    }
  }

  private void checkMaster(Master master) {
    if (!master.reachable()) {
      warn(
          HealthCode.MASTER_DOWN,
          master.name(),
          "Master %s (%s) does not answer the leader"
              .formatted(master.name(), master.raftAddress()),
          "Start it, and check its network. If its directory is lost, " + REPLACE_MASTER);
    }
  }

  private void checkServer(Server server) {
    if (server.state().equals("suspect") || server.state().equals("down")) {
      warn(
          HealthCode.SERVER_DOWN,
          server.name(),
          "Server %s (%s) has sent no heartbeat for %s s"
              .formatted(server.name(), server.address(), server.silentMs() / 1000),
          "Start it and check its network. If it is gone for good, run %s, or for a whole host %s"
              .formatted(
                  ShellWords.command("ashlar server remove %s", server.name()),
                  ShellWords.command("ashlar leave %s", server.name())));
    } else if (server.disks() == 0) {
      warn(
          HealthCode.SERVER_WITHOUT_DISKS,
          server.name(),
          "Server %s has no disk in service".formatted(server.name()),
          "Check its log and its --disk settings");
    }
  }

  /**
   * The disks of a server that is not up are covered by the server's reason, unless they failed.
   */
  private void checkDisks() {
    Set<String> serversUp =
        status.servers().stream()
            .filter(server -> server.state().equals("up"))
            .map(Server::name)
            .collect(Collectors.toSet());
    for (Disk disk : status.disks()) {
      if (disk.state().equals("failed")) {
        checkFailedDisk(disk);
      } else if (serversUp.contains(disk.server())) {
        checkAttachedDisk(disk);
      }
    }
  }

  private void checkFailedDisk(Disk disk) {
    boolean replaced =
        status.disks().stream()
            .anyMatch(other ->
                other.server().equals(disk.server())
                    && other.path().equals(disk.path())
                    && !other.state().equals("failed"));
    if (!replaced) {
      warn(
          HealthCode.DISK_FAILED,
          DiskName.id(disk.id()),
          name(disk) + " failed" + cause(disk),
          "%s. If you will not replace it, run %s"
              .formatted(
                  replacement.apply(disk.id()),
                  ShellWords.command("ashlar disk remove %s", DiskName.id(disk.id()))));
    }
  }

  private void checkAttachedDisk(Disk disk) {
    if (disk.error().startsWith(DiskHold.PREFIX)
        || !Set.of(Ailment.NONE, Ailment.DAMAGING).contains(view.disk(disk.id()).ailment())) {
      return; // reported as DISK_HELD_BACK, or by DiskChecks
    }
    if (!view.disk(disk.id()).health().readable()) {
      warn(
          HealthCode.DISK_UNAVAILABLE,
          DiskName.id(disk.id()),
          name(disk) + " is not in service" + cause(disk),
          "Wait if it is still opening; otherwise check the log of " + disk.server());
    } else if (isFull(disk)) {
      warn(
          HealthCode.DISK_FULL,
          DiskName.id(disk.id()),
          name(disk) + " is full",
          addCapacity(isSsd.test(disk.id())));
    } else if (disk.usedBytes()
        > (disk.usedBytes() + disk.freeBytes()) / 100 * NEARLY_FULL_PERCENT) {
      warn(
          HealthCode.DISK_NEARLY_FULL,
          DiskName.id(disk.id()),
          name(disk) + " is over " + NEARLY_FULL_PERCENT + "% full",
          addCapacity(isSsd.test(disk.id())));
    }
  }

  static String addCapacity(boolean ssd) {
    return ssd
        ? "Add SSDs, delete files, or move data to the hard disks with 'ashlar policy set'"
        : "Add disks or delete files";
  }

  static boolean isFull(Disk disk) {
    return disk.state().equals("full")
        || disk.freeBytes() < Placement.MIN_FREE_BYTES + SpaceReserve.bytes(disk.capacityBytes());
  }

  static String name(Disk disk) {
    return "Disk " + DiskName.of(disk.id(), disk.server(), disk.path());
  }

  /** Returns the disk's error, without the prefix in which the server names the disk. */
  static String cause(Disk disk) {
    String error = disk.error().replaceFirst("^Disk " + DiskName.id(disk.id()) + " .*?: ", "");
    return error.isEmpty() ? "" : ": " + error;
  }

  private void warn(HealthCode code, String subject, String message, String remedy) {
    reasons.add(Problem.of(code, message, remedy).about(subject));
  }
}
