package dev.ashlar.protocol.message;

import dev.ashlar.protocol.internal.text.ShellWords;

/**
 * The leader's order not to format a {@link BlankDisk}, whose disk may just be unmounted.
 *
 * @param disk the disk that was known at this path
 * @param needsOperator false if the hold ends by itself once enough other disks have reported
 */
public record DiskHold(
    String server, String path, long disk, String reason, boolean needsOperator) {
  /** Begins the error text of a disk whose path is held back. */
  public static final String PREFIX = "held back: ";

  /** The advice for the operator. */
  public String remedy() {
    return ("If the drive works, mount it, after unlocking it if it is encrypted. If it is gone for good, "
            + "run %s on %s with a new device. If you have already mounted a new, empty drive at that path, run %s instead")
        .formatted(
            ShellWords.command("ashlar disk replace %s NEW", path),
            server,
            ShellWords.command("ashlar disk accept %s:%s", server, path));
  }
}
