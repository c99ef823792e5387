package dev.ashlar.master.disks;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.DiskLedgerRow;
import dev.ashlar.master.state.table.DiskLedgerRow.KnownDrive;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.stream.Stream;

/**
 * Keeps the drives and the error count of each disk across restarts and failovers. Heartbeats
 * update the rows in memory, and at most one log entry per {@link #WRITE_INTERVAL} stores the
 * changes. Servers report running totals, so a new leader catches up on what was not stored.
 * Thread-safe.
 */
public final class DiskLedger {
  public static final Duration WRITE_INTERVAL = Duration.ofSeconds(5);

  /** The most rows that one entry writes, and the most that it deletes. */
  public static final int MAX_BATCH = 64;

  /** The rows that were written last come last, so that every row gets its turn. */
  private final SequencedMap<Long, DiskLedgerRow> rows = new LinkedHashMap<>();

  /** The drives with all that this leader has heard of them. */
  private final Map<Long, List<Drive>> heard = new HashMap<>();

  private long dueNs;

  public DiskLedger(Tables tables, long nowNs) {
    tables
        .rows(DiskLedgerRow.class, Table.DISK_LEDGER.key())
        .forEach(row -> rows.put(row.disk(), row));
    dueNs = nowNs;
  }

  public synchronized DiskLedgerRow row(long disk) {
    return rows.getOrDefault(disk, DiskLedgerRow.empty(disk));
  }

  /** The drives as they were last seen, each with its last SMART data. */
  public synchronized List<Drive> drives(long disk) {
    List<Drive> drives = heard.get(disk);
    return drives != null ? drives : row(disk).drives().stream().map(KnownDrive::drive).toList();
  }

  /**
   * Records the report of a disk's owner.
   *
   * @param process the random id of the server's process
   */
  public synchronized void record(long process, DiskReport report, long nowMs) {
    DiskLedgerRow old = row(report.disk());
    if (!report.drives().isEmpty()) {
      List<Drive> before = drives(report.disk());
      heard.put(
          report.disk(),
          report.drives().stream()
              .limit(Drive.MAX_PER_DISK)
              .map(drive -> withLastData(before, drive))
              .toList());
    }
    long counted = old.process() == process ? old.processErrors() : 0;
    long added = Math.max(0, report.measured().errors() - counted);
    List<KnownDrive> drives =
        report.drives().isEmpty()
            ? old.drives()
            : report.drives().stream()
                .limit(Drive.MAX_PER_DISK)
                .map(drive -> update(old.drives(), drive, nowMs))
                .toList();
    rows.put(
        old.disk(),
        added == 0 // a restart alone changes no row
            ? new DiskLedgerRow(
                old.disk(), drives, old.errors(), old.process(), old.processErrors())
            : new DiskLedgerRow(
                old.disk(), drives, old.errors() + added, process, counted + added));
  }

  private static Drive withLastData(List<Drive> known, Drive drive) {
    return known.stream()
        .filter(old -> drive.smart() == null && old.isSameAs(drive))
        .findFirst()
        .map(old -> drive.withSmart(old.smart(), drive.smartProblem()))
        .orElse(drive);
  }

  /** A sleeping drive keeps its last data. */
  private static KnownDrive update(List<KnownDrive> known, Drive drive, long nowMs) {
    KnownDrive old =
        known.stream()
            .filter(each -> each.drive().isSameAs(drive))
            .findFirst()
            .orElse(KnownDrive.of(drive, 0));
    Drive.Smart before = old.drive().smart();
    Drive.Smart now = drive.smart() == null ? before : drive.smart();
    boolean grew =
        before != null
            && now != null
            && (now.pendingSectors() > before.pendingSectors()
                || now.reallocatedSectors() > before.reallocatedSectors());
    return KnownDrive.of(drive.withSmart(now, ""), grew ? nowMs : old.sectorsGrewMs());
  }

  /** Returns the command that brings the stored rows up to date, if one is needed and due. */
  public synchronized Optional<LogCommand> changes(Tables tables, Topology topology, long nowNs) {
    if (nowNs - dueNs < 0) {
      return Optional.empty();
    }
    dueNs = nowNs + WRITE_INTERVAL.toNanos();
    rows.keySet().retainAll(topology.disks().keySet());
    heard.keySet().retainAll(topology.disks().keySet());
    List<DiskLedgerRow> changed =
        rows.values().stream()
            .filter(row -> !row.equals(DiskLedgerRow.of(tables, row.disk())))
            .limit(MAX_BATCH)
            .toList();
    changed.forEach(row -> rows.putLast(row.disk(), row));
    long[] removed =
        Stream.of(Table.DISK_LEDGER, Table.DISK_REPAIRS, Table.DISK_ERRORS, Table.SMART_ACCEPTANCES)
            .flatMap(table -> tables.keys(table.key(), Integer.MAX_VALUE).stream())
            .mapToLong(key -> Keys.number(key, 0))
            .filter(disk -> !topology.disks().containsKey(disk))
            .distinct()
            .limit(MAX_BATCH)
            .toArray();
    return changed.size() + removed.length == 0
        ? Optional.empty()
        : Optional.of(new LogCommand.UpdateLedger(changed, removed));
  }
}
