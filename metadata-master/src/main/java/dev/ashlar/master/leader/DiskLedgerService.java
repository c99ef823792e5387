package dev.ashlar.master.leader;

import dev.ashlar.master.disks.DiskLedger;
import dev.ashlar.master.health.DriveRemedy;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.health.SmartChecks;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.DiskLedgerRow;
import dev.ashlar.master.state.table.DiskLedgerRow.KnownDrive;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.internal.DiskCondition;
import dev.ashlar.protocol.internal.DiskDetails;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import dev.ashlar.protocol.message.MonitorReply;
import java.util.ArrayList;
import java.util.List;

/** Feeds the {@link DiskLedger} from heartbeats, and shows it to operators. Thread-safe. */
public final class DiskLedgerService {
  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final DiskLedger ledger;

  DiskLedgerService(Metadata metadata, LivenessTracker liveness) {
    this.metadata = metadata;
    this.liveness = liveness;
    ledger = metadata.read(t -> new DiskLedger(t, metadata.world().nanoTime()));
  }

  /** Records a heartbeat that the {@link LivenessTracker} has accepted. */
  void record(Heartbeat h, Topology topology) {
    for (DiskReport report : h.disks()) {
      if (topology.disks().containsKey(report.disk()) && liveness.owns(h.server(), report.disk())) {
        ledger.record(h.boot(), report, metadata.world().wallMs());
      }
    }
    metadata
        .read(t -> ledger.changes(t, topology, metadata.world().nanoTime()))
        .ifPresent(command -> {
          var _ = metadata.propose(command); // repeated later if it is lost
        });
  }

  public MonitorReply.Disks details() {
    List<Long> disks = List.copyOf(metadata.topology().disks().keySet());
    return new MonitorReply.Disks(
        metadata.read(t -> disks.stream().map(disk -> details(t, disk)).toList()));
  }

  private DiskDetails details(Tables tables, long disk) {
    Health health = liveness.disk(disk).health();
    DiskReport report = liveness.report(disk);
    DiskCondition measured = report == null ? DiskCondition.UNKNOWN : report.measured();
    DiskLedgerRow row = ledger.row(disk);
    String condition =
        switch (liveness.ailment(disk)) {
          case NONE -> health.readable() ? "ok" : "away";
          case SLOW -> "slow";
          case ERRORS -> "errors";
          case READ_ONLY -> "read-only";
          case HUNG -> "hung";
        };
    return new DiskDetails(
        DiskName.id(disk),
        health == Health.LOST ? "failed" : condition,
        health.readable() ? measured.readMicros() : 0,
        health.readable() ? measured.writeMicros() : 0,
        row.errors(),
        DiskLedgerRow.repairs(tables, disk),
        switch (measured.medium()) {
          case UNKNOWN -> "unknown";
          case HARD_DISK -> "hdd";
          case FAST -> "fast";
        },
        row.drives().stream().map(KnownDrive::drive).toList());
  }

  /** The SMART warnings. A disk that has failed has its own reason. */
  List<Problem> healthReasons(Topology topology) {
    List<Problem> reasons = new ArrayList<>();
    for (long disk : topology.disks().keySet()) {
      if (liveness.disk(disk).health() != Health.LOST) {
        for (KnownDrive drive : ledger.row(disk).drives()) {
          SmartChecks.reasons(
                  topology.diskName(disk),
                  drive,
                  () -> metadata.read(t -> DriveRemedy.replace(t, disk)),
                  metadata.world().wallMs())
              .forEach(problem -> reasons.add(problem.about(DiskName.id(disk))));
        }
      }
    }
    return reasons;
  }
}
