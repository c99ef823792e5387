package dev.ashlar.master.state.table;

import dev.ashlar.protocol.internal.disk.Drive;
import java.util.List;
import org.jspecify.annotations.Nullable;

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
   * @param sectorsGrewMs when its pending or reallocated sectors last grew; 0 if they never did.
   *     Only masters of 0.6.0 use it
   */
  public record KnownDrive(StoredDrive stored, long sectorsGrewMs) {
    public Drive drive() {
      StoredSmart s = stored.smart;
      return new Drive(
          stored.device,
          stored.model,
          stored.serial,
          s == null ? null : new Drive.Smart(s.failing, s.pending, s.reallocated, s.wornPercent));
    }

    public static KnownDrive of(Drive drive, long sectorsGrewMs) {
      Drive.Smart s = drive.smart();
      StoredSmart smart =
          s == null
              ? null
              : new StoredSmart(
                  s.failing(), s.pendingSectors(), s.reallocatedSectors(), s.wornPercent());
      return new KnownDrive(
          new StoredDrive(drive.device(), drive.model(), drive.serial(), smart), sectorsGrewMs);
    }
  }

  /**
   * The part of a {@link Drive} that is stored. The rest, such as the temperature, changes often.
   */
  public record StoredDrive(
      String device, String model, String serial, @Nullable StoredSmart smart) {}

  public record StoredSmart(boolean failing, long pending, long reallocated, long wornPercent) {}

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
