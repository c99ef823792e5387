package dev.ashlar.master.health;

import dev.ashlar.master.state.table.DiskLedgerRow;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.util.List;

/** Tells the operator how to replace the drive of a disk. */
public final class DriveRemedy {
  private DriveRemedy() {}

  /** The remedy for a failed or ailing disk, as sentences without the last period. */
  public static String replace(Tables tables, long disk) {
    DiskRow row = tables.disk(disk);
    if (row == null) {
      return "See 'ashlar disk list'";
    }
    List<String> drives =
        DiskLedgerRow.of(tables, disk).drives().stream()
            .map(each -> each.drive().describe())
            .toList();
    String drive =
        switch (drives.size()) {
          case 0 -> "its drive";
          case 1 -> "the drive last seen as " + drives.getFirst();
          default -> "the faulty one of the drives last seen as " + String.join(" and ", drives);
        };
    return ("Replace %s: add a new one to %s, and run %s there. On a host that was not set up with init or join, "
            + "drain the disk if it still works, mount the new one at %s and restart the server")
        .formatted(
            drive,
            row.server(),
            ShellWords.command("ashlar disk replace %s /dev/NEW", DiskName.id(disk)),
            row.path());
  }
}
