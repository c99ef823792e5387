package dev.ashlar.chunkserver.store.io;

/**
 * Decides how many zeros to keep ahead of a segment's end. A sync that grows a file, even into
 * preallocated space, commits the file system's journal, which takes a hard disk two more seeks. A
 * sync of overwritten bytes does not. The zeros double the bytes that are written, so large syncs
 * get none.
 *
 * <p>A stripe waits for its slowest disk. All disks therefore add their zeros at the same moments
 * of the wall clock, so that only one stripe waits for them. Not thread-safe.
 */
final class ZeroAhead {
  /** Syncs of this size are small on any device. */
  private static final long MIN_SMALL_BYTES = 64 << 10;

  /** Beyond this, the zeros cost a hard disk about as much time as they save. */
  private static final long MAX_SMALL_BYTES = 640 << 10;

  /** A cautious estimate of the time to write a byte. */
  private static final long NS_PER_BYTE = 16;

  private static final long PERIOD_MS = 250;
  private static final long MIN_AHEAD_BYTES = 2 << 20;
  private static final long MAX_AHEAD_BYTES = 8 << 20;

  /** Starts high, so that a few syncs cause no zeros. */
  private long averageBytes = 4 << 20;

  private long smallBytes = MIN_SMALL_BYTES;
  private long syncedEnd;
  private long period;
  private long periodStart;
  private long lastPeriodBytes;

  /**
   * Notes a sync, and returns the size to which the file is to be extended first; 0 for none.
   *
   * @param end the end of the appended bytes
   * @param filled the end of the zeros
   */
  long beforeSync(long end, long filled, long wallMs) {
    averageBytes += (Math.max(0, end - syncedEnd) - averageBytes) / 4;
    syncedEnd = end;
    boolean due = filled < end;
    if (wallMs / PERIOD_MS != period) {
      period = wallMs / PERIOD_MS;
      lastPeriodBytes = end - periodStart;
      periodStart = end;
      due = filled - end < Math.min(lastPeriodBytes * 5 / 4, MAX_AHEAD_BYTES);
    }
    long ahead = Math.clamp(lastPeriodBytes * 3 / 2, MIN_AHEAD_BYTES, MAX_AHEAD_BYTES);
    return due && averageBytes < smallBytes ? end + ahead : 0;
  }

  /** Notes the time of a sync that grew the file. On slow devices, larger syncs count as small. */
  void grew(long tookNs) {
    smallBytes = Math.min(MAX_SMALL_BYTES, MIN_SMALL_BYTES + tookNs / NS_PER_BYTE);
  }
}
