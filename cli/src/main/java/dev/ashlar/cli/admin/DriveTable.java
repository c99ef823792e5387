package dev.ashlar.cli.admin;

import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.disk.Drive;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Formats two tables of {@code ashlar disk list}: the condition and SMART data of each disk's
 * drives, and the error counts of each disk.
 */
final class DriveTable {
  static final List<String> COLUMNS =
      List.of(
          "disk",
          "condition",
          "medium",
          "read",
          "write",
          "errors",
          "repairs",
          "device",
          "model",
          "serial",
          "smart");
  static final List<String> ERROR_COLUMNS =
      List.of("disk", "read errors", "write errors", "checksum errors", "repairs", "cleared");

  private static final int ID_DIGITS = 8;

  private DriveTable() {}

  static List<List<String>> rows(DiskDetails disk) {
    List<String> first =
        List.of(
            shortId(disk),
            disk.condition(),
            disk.medium().replace("unknown", "-"),
            latency(disk.readMicros()),
            latency(disk.writeMicros()),
            Long.toString(disk.errors()),
            Long.toString(disk.repairs()));
    List<List<String>> rows = new ArrayList<>();
    for (Drive drive :
        disk.drives().isEmpty() ? List.of(new Drive("", "", "", null)) : disk.drives()) {
      List<String> row =
          new ArrayList<>(rows.isEmpty() ? first : Collections.nCopies(first.size(), ""));
      for (String text : List.of(drive.device(), drive.model(), drive.serial(), smart(drive))) {
        row.add(text.isEmpty() ? "-" : text);
      }
      rows.add(row);
    }
    return rows;
  }

  /** Empty for a disk that never had an error. */
  static Optional<List<String>> errorRow(DiskDetails disk) {
    return disk.readErrors()
                + disk.writeErrors()
                + disk.checksumErrors()
                + disk.repairs()
                + disk.clearedMs()
            == 0
        ? Optional.empty()
        : Optional.of(
            List.of(
                shortId(disk),
                count(disk.readErrors(), disk.lastReadErrorMs()),
                count(disk.writeErrors(), disk.lastWriteErrorMs()),
                count(disk.checksumErrors(), disk.lastChecksumErrorMs()),
                count(disk.repairs(), disk.lastRepairMs()),
                disk.clearedMs() == 0 ? "-" : time(disk.clearedMs())));
  }

  private static String count(long count, long lastMs) {
    return lastMs == 0 ? Long.toString(count) : count + ", last " + time(lastMs);
  }

  private static String time(long ms) {
    return Instant.ofEpochSecond(ms / 1000).toString();
  }

  private static String shortId(DiskDetails disk) {
    return disk.id().substring(0, Math.min(disk.id().length(), ID_DIGITS));
  }

  private static String smart(Drive drive) {
    Drive.Smart smart = drive.smart();
    if (smart == null || !drive.smartProblem().isEmpty()) {
      return drive.smartProblem().isEmpty() ? "" : "unreadable";
    }
    return (smart.failing() ? "failing" : "passed")
        + (smart.celsius() == 0 ? "" : ", " + smart.celsius() + " C");
  }

  private static String latency(long micros) {
    return micros == 0
        ? "-"
        : String.format(Locale.ROOT, micros < 10_000 ? "%.2f ms" : "%.0f ms", micros / 1e3);
  }
}
