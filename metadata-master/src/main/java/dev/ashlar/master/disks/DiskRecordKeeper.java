package dev.ashlar.master.disks;

import dev.ashlar.master.health.ErrorChecks;
import dev.ashlar.master.health.SmartChecks;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.DiskRecordCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.DiskErrorRow;
import dev.ashlar.master.state.table.DiskErrorRow.Totals;
import dev.ashlar.master.state.table.DiskLedgerRow;
import dev.ashlar.master.state.table.SmartAcceptanceRow;
import dev.ashlar.master.state.table.SmartAcceptanceRow.Accepted;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Turns heartbeats into commands that count the errors that servers have seen, and that tighten the
 * acknowledgements of SMART warnings. It proposes only changes, once per {@link
 * DiskLedger#WRITE_INTERVAL}. Servers report running totals, so no error is lost with a command or
 * a leader, and none counts twice. Thread-safe.
 */
public final class DiskRecordKeeper {
  private static final int MAX_TOTALS = 1_000;

  /** The last totals with an error, which outlast a restart of their server. */
  private final Map<Long, Totals> totals = new TreeMap<>();

  private final Map<Long, List<Drive>> drives = new TreeMap<>();

  /** The start of each disk's last episode that the history has. */
  private final Map<Long, Long> announced = new HashMap<>();

  private long dueNs;

  public DiskRecordKeeper(Tables tables, Topology topology, long nowNs) {
    var _ = news(tables, topology);
    dueNs = nowNs;
  }

  /**
   * Records the report of a disk's owner.
   *
   * @param process the random id of the server's process
   */
  public synchronized void record(long process, DiskReport report) {
    DiskCondition c = report.measured();
    if (c.readErrors() + c.writeErrors() + c.journalErrors() > 0) {
      totals.put(
          report.disk(),
          new Totals(report.disk(), process, c.readErrors(), c.writeErrors(), c.journalErrors()));
    }
    drives.put(report.disk(), report.drives());
  }

  public synchronized Totals totals(long disk) {
    return totals.getOrDefault(disk, Totals.none(disk, 0));
  }

  /** Returns the commands that are needed and due. */
  public synchronized List<LogCommand> changes(Tables tables, Topology topology, long nowNs) {
    if (nowNs - dueNs < 0) {
      return List.of();
    }
    dueNs = nowNs + DiskLedger.WRITE_INTERVAL.toNanos();
    totals.keySet().retainAll(topology.disks().keySet());
    drives.keySet().retainAll(topology.disks().keySet());
    List<LogCommand> commands = new ArrayList<>();
    List<Totals> uncounted =
        totals.values().stream()
            .filter(each -> DiskErrorRow.of(tables, each.disk()).lacks(each))
            .limit(MAX_TOTALS)
            .toList();
    if (!uncounted.isEmpty()) {
      commands.add(new DiskRecordCommand.CountErrors(uncounted));
    }
    drives.keySet().stream()
        .flatMap(disk ->
            SmartAcceptanceRow.of(tables, disk).stream()
                .flatMap(accepted -> tighten(disk, accepted).stream()))
        .findFirst()
        .ifPresent(commands::add);
    return commands;
  }

  private Optional<LogCommand> tighten(long disk, Accepted accepted) {
    List<Drive> present = drives.getOrDefault(disk, List.of());
    if (present.isEmpty()) {
      return Optional.empty();
    }
    Optional<Accepted> tight =
        present.stream()
            .filter(accepted.drive()::isSameAs)
            .findFirst()
            .flatMap(drive -> SmartChecks.tighten(accepted, drive));
    return tight.isPresent() && Arrays.equals(tight.get().figures(), accepted.figures())
        ? Optional.empty()
        : Optional.of(
            new DiskRecordCommand.AcceptSmart(
                disk, List.of(tight.orElse(accepted)), tight.isEmpty()));
  }

  /**
   * Returns a line for the history for each episode of errors that has begun since the last call.
   */
  public synchronized List<String> news(Tables tables, Topology topology) {
    announced.keySet().retainAll(topology.disks().keySet());
    List<String> lines = new ArrayList<>();
    for (long disk : topology.disks().keySet()) {
      DiskErrorRow row = DiskErrorRow.of(tables, disk);
      if (!row.episodes().isEmpty()) {
        Long startMs = row.episodes().getFirst().startMs();
        if (!startMs.equals(announced.put(disk, startMs))) {
          lines.add(
              "Disk %s had an error. Its record has %s, and %s"
                  .formatted(
                      topology.diskName(disk),
                      ErrorChecks.counts(row),
                      Plural.of(DiskLedgerRow.repairs(tables, disk), "repair")));
        }
      }
    }
    return lines;
  }
}
