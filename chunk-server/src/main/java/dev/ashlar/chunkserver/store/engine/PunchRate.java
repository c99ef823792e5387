package dev.ashlar.chunkserver.store.engine;

/**
 * Spreads the punching of a large deletion over time while a disk is in use. A file system that
 * discards freed blocks would otherwise stall all writes for seconds. The rate grows with the
 * backlog, so punching keeps up with any writer. Disk's thread only.
 */
final class PunchRate {
  /** The largest burst, and the lowest rate per second. */
  static final int BURST_BYTES = 4 << 20;

  /** No further hole is begun after this time, so that the next sync waits for one seek at most. */
  static final long STEP_NS = 5_000_000;

  /** The same on a disk that is short of space. */
  static final long URGENT_STEP_NS = 50_000_000;

  private static final int BACKLOG_SECONDS = 120;
  private static final long IDLE_NS = 5_000_000_000L;

  private long lastNs;
  private long lastRequests;
  private long lastUseNs;
  private long credit = BURST_BYTES;

  PunchRate(long nowNs) {
    lastNs = nowNs;
    lastUseNs = nowNs - IDLE_NS;
  }

  /**
   * The bytes that may be punched now.
   *
   * @param requests the number of reads and writes so far
   */
  long allowance(long nowNs, long requests, long backlogBytes) {
    lastUseNs = requests == lastRequests ? lastUseNs : nowNs;
    lastRequests = requests;
    long perSecond = Math.max(BURST_BYTES, backlogBytes / BACKLOG_SECONDS);
    credit =
        Math.min(
            Math.max(BURST_BYTES, perSecond / 10),
            credit + (long) (perSecond * ((nowNs - lastNs) / 1e9)));
    lastNs = nowNs;
    return nowNs - lastUseNs >= IDLE_NS ? Long.MAX_VALUE : credit;
  }

  /** The time without requests, as of the last {@link #allowance}. */
  long idleNs() {
    return lastNs - lastUseNs;
  }

  void spend(long bytes) {
    credit = Math.max(-BURST_BYTES, credit - bytes);
  }
}
