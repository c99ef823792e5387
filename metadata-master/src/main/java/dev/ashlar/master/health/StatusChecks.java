package dev.ashlar.master.health;

import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Narrowing;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.Lifecycle;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ClusterStatus.Disk;
import dev.ashlar.protocol.message.ClusterStatus.Master;
import dev.ashlar.protocol.message.ClusterStatus.Server;
import dev.ashlar.protocol.message.DiskHold;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Derives health reasons from the state of masters, servers, disks and chunks. */
public final class StatusChecks {
  static final String REPLACE_MASTER =
      "run 'systemctl stop ashlar-master' on its host, and 'ashlar invite HOST | ssh HOST ashlar join - --master-disk DISK' on another server. For a host that was set up by hand, see 'ashlar masters replace --help'. In Kubernetes, empty the directory and delete the pod";

  private static final int NEARLY_FULL_PERCENT = 90;

  private final ClusterStatus status;
  private final LongPredicate isSsd;
  private final LongFunction<String> replacement;
  private final ClusterView view;
  private final int level;
  private final List<Problem> reasons = new ArrayList<>();

  private StatusChecks(
      ClusterStatus status,
      ClusterView view,
      int level,
      LongPredicate isSsd,
      LongFunction<String> replacement) {
    this.replacement = replacement;
    this.isSsd = isSsd;
    this.level = level;
    this.status = status;
    this.view = SpaceReserve.excludedFrom(view);
  }

  /**
   * Checks the leader's status, for a cluster at this feature level.
   *
   * @param ssdPolicies the policies that have data on SSDs
   * @param replacement gives the {@link DriveRemedy} of a disk
   */
  public static List<Problem> reasons(
      ClusterStatus status,
      ClusterView view,
      int level,
      LongPredicate isSsd,
      Collection<String> ssdPolicies,
      LongFunction<String> replacement) {
    StatusChecks checks = new StatusChecks(status, view, level, isSsd, replacement);
    checks.checkData();
    checks.checkWrites(forPolicy(status, status.policy(), isSsd));
    ssdPolicies.forEach(policy -> checks.checkWrites(forPolicy(status, policy, isSsd)));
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
    return switch (problem.code()) {
      case "DISK_FAILED" ->
          topology.disks().keySet().stream()
              .anyMatch(
                  disk -> lifecycle.removed(disk) && DiskName.id(disk).equals(problem.subject()));
      case "SERVER_DOWN" ->
          topology.servers().values().stream()
              .anyMatch(s ->
                  lifecycle.serverRemoved(s.server(), s.startedMs())
                      && s.server().equals(problem.subject()));
      default -> false;
    };
  }

  /** The status as it would be with this default policy, and with the disks of its class only. */
  public static ClusterStatus forPolicy(ClusterStatus s, String policy, LongPredicate isSsd) {
    boolean ssd = !policy.isEmpty() && Policies.of(policy).ssd();
    List<Disk> disks = s.disks().stream().filter(disk -> isSsd.test(disk.id()) == ssd).toList();
    return new ClusterStatus(
        s.cluster(),
        policy,
        s.answeredBy(),
        s.leader(),
        s.term(),
        s.masters(),
        s.servers(),
        disks,
        s.groups(),
        s.redundancy(),
        s.rebuild(),
        s.files(),
        s.directories(),
        s.dataBytes());
  }

  /** Returns how many more masters may fail without loss of the majority. */
  public static int masterMargin(ClusterStatus status) {
    long reachable = status.masters().stream().filter(Master::reachable).count();
    return (int) Math.max(0, reachable - (status.masters().size() / 2 + 1));
  }

  /** Whether the default policy and those in use on SSDs could be written without these disks. */
  public static boolean canWriteWithout(
      ClusterStatus status, LongPredicate isSsd, Set<Long> lost, int level) {
    Stream<String> onSsds =
        status.groups().stream()
            .filter(group -> group.chunks() > 0)
            .map(group -> Policies.of(group.policy()))
            .filter(policy -> policy.ssd() && !NarrowPolicy.isNarrow(policy))
            .map(Policy::toString)
            .distinct();
    return Stream.concat(Stream.of(status.policy()), onSsds)
        .allMatch(policy -> canWriteWithout(forPolicy(status, policy, isSsd), lost, level));
  }

  private static boolean canWriteWithout(ClusterStatus status, Set<Long> lost, int level) {
    Set<Long> usable =
        status.disks().stream()
            .filter(disk -> disk.state().equals("up") && !isFull(disk) && !lost.contains(disk.id()))
            .map(Disk::id)
            .collect(Collectors.toSet());
    long inService =
        status.disks().stream()
            .filter(
                disk -> List.of("up", "full").contains(disk.state()) && !lost.contains(disk.id()))
            .count();
    return canWrite(status, usable::contains)
        || Narrowing.isPossible(
            level,
            Policies.of(status.policy()),
            status.disks().size(),
            inService,
            status.disks().stream().filter(disk -> !disk.state().equals("failed")).count()
                - inService,
            usable.size());
  }

  private void checkData() {
    ClusterStatus.Redundancy data = status.redundancy();
    // Missing blocks are counted at once, their chunks only after the next scan.
    if (data.degraded() > 0 || data.missingBlocks() > 0 && data.lost() + data.away() == 0) {
      reasons.add(
          Problem.warn(
                  "DATA_DEGRADED",
                  "Redundancy is reduced: "
                      + Plural.of(data.missingBlocks(), "block")
                      + " missing"
                      + (data.critical() == 0
                          ? ""
                          : ", " + Plural.of(data.critical(), "chunk") + " without any redundancy"),
                  "Bring missing servers back, or wait for the rebuild; 'ashlar status' shows its progress")
              .counting(Math.min(1, data.critical())));
    }
  }

  private void checkWrites(ClusterStatus status) {
    if (status.servers().isEmpty()) {
      error(
          "NO_SERVERS",
          "No chunk server has joined the cluster",
          "Start 'ashlar chunk-server' with --masters set to the addresses of these masters");
      return;
    }
    Policy policy = Policies.of(status.policy());
    if (canWrite(status, disk -> view.disk(disk).writable())) {
      return;
    }
    LongPredicate inService = disk -> view.disk(disk).health().inService();
    long writable = count(status, disk -> view.disk(disk).writable());
    long silent = count(status, disk -> view.disk(disk).health().isAbsent());
    if (Narrowing.isPossible(
        level, policy, status.disks().size(), count(status, inService), silent, writable)) {
      reasons.add(writesNarrow(status, view));
    } else if (canWrite(status, inService)) {
      error(
          "CLUSTER_FULL",
          "Writes fail: too few disks have free space for policy " + policy,
          addCapacity(policy.ssd()));
    } else {
      error(
          "TOO_FEW_DISKS",
          "Writes fail: policy %s needs %s, but the cluster has %s in service"
              .formatted(policy, Plural.of(policy.width(), "disk"), count(status, inService)),
          status.disks().size() < this.status.disks().size()
              ? "Start the missing servers, or " + Placement.addDisks(policy.ssd())
              : "Start the missing servers or add disks");
    }
  }

  /** The warning that new data gets a narrower code. */
  public static Problem writesNarrow(ClusterStatus status, ClusterView view) {
    Policy policy = Policies.of(status.policy());
    return Problem.warn(
        "WRITES_NARROW",
        "Policy %s needs %s, but only %s can be written. New data gets a narrower code"
            .formatted(
                policy,
                Plural.of(policy.width(), "disk"),
                count(status, disk -> view.disk(disk).writable())),
        "Start the missing servers, replace failing disks, or add disks");
  }

  /** Whether these disks suffice for a new placement group, or for a write to an existing one. */
  private static boolean canWrite(ClusterStatus status, LongPredicate usable) {
    Policy policy = Policies.of(status.policy());
    return count(status, usable) >= policy.width()
        || status.groups().stream()
            .filter(group -> group.policy().equals(status.policy()))
            .anyMatch(group -> usableBlocks(group, usable) >= policy.minimumBlocks());
  }

  private static long usableBlocks(ClusterStatus.Group group, LongPredicate usable) {
    return IntStream.range(0, group.disks().length)
        .filter(i ->
            usable.test(group.disks()[i])
                || group.replacements()[i] != 0 && usable.test(group.replacements()[i]))
        .count();
  }

  private static long count(ClusterStatus status, LongPredicate usable) {
    return status.disks().stream().mapToLong(Disk::id).filter(usable).count();
  }

  private void checkMaster(Master master) {
    if (!master.reachable()) {
      warn(
          "MASTER_DOWN",
          master.name(),
          "Master %s (%s) does not answer the leader"
              .formatted(master.name(), master.raftAddress()),
          "Start it, and check its network. If its directory is lost, " + REPLACE_MASTER);
    }
  }

  private void checkServer(Server server) {
    if (server.state().equals("suspect") || server.state().equals("down")) {
      warn(
          "SERVER_DOWN",
          server.name(),
          "Server %s (%s) has sent no heartbeat for %s s"
              .formatted(server.name(), server.address(), server.silentMs() / 1000),
          "Start it and check its network. If it is gone for good, run 'ashlar server remove %s', or for a whole host 'ashlar leave %1$s'"
              .formatted(server.name()));
    } else if (server.disks() == 0) {
      warn(
          "SERVER_WITHOUT_DISKS",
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
          "DISK_FAILED",
          DiskName.id(disk.id()),
          name(disk) + " failed" + cause(disk),
          "%s. To do without it, run 'ashlar disk remove %s'"
              .formatted(replacement.apply(disk.id()), DiskName.id(disk.id())));
    }
  }

  private void checkAttachedDisk(Disk disk) {
    if (disk.error().startsWith(DiskHold.PREFIX)
        || view.disk(disk.id()).ailment() != Ailment.NONE) {
      return; // reported as DISK_HELD_BACK, or by DiskChecks
    }
    if (!view.disk(disk.id()).health().readable()) {
      warn(
          "DISK_UNAVAILABLE",
          DiskName.id(disk.id()),
          name(disk) + " is not in service" + cause(disk),
          "Wait if it is still opening; otherwise check the log of " + disk.server());
    } else if (isFull(disk)) {
      warn(
          "DISK_FULL",
          DiskName.id(disk.id()),
          name(disk) + " is full",
          addCapacity(isSsd.test(disk.id())));
    } else if (disk.usedBytes()
        > (disk.usedBytes() + disk.freeBytes()) / 100 * NEARLY_FULL_PERCENT) {
      warn(
          "DISK_NEARLY_FULL",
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

  private void warn(String code, String subject, String message, String remedy) {
    reasons.add(Problem.warn(code, message, remedy).about(subject));
  }

  private void error(String code, String message, String remedy) {
    reasons.add(Problem.error(code, message, remedy));
  }
}
