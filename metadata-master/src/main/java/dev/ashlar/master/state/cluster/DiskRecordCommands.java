package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.content.BlockCommands;
import dev.ashlar.master.state.log.DiskRecordCommand;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.DiskErrorRow;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.SmartAcceptanceRow;
import dev.ashlar.master.state.table.SmartAcceptanceRow.Accepted;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Applies each {@link DiskRecordCommand}. */
public record DiskRecordCommands(Changes c) {
  public void apply(DiskRecordCommand command) {
    long nowMs = c.nowNs() / 1_000_000;
    switch (command) {
      case DiskRecordCommand.BlocksDamaged m -> damaged(m, nowMs);
      case DiskRecordCommand.CountErrors m ->
          m.totals().forEach(totals -> put(totals.disk(), row(totals.disk()).with(totals, nowMs)));
      case DiskRecordCommand.ClearErrors m -> {
        long disk = m.totals().disk();
        put(disk, row(disk).with(m.totals(), nowMs).cleared(m.ledgerErrors(), nowMs));
        c.delete(Table.DISK_REPAIRS.key(disk));
      }
      case DiskRecordCommand.AcceptSmart m -> accept(m);
    }
  }

  private void damaged(DiskRecordCommand.BlocksDamaged m, long nowMs) {
    Map<Long, Long> unreadable = markMissing(m.unreadable());
    Map<Long, Long> wrong = markMissing(m.wrong());
    new BlockCommands(c).markMissingAgain(m.repeated());
    TreeSet<Long> disks = new TreeSet<>(wrong.keySet());
    disks.addAll(unreadable.keySet());
    for (long disk : disks) {
      put(
          disk,
          row(disk)
              .withDamage(wrong.getOrDefault(disk, 0L), unreadable.getOrDefault(disk, 0L), nowMs));
    }
  }

  /** Returns how many of the blocks each disk is to blame for. */
  private Map<Long, Long> markMissing(List<DiskBlock> blocks) {
    // Restored metadata names blocks that the disks have since deleted as they were told to.
    HistoryTable.RecoveryRow recovery = new HistoryTable(c).recovery();
    long blamedFrom =
        recovery.restored() ? Long.MAX_VALUE : recovery.retaining() ? recovery.firstChunk() : 0;
    return new BlockCommands(c)
        .markMissing(blocks).stream()
            .filter(block -> block.block().chunk() >= blamedFrom)
            .collect(Collectors.groupingBy(DiskBlock::disk, Collectors.counting()));
  }

  private void accept(DiskRecordCommand.AcceptSmart m) {
    List<Accepted> all = new ArrayList<>(SmartAcceptanceRow.of(c, m.disk()));
    for (Accepted warning : m.warnings()) {
      all.removeIf(each -> each.isAbout(warning.drive(), warning.code()));
      if (!m.undo()) {
        all.add(warning);
      }
    }
    if (all.isEmpty()) {
      c.delete(Table.SMART_ACCEPTANCES.key(m.disk()));
    } else {
      c.put(Table.SMART_ACCEPTANCES.key(m.disk()), new SmartAcceptanceRow(all));
    }
  }

  private DiskErrorRow row(long disk) {
    return DiskErrorRow.of(c, disk);
  }

  private void put(long disk, DiskErrorRow row) {
    c.put(Table.DISK_ERRORS.key(disk), row);
  }
}
