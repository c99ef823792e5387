package dev.ashlar.master.state.table;

import dev.ashlar.protocol.internal.disk.Drive;
import java.util.List;

/** The acknowledged SMART warnings of a disk's drives. */
public record SmartAcceptanceRow(List<Accepted> all) {
  /**
   * @param figures the warning returns when one of them is exceeded
   */
  public record Accepted(String device, String model, String serial, String code, long[] figures) {
    public static Accepted of(Drive drive, String code, long[] figures) {
      return new Accepted(drive.device(), drive.model(), drive.serial(), code, figures);
    }

    public Drive drive() {
      return new Drive(device, model, serial, null);
    }

    public boolean isAbout(Drive drive, String warning) {
      return code.equals(warning) && drive().isSameAs(drive);
    }
  }

  public static List<Accepted> of(Tables tables, long disk) {
    return tables.getOrDefault(
            SmartAcceptanceRow.class,
            Keys.Table.SMART_ACCEPTANCES.key(disk),
            new SmartAcceptanceRow(List.of()))
        .all;
  }
}
