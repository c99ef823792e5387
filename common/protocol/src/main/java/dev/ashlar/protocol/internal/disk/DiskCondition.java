package dev.ashlar.protocol.internal.disk;

/**
 * How a disk behaves, as its server measures it. The leader compares the disks and judges them.
 *
 * <p>A latency is the disk's recent service time for one small request or one MiB. It leaves out
 * the wait for other requests, so it does not grow with the load. It is 0 while unknown.
 *
 * @param stalledMs how long the oldest request has been at the disk, 0 if it is idle
 * @param overdue whether that is longer than {@code --disk-hang}
 * @param readOnly whether it serves reads but cannot be written
 * @param writeMicros includes the sync
 * @param errors the I/O errors since the server started
 * @param recentErrors those of the last minutes; repeated reads of one block count once
 * @param foreignLoad the small requests and MiB per second that its drives serve for others
 * @param readErrors the failed reads among the errors; repeated reads of one block count once
 * @param writeErrors the failed writes and syncs among them
 * @param journalErrors the journal records that failed their checksums; the masters count blocks
 * @param resting whether it may have spun down, or may have had when its oldest request began
 */
public record DiskCondition(
    long stalledMs,
    boolean overdue,
    boolean readOnly,
    long readMicros,
    long writeMicros,
    long errors,
    int recentErrors,
    Medium medium,
    long foreignLoad,
    long readErrors,
    long writeErrors,
    long journalErrors,
    boolean resting) {
  /** A spin-up takes between these two times. */
  public static final long MIN_WAKING_MS = 1_000;

  public static final long MAX_WAKING_MS = 35_000;

  /** Below these latencies, a disk is not slow however fast its peers are. */
  public static final long HARD_DISK_FLOOR_MICROS = 100_000;

  public static final long FAST_FLOOR_MICROS = 10_000;

  /** For a disk that is not open. */
  public static final DiskCondition UNKNOWN =
      new DiskCondition(0, false, false, 0, 0, 0, 0, Medium.UNKNOWN, 0);

  /** What the disk was taken for. The order is the wire format: append only. */
  public enum Medium {
    UNKNOWN,
    HARD_DISK,
    /** An SSD, or a disk behind a write cache. */
    FAST
  }

  /** Without the kinds of errors. */
  public DiskCondition(
      long stalledMs,
      boolean overdue,
      boolean readOnly,
      long readMicros,
      long writeMicros,
      long errors,
      int recentErrors,
      Medium medium,
      long foreignLoad) {
    this(
        stalledMs,
        overdue,
        readOnly,
        readMicros,
        writeMicros,
        errors,
        recentErrors,
        medium,
        foreignLoad,
        0,
        0,
        0,
        false);
  }

  public static boolean isSpinUp(long ms) {
    return ms >= MIN_WAKING_MS && ms < MAX_WAKING_MS;
  }

  /** Whether a spin-up may explain the stall. */
  public boolean isWaking() {
    return resting && isSpinUp(stalledMs);
  }

  public DiskCondition withStall(long ms, boolean isOverdue, boolean isResting) {
    return new DiskCondition(
        ms,
        isOverdue,
        readOnly,
        readMicros,
        writeMicros,
        errors,
        recentErrors,
        medium,
        foreignLoad,
        readErrors,
        writeErrors,
        journalErrors,
        isResting);
  }
}
