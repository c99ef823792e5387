package dev.ashlar.monitor.metrics;

import dev.ashlar.protocol.internal.DiskDetails;
import dev.ashlar.protocol.internal.Drive;

/** The condition of a disk, and its drives. An unknown figure is NaN. */
final class DiskMetrics {
  private DiskMetrics() {}

  /**
   * @param out has the labels of the disk
   */
  static void collect(Samples out, DiskDetails disk) {
    out.with("condition", disk.condition())
        .gauge("disk_condition", "1 for the disk's current condition.", 1);
    latency(out.with("operation", "read"), disk.readMicros());
    latency(out.with("operation", "write"), disk.writeMicros());
    out.counter("disk_errors", "I/O errors of the disk.", disk.errors());
    out.counter("disk_repairs", "Damaged or missing blocks found on the disk.", disk.repairs());
    out.gauge(
        "disk_hard_disk",
        "1 if the server has taken the disk for a hard disk.",
        disk.medium().equals("unknown") ? Double.NaN : disk.medium().equals("hdd") ? 1 : 0);
    if (disk.drives().isEmpty()) {
      drive(out, new Drive("", "", "", null));
    }
    disk.drives().forEach(drive -> drive(out, drive));
  }

  private static void latency(Samples out, long micros) {
    out.gauge(
        "disk_latency_seconds",
        "Recent service time for a small request or one MiB.",
        micros == 0 ? Double.NaN : micros / 1e6);
  }

  private static void drive(Samples disk, Drive drive) {
    Samples out =
        disk.with("device", drive.device())
            .with("model", drive.model())
            .with("serial", drive.serial());
    Drive.Smart smart = drive.smart();
    out.gauge("drive_smart_known", "1 if the drive's SMART data has been read.", smart != null);
    out.gauge(
        "drive_failing",
        "1 if SMART says that the drive is failing.",
        smart == null ? Double.NaN : smart.failing() ? 1 : 0);
    out.gauge(
        "drive_pending_sectors",
        "Unreadable sectors that await reallocation.",
        smart == null ? Double.NaN : smart.pendingSectors());
    out.gauge(
        "drive_reallocated_sectors",
        "Sectors that the drive has replaced.",
        smart == null ? Double.NaN : smart.reallocatedSectors());
    out.gauge(
        "drive_wear_ratio",
        "Used part of an SSD's rated endurance.",
        smart == null ? Double.NaN : smart.wornPercent() / 100.0);
  }
}
