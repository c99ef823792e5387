package dev.ashlar.protocol.internal.disk;

import org.jspecify.annotations.Nullable;

/**
 * A physical drive below a disk. A disk on RAID, LVM or btrfs can have several.
 *
 * @param device such as /dev/sdb; it can change with a reboot
 * @param model empty if unknown
 * @param serial empty if unknown
 * @param smart null if unknown
 * @param smartProblem why its SMART data cannot be read; empty if it can, and for a drive that is
 *     asleep or virtual
 */
public record Drive(
    String device, String model, String serial, @Nullable Smart smart, String smartProblem) {
  /** The problem of a drive for which the host runs no ashlar-smart, or has not yet. */
  public static final String NOT_COLLECTED = "ashlar-smart has left no data in /run/ashlar-smart";

  /** The most drives that are reported for one disk. */
  public static final int MAX_PER_DISK = 32;

  /**
   * The drive's own account of its health. A figure that it does not report is 0.
   *
   * @param failing its overall verdict
   * @param wornPercent the used part of an SSD's rated endurance, which can exceed 100
   * @param uncorrectableSectors those that its own scan could not read
   * @param mediaErrors the errors of its lifetime that it could not correct
   * @param failedSelfTests those since the last extended one that passed
   */
  public record Smart(
      boolean failing,
      long pendingSectors,
      long reallocatedSectors,
      long wornPercent,
      long uncorrectableSectors,
      long mediaErrors,
      long failedSelfTests,
      long celsius,
      boolean tooHot) {
    /** With only the figures that the masters' ledger of disks stores. */
    public Smart(boolean failing, long pendingSectors, long reallocatedSectors, long wornPercent) {
      this(failing, pendingSectors, reallocatedSectors, wornPercent, 0, 0, 0, 0, false);
    }
  }

  public Drive(String device, String model, String serial, @Nullable Smart smart) {
    this(device, model, serial, smart, "");
  }

  public Drive withSmart(@Nullable Smart data, String problem) {
    return new Drive(device, model, serial, data, problem);
  }

  /** Whether both are the same drive, as far as that can be told. */
  public boolean isSameAs(Drive other) {
    return model.equals(other.model)
        && serial.equals(other.serial)
        && (!serial.isEmpty() || device.equals(other.device));
  }

  /** Returns text such as {@code /dev/sdb (ST4000NM0035, serial number ZC11AB2X)}. */
  public String describe() {
    String label =
        serial.isEmpty()
            ? model
            : (model.isEmpty() ? "" : model + ", ") + "serial number " + serial;
    return label.isEmpty() ? device : device + " (" + label + ")";
  }
}
