package dev.ashlar.volume.engine;

import dev.ashlar.protocol.internal.storage.WriteTuning;
import dev.ashlar.volume.log.LogWriter;

/**
 * Decides how many of the concurrent writers share a commit. Usually all do, because a commit has a
 * fixed cost. Large writes form two batches that take turns, so that one is uploaded while the
 * other commits. Not thread-safe.
 */
final class FlushBatchSize {
  // The most concurrent writers while the current batch gathered, and the one before it.
  private int peak;
  private int previousPeak;
  private long lastWriteBytes;

  /** Notes a write, and the number of writers that wait or commit now. */
  void observe(long bytes, int concurrent) {
    lastWriteBytes = bytes;
    peak = Math.max(peak, concurrent);
  }

  /** The number of writers that is worth waiting for. */
  int wanted() {
    int all = Math.max(peak, previousPeak);
    int half = Math.ceilDiv(all, 2);
    return WriteTuning.WRITE_AHEAD.isOn()
            && lastWriteBytes >= LogWriter.MIN_WRITE_AHEAD_BYTES / half
        ? half
        : all;
  }

  /** Notes that a batch takes no more writers. */
  void closed() {
    previousPeak = peak;
    peak = 0;
  }
}
