package dev.ashlar.master.state.table;

import dev.ashlar.protocol.internal.Drive;
import java.util.List;

/**
 * The masters' record of a disk's drives and I/O errors, which outlives the drives.
 *
 * @param drives as they were last seen while the disk was in service
 * @param errors the total of all processes that have served the disk
 * @param process the random id of the last of these processes
 * @param processErrors its share of the total
 */
public record DiskLedgerRow(
    long disk, List<KnownDrive> drives, long errors, long process, long processErrors) {
  /**
   * @param sectorsGrewMs when its pending or reallocated sectors last grew; 0 if they never did
   */
  public record KnownDrive(Drive drive, long sectorsGrewMs) {}

  /** The number of blocks that were found damaged or missing on a disk, and had to be rebuilt. */
  public record Repairs(long blocks) {}

  public static DiskLedgerRow empty(long disk) {
    return new DiskLedgerRow(disk, List.of(), 0, 0, 0);
  }

  /** The stored row, or an empty one. */
  public static DiskLedgerRow of(Tables tables, long disk) {
    DiskLedgerRow row = tables.get(DiskLedgerRow.class, Keys.Table.DISK_LEDGER.key(disk));
    return row == null ? empty(disk) : row;
  }

  public static long repairs(Tables tables, long disk) {
    Repairs row = tables.get(Repairs.class, Keys.Table.DISK_REPAIRS.key(disk));
    return row == null ? 0 : row.blocks();
  }
}
