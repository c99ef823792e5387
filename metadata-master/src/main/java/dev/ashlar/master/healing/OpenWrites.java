package dev.ashlar.master.healing;

import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.state.table.Tables;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Tells whether a disk may hold uncommitted chunks or a journal of a placement group, so that a
 * move off that disk can wait for the writer. Loaded on first use.
 */
final class OpenWrites {
  private record Target(long group, long disk) {}

  private final Tables tables;
  private @Nullable Set<Target> targets;

  OpenWrites(Tables tables) {
    this.tables = tables;
  }

  boolean use(long group, long disk) {
    if (targets == null) {
      targets = new HashSet<>();
      for (Journals.JournalRow journal : Journals.all(tables)) {
        for (long replica : journal.disks()) {
          targets.add(new Target(journal.group(), replica));
        }
      }
      for (Tables.Found<StagedRow> staged : tables.all(StagedRow.class, Table.STAGED.key())) {
        for (long target : staged.row().targets()) {
          targets.add(new Target(staged.row().group(), target));
        }
      }
    }
    return targets.contains(new Target(group, disk));
  }
}
