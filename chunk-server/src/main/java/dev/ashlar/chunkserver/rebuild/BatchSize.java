package dev.ashlar.chunkserver.rebuild;

import java.time.Duration;

/**
 * Decides how many adjacent ranges the rebuilds of a server request from a source at once. A hard
 * disk seeks once per batch, but on a slow link or a busy disk a large batch would time out. So the
 * size grows by one after a quick batch, and halves after a slow one. Thread-safe.
 */
public final class BatchSize {
  /** A whole block, at the default size of a range. */
  private static final int MAX_RANGES = 8;

  /** The limit for the batches of all sources and slots together, which bounds their memory. */
  private static final int MAX_SERVER_RANGES = 128;

  private final int slots;
  private final long slowNs;
  private int ranges = 1;

  /**
   * @param timeout the timeout of each read
   */
  public BatchSize(int slots, Duration timeout) {
    this.slots = slots;
    slowNs = timeout.toNanos() / 3;
  }

  synchronized int ranges(int sources) {
    return Math.clamp(MAX_SERVER_RANGES / slots / Math.max(1, sources), 1, ranges);
  }

  synchronized void record(long tookNs) {
    ranges = Math.clamp(tookNs < slowNs ? ranges + 1 : ranges / 2, 1, MAX_RANGES);
  }
}
