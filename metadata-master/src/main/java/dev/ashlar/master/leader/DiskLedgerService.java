package dev.ashlar.master.leader;

import dev.ashlar.master.disks.DiskLedger;
import dev.ashlar.master.disks.DiskRecordKeeper;
import dev.ashlar.master.health.DriveRemedy;
import dev.ashlar.master.health.ErrorChecks;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.health.RecentErrors;
import dev.ashlar.master.health.SmartChecks;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.lifecycle.LifecycleActions;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.DiskRecordCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.DiskErrorRow;
import dev.ashlar.master.state.table.DiskLedgerRow;
import dev.ashlar.master.state.table.SmartAcceptanceRow;
import dev.ashlar.master.state.table.SmartAcceptanceRow.Accepted;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.security.Exposure;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** Keeps the record of each disk from heartbeats, and serves it to operators. Thread-safe. */
public final class DiskLedgerService {
  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final DiskLedger ledger;
  private final DiskRecordKeeper keeper;
  private final Consumer<String> history;

  DiskLedgerService(Metadata metadata, LivenessTracker liveness, Consumer<String> history) {
    this.metadata = metadata;
    this.liveness = liveness;
    this.history = history;
    long nowNs = metadata.world().nanoTime();
    Topology topology = metadata.topology();
    ledger = metadata.read(t -> new DiskLedger(t, nowNs));
    keeper = metadata.read(t -> new DiskRecordKeeper(t, topology, nowNs));
    review(topology);
  }

  /** Acts on the stored errors: notes new ones in the history, and has damaging disks avoided. */
  void review(Topology topology) {
    metadata.read(t -> keeper.news(t, topology)).forEach(history);
    liveness.damaging(
        metadata.read(t ->
            topology.disks().keySet().stream()
                .filter(disk -> recent(t, disk).keepDamagingData())
                .collect(Collectors.toUnmodifiableSet())));
  }

  private RecentErrors recent(Tables tables, long disk) {
    return RecentErrors.of(DiskErrorRow.of(tables, disk), metadata.world().wallMs());
  }

  /** Records a heartbeat that the {@link LivenessTracker} has accepted. */
  void record(Heartbeat h, Topology topology) {
    for (DiskReport report : h.disks()) {
      if (topology.disks().containsKey(report.disk()) && liveness.owns(h.server(), report.disk())) {
        ledger.record(h.boot(), report, metadata.world().wallMs());
        keeper.record(h.boot(), report);
      }
    }
    long nowNs = metadata.world().nanoTime();
    List<LogCommand> commands =
        new ArrayList<>(metadata.read(t -> keeper.changes(t, topology, nowNs)));
    metadata.read(t -> ledger.changes(t, topology, nowNs)).ifPresent(commands::add);
    for (LogCommand command : commands) {
      var _ = metadata.propose(command); // repeated later if it is lost
    }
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
    DiskErrorRow row = DiskErrorRow.of(tables, disk);
    String condition =
        switch (liveness.ailment(disk)) {
          case NONE, DAMAGING ->
              !health.readable() ? "away" : recent(tables, disk).recur() ? "errors" : "ok";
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
        Math.max(0, ledger.row(disk).errors() - row.clearedErrors()),
        DiskLedgerRow.repairs(tables, disk),
        switch (measured.medium()) {
          case UNKNOWN -> "unknown";
          case HARD_DISK -> "hdd";
          case FAST -> "fast";
        },
        ledger.drives(disk),
        row.read().errors(),
        row.read().lastMs(),
        row.write().errors(),
        row.write().lastMs(),
        row.checksum().errors(),
        row.checksum().lastMs(),
        row.lastRepairMs(),
        row.clearedMs());
  }

  /** Resets the counts of a disk, or of all disks of a server. Waits for the log. */
  public String clear(String target) throws AshlarException {
    Topology topology = metadata.reload();
    List<String> lines = new ArrayList<>();
    for (long disk :
        topology.servers().containsKey(target)
            ? new TreeSet<>(topology.disksOf(target))
            : Set.of(find(target))) {
      DiskErrorRow.Totals totals = keeper.totals(disk);
      String had = metadata.read(t -> ErrorChecks.counts(DiskErrorRow.of(t, disk).with(totals, 0)));
      metadata.proposeAndWait(new DiskRecordCommand.ClearErrors(totals, ledger.row(disk).errors()));
      lines.add("Cleared the record of disk " + topology.diskName(disk) + ", which had " + had);
    }
    review(topology);
    return lines.isEmpty() ? "Server " + target + " has no disks" : String.join("\n", lines);
  }

  private long find(String disk) throws AshlarException {
    ClusterView view = liveness.snapshot();
    return metadata.read(t -> new LifecycleActions(t, view, false).disk(disk)).id();
  }

  /** Accepts a SMART warning as it is now, or withdraws that. Waits for the log. */
  void acknowledge(Acknowledgement request, boolean undo) throws AshlarException {
    Set<Long> disks =
        request.path().isEmpty()
            ? metadata.reload().disks().keySet()
            : Set.of(find(request.path()));
    boolean found = false;
    for (long disk : disks) {
      List<Accepted> chosen =
          (undo
                  ? accepted(disk).stream()
                  : warnings(disk).stream().map(SmartChecks.Warning::acceptance))
              .filter(each -> each.code().equals(request.code()))
              .toList();
      if (!chosen.isEmpty()) {
        metadata.proposeAndWait(new DiskRecordCommand.AcceptSmart(disk, chosen, undo));
        found = true;
      }
    }
    if (!found) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          request.describe()
              + (undo ? " is not acknowledged" : " is not a present warning")
              + ": see 'ashlar health'");
    }
  }

  /** The acknowledgements that hide a SMART warning now. */
  List<Acknowledgement> acknowledgements() {
    return metadata.topology().disks().keySet().stream()
        .flatMap(disk ->
            warnings(disk).stream()
                .filter(warning -> isAccepted(disk, warning))
                .map(warning -> new Acknowledgement(warning.code().name(), DiskName.id(disk))))
        .distinct()
        .toList();
  }

  private List<Accepted> accepted(long disk) {
    return metadata.read(t -> SmartAcceptanceRow.of(t, disk));
  }

  private boolean isAccepted(long disk, SmartChecks.Warning warning) {
    return accepted(disk).stream().anyMatch(warning::isCoveredBy);
  }

  /** A disk that has failed has its own reason, and a trial cluster needs no ashlar-smart. */
  private List<SmartChecks.Warning> warnings(long disk) {
    DiskView view = liveness.disk(disk);
    boolean trial = Exposure.isLoopback(view.address());
    return ledger.drives(disk).stream()
        .filter(_ -> view.health() != Health.LOST)
        .filter(drive -> !trial || !drive.smartProblem().equals(Drive.NOT_COLLECTED))
        .flatMap(drive -> SmartChecks.warnings(drive).stream())
        .toList();
  }

  List<Problem> healthReasons(Topology topology) {
    ClusterView view = liveness.snapshot();
    List<Problem> reasons =
        new ArrayList<>(
            metadata.read(
                t -> new ErrorChecks(t, topology, view, metadata.world().wallMs()).reasons()));
    for (long disk : topology.disks().keySet()) {
      Supplier<String> replacement = () -> metadata.read(t -> DriveRemedy.replace(t, disk));
      warnings(disk).stream()
          .filter(warning -> !isAccepted(disk, warning))
          .forEach(
              warning -> reasons.add(warning.problem(topology.diskName(disk), disk, replacement)));
    }
    return reasons;
  }
}
