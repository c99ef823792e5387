package dev.ashlar.master.state.log;

import dev.ashlar.master.state.table.DiskErrorRow;
import dev.ashlar.master.state.table.SmartAcceptanceRow;
import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/** The leader's commands on the errors and the acknowledged SMART warnings of disks. */
public sealed interface DiskRecordCommand extends LogCommand.DiskRecords {
  /**
   * As {@link LogCommand.BlocksMissing}, and counts each block that was believed to be intact
   * against its disk.
   *
   * @param wrong the blocks that are absent or fail their checksums
   * @param unreadable the blocks for which the disk returned an error
   * @param repeated the blocks that were reported a moment ago, which do not count again
   */
  @Tag(6300)
  record BlocksDamaged(List<DiskBlock> wrong, List<DiskBlock> unreadable, List<DiskBlock> repeated)
      implements DiskRecordCommand {}

  /** Counts the errors in these totals that were not counted before. */
  @Tag(6301)
  record CountErrors(List<DiskErrorRow.Totals> totals) implements DiskRecordCommand {}

  /**
   * Resets the counts of a disk.
   *
   * @param totals name the disk, and include the errors that were reported but not yet counted
   * @param ledgerErrors its errors in the ledger, which may not be stored yet either
   */
  @Tag(6302)
  record ClearErrors(DiskErrorRow.Totals totals, long ledgerErrors) implements DiskRecordCommand {}

  /** Adds, replaces or removes acknowledgements of a disk's SMART warnings. */
  @Tag(6303)
  record AcceptSmart(long disk, List<SmartAcceptanceRow.Accepted> warnings, boolean undo)
      implements DiskRecordCommand {}
}
