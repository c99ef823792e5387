package dev.ashlar.master.health;

import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.DiskName;

/** Tells the operator how to replace the drive of a disk. */
public final class DriveRemedy {
  private DriveRemedy() {}

  /** The remedy for a failed or ailing disk, as sentences without the last period. */
  public static String replace(Tables tables, long disk) {
    DiskRow row = tables.disk(disk);
    if (row == null) {
      return "See 'ashlar disk list'";
    }
    return ("Replace %s: add a new one to %s, and run 'ashlar disk replace %s /dev/NEW' there. "
            + "Without the packaged service, drain the disk if it still works, mount the new one at "
            + "%s and restart the server")
        .formatted("its drive", row.server(), DiskName.id(disk), row.path());
  }
}
