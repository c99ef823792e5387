package dev.ashlar.chunkserver.disks;

import dev.ashlar.protocol.message.ScrubReport;

/**
 * Passes requests to one disk's two scrub threads, and their progress to heartbeats. Thread-safe.
 */
public final class ScrubStatus {
  /**
   * Identifies the latest {@code ashlar scrub start}. The leader raises it for each, and a scrub
   * begins a new pass when it is above the number of its last one.
   */
  private long latestRequest;

  private ScrubReport.Pass checksums = ScrubReport.Pass.UNKNOWN;
  private long damagedBlocks;
  private ScrubReport parity =
      new ScrubReport(ScrubReport.Pass.UNKNOWN, ScrubReport.Pass.UNKNOWN, 0, 0, new long[0]);

  public synchronized void noteRequest(long number) {
    latestRequest = Math.max(latestRequest, number);
  }

  synchronized long latestRequest() {
    return latestRequest;
  }

  synchronized void recordChecksumProgress(ScrubReport.Pass pass, long damaged) {
    checksums = pass;
    damagedBlocks = damaged;
  }

  /** Only the parts of the report that concern the parity count. */
  synchronized void recordParityProgress(ScrubReport report) {
    parity = report;
  }

  synchronized ScrubReport report() {
    return new ScrubReport(
        checksums,
        parity.parity(),
        damagedBlocks,
        parity.skippedChunks(),
        parity.mismatchedChunks());
  }
}
