package dev.ashlar.protocol.message;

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
    return "Mount the disk; it may be locked. Only if it is gone for good, run 'ashlar disk accept "
        + server
        + ":"
        + path
        + "' to format the path as a new disk";
  }
}
