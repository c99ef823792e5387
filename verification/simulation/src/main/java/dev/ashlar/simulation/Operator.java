package dev.ashlar.simulation;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.AdminRequest.ChangeDisk;
import dev.ashlar.protocol.message.AdminRequest.ChangeServer;
import dev.ashlar.protocol.message.AdminRequest.DiskChange;
import dev.ashlar.protocol.message.AdminRequest.ServerChange;
import dev.ashlar.protocol.message.HealthReport;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A simulated administrator who drains disks and servers, and announces maintenance. */
final class Operator {
  private static final long S = 1_000_000_000L;

  private final Cluster cluster;
  private final Scheduler scheduler;
  private final AuditClient auditor;
  private final List<Policy> policies;

  /** A used cluster may have no room for a drain, which is then refused or stalls. */
  private final boolean drainsMustFinish;

  private @Nullable Action action;
  private boolean acknowledged;

  /**
   * @param drained the disks that must end up empty
   */
  private record Action(AdminRequest begin, AdminRequest end, List<SimDisk> drained) {
    static Action onServer(ServerChange change, String server, List<SimDisk> drained) {
      return new Action(
          new ChangeServer(change, server, false, 90_000, null),
          new ChangeServer(ServerChange.RESUME, server),
          drained);
    }

    static Action drain(SimDisk disk) {
      String id = DiskName.id(disk.disk());
      return new Action(
          new ChangeDisk(DiskChange.DRAIN, id),
          new ChangeDisk(DiskChange.RESUME, id),
          List.of(disk));
    }
  }

  Operator(Cluster cluster, Scheduler scheduler, AuditClient auditor, Plan plan) {
    this.cluster = cluster;
    this.scheduler = scheduler;
    this.auditor = auditor;
    policies = plan.policies();
    drainsMustFinish = !plan.hardware().used();
  }

  /** Plans the round's action if the fault calls for one. A drain leaves enough disks in use. */
  void consider(Fault fault) {
    if (action != null
        || !(cluster.machines().get(fault.target()) instanceof ServerMachine server)) {
      return;
    }
    if (fault.kind() == Fault.Kind.MAINTENANCE) {
      action = Action.onServer(ServerChange.MAINTENANCE, server.name(), List.of());
    } else if (fault.kind() == Fault.Kind.DRAIN) {
      List<SimDisk> disks = server.slots().stream().map(ServerMachine.DiskSlot::disk).toList();
      SimDisk disk = disks.get(fault.a() % disks.size());
      boolean wholeServer =
          fault.a() % 5 > 1
              && policies.stream()
                  .allMatch(policy ->
                      slots()
                              .filter(slot ->
                                  slot.ssd() == policy.ssd() && !disks.contains(slot.disk()))
                              .count()
                          >= policy.width());
      action =
          wholeServer
              ? Action.onServer(ServerChange.DRAIN, server.name(), disks)
              : Action.drain(disk);
    }
  }

  /**
   * Sends the planned action unless it was acknowledged. During faults it may fail or be refused.
   */
  void act() {
    Action planned = action;
    if (planned != null && !acknowledged) {
      acknowledged = send(planned.begin(), S);
    }
  }

  /**
   * Ends the action once its disks are empty, by putting the hardware back into use.
   *
   * @return a description of the pending step, or null
   */
  @Nullable String finish() {
    Action planned = action;
    if (planned == null) {
      return null;
    }
    List<ServerMachine.DiskSlot> drained =
        slots().filter(slot -> planned.drained().contains(slot.disk())).toList();
    if (!drained.isEmpty()) {
      act();
    }
    for (ServerMachine.DiskSlot slot : drained) {
      BlockStore store = slot.store();
      if (drainsMustFinish && (store == null || store.report().blocks() > 0)) {
        return "drained disk " + DiskName.id(slot.disk().disk()) + " still holds blocks";
      }
    }
    boolean replaced = planned.begin() instanceof ChangeDisk && drained.isEmpty();
    if (replaced || send(planned.end(), 60 * S)) {
      action = null;
      acknowledged = false;
    }
    return planned.end().commandLine();
  }

  /** Resumes drained disks, clears their records, and restarts servers that report errors. */
  void tendDisks() {
    HealthReport report = auditor.runJob((fs, _) -> fs.admin().health(), S);
    for (HealthReason reason : report == null ? List.<HealthReason>of() : report.reasons()) {
      for (ServerMachine server : cluster.servers()) {
        server.slots().stream()
            .map(slot -> DiskName.id(slot.disk().disk()))
            .filter(reason.message()::contains)
            .forEach(disk -> {
              if (reason.code().equals("DISK_EVACUATED")) {
                var _ = send(new ChangeDisk(DiskChange.RESUME, disk), S);
              } else if (reason.code().equals("DISK_ERRORS_RECUR")) {
                var _ = send(new ChangeDisk(DiskChange.CLEAR, disk), S);
              } else if (reason.code().equals("DISK_ERRORS")) {
                server.crash(false, S); // quicker than waiting until the errors are old
              }
            });
      }
    }
  }

  private Stream<ServerMachine.DiskSlot> slots() {
    return cluster.servers().stream().flatMap(server -> server.slots().stream());
  }

  private boolean send(AdminRequest request, long limitNs) {
    String answer = auditor.runJob((fs, _) -> fs.admin().administer(request), limitNs);
    scheduler.note("OPERATOR " + request.commandLine() + ": " + answer);
    return answer != null;
  }
}
