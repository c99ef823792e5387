package dev.ashlar.protocol.internal.health;

import java.util.List;

/**
 * An admin's statement that a lack of redundancy is deliberate, or that a drive's fault is known,
 * so that health does not warn.
 *
 * @param path the tree that may have one copy, or needs none at a second site; for a SMART warning
 *     the disk, or empty for all that have it; empty for the other codes
 */
public record Acknowledgement(String code, String path) {
  public static final String NO_REDUNDANCY = "NO_REDUNDANCY";

  public static final String DATA_NOT_COPIED = "DATA_NOT_COPIED";
  public static final List<String> CODES =
      List.of(
          NO_REDUNDANCY,
          "HOST_LOSS_NOT_SURVIVED",
          "DOMAIN_LOSS_NOT_SURVIVED",
          "MASTERS_NOT_REDUNDANT",
          DATA_NOT_COPIED,
          "DISK_LOSS_NOT_ABSORBED");

  public static final List<String> SMART_CODES =
      List.of(
          "SMART_FAILING",
          "SMART_BAD_SECTORS",
          "SMART_MEDIA_ERRORS",
          "SMART_SELF_TEST_FAILED",
          "SMART_WORN_OUT",
          "SMART_HOT",
          "SMART_UNREADABLE");
  private static final int MAX_PATH = 4_096;

  public boolean isAboutDrives() {
    return SMART_CODES.contains(code);
  }

  /** Says why this cannot be acknowledged, or returns an empty string. */
  public String fault() {
    if (isAboutDrives()) {
      return "";
    }
    if (code.equals("DISK_ERRORS_RECUR") || code.equals("HOST_DISKS_FAILING")) {
      return code + " ends when the counts are reset: run 'ashlar disk clear' as its remedy says";
    }
    if (!CODES.contains(code)) {
      return "Only a deliberate choice can be acknowledged: use one of "
          + String.join(", ", CODES)
          + ", or a SMART warning: "
          + String.join(", ", SMART_CODES);
    }
    if (!code.equals(NO_REDUNDANCY) && (path.isEmpty() || !code.equals(DATA_NOT_COPIED))) {
      return path.isEmpty() ? "" : code + " concerns the whole cluster: leave out the path";
    }
    return path.startsWith("/") && path.length() <= MAX_PATH
        ? ""
        : code + " needs the path of the data that may have one copy, or / for all";
  }

  public String describe() {
    return path.isEmpty() ? code : code + (isAboutDrives() ? " of disk " : " in ") + path;
  }
}
