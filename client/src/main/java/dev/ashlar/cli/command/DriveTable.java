package dev.ashlar.cli.command;

import dev.ashlar.protocol.internal.DiskDetails;
import dev.ashlar.protocol.internal.Drive;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;

/** The second table of {@code disk list}: how each disk behaves, with a row for each drive. */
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
          "serial");

  private static final int ID_DIGITS = 8;

  private DriveTable() {}

  static List<List<String>> rows(DiskDetails disk) {
    List<String> first =
        List.of(
            disk.id().substring(0, Math.min(disk.id().length(), ID_DIGITS)),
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
      for (String text : List.of(drive.device(), drive.model(), drive.serial())) {
        row.add(text.isEmpty() ? "-" : text);
      }
      rows.add(row);
    }
    return rows;
  }

  private static String latency(long micros) {
    return micros == 0
        ? "-"
        : String.format(Locale.ROOT, micros < 10_000 ? "%.2f ms" : "%.0f ms", micros / 1e3);
  }
}
