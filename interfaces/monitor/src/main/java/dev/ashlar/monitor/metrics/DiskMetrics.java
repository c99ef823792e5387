package dev.ashlar.monitor.metrics;

import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.disk.Drive;

/**
 * Exports the latency and the errors of a disk, and the SMART data of its drives, as Prometheus
 * metrics. An unknown figure is NaN.
 */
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
    errors(out.with("kind", "read"), disk.readErrors(), disk.lastReadErrorMs());
    errors(out.with("kind", "write"), disk.writeErrors(), disk.lastWriteErrorMs());
    errors(out.with("kind", "checksum"), disk.checksumErrors(), disk.lastChecksumErrorMs());
    out.gauge(
        "disk_last_repair_timestamp_seconds",
        "When a damaged or missing block was last found.",
        seconds(disk.lastRepairMs()));
    out.gauge(
        "disk_hard_disk",
        "1 if the server has taken the disk for a hard disk.",
        disk.medium().equals("unknown") ? Double.NaN : disk.medium().equals("hdd") ? 1 : 0);
    if (disk.drives().isEmpty()) {
      drive(out, new Drive("", "", "", null));
    }
    disk.drives().forEach(drive -> drive(out, drive));
  }

  private static void errors(Samples out, long count, long lastMs) {
    out.counter("disk_faults", "Read, write and checksum errors of the disk.", count);
    out.gauge(
        "disk_last_fault_timestamp_seconds", "When the last such error occurred.", seconds(lastMs));
  }

  private static double seconds(long timeMs) {
    return timeMs == 0 ? Double.NaN : timeMs / 1e3;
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
    out.gauge(
        "drive_uncorrectable_sectors",
        "Sectors that the drive's own scan could not read.",
        smart == null ? Double.NaN : smart.uncorrectableSectors());
    out.gauge(
        "drive_media_errors",
        "Errors that the drive could not correct.",
        smart == null ? Double.NaN : smart.mediaErrors());
    out.gauge(
        "drive_failed_self_tests",
        "Failed self-tests since the last extended one that passed.",
        smart == null ? Double.NaN : smart.failedSelfTests());
    out.gauge(
        "drive_temperature_celsius",
        "The drive's temperature.",
        smart == null || smart.celsius() == 0 ? Double.NaN : smart.celsius());
  }
}
