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

  /** The limit for the reads of all batches together, which bounds their memory. */
  private static final int MAX_READS = 128;

  private final long slowNs;
  private int ranges = 1;
  private int reads;

  /**
   * @param timeout the timeout of each read
   */
  public BatchSize(Duration timeout) {
    slowNs = timeout.toNanos() / 3;
  }

  synchronized int ranges(int inputs) {
    return Math.clamp(MAX_READS / Math.max(1, inputs), 1, ranges);
  }

  /** If this returns false, the batch waits for others: a shorter one would cost more seeks. */
  synchronized boolean tryBegin(int batchReads) {
    boolean fits = reads == 0 || reads + batchReads <= MAX_READS;
    reads += fits ? batchReads : 0;
    return fits;
  }

  synchronized void end(int batchReads, boolean succeeded, long tookNs) {
    reads -= batchReads;
    if (tookNs >= slowNs) {
      ranges = Math.max(1, ranges / 2);
    } else if (succeeded) {
      ranges = Math.min(ranges + 1, MAX_RANGES);
    }
  }
}
