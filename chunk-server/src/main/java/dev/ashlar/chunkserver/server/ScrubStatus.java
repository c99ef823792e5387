package dev.ashlar.chunkserver.server;

import dev.ashlar.protocol.message.ScrubReport;

/**
 * Passes requests to one disk's two scrub threads, and their progress to heartbeats. Thread-safe.
 */
final class ScrubStatus {
  private long request;
  private ScrubReport.Pass checksums = ScrubReport.Pass.UNKNOWN;
  private long damagedBlocks;
  private ScrubReport parity =
      new ScrubReport(ScrubReport.Pass.UNKNOWN, ScrubReport.Pass.UNKNOWN, 0, 0, new long[0]);

  synchronized void request(long number) {
    request = Math.max(request, number);
  }

  synchronized long request() {
    return request;
  }

  synchronized void checksums(ScrubReport.Pass pass, long damaged) {
    checksums = pass;
    damagedBlocks = damaged;
  }

  synchronized void parity(ScrubReport from) {
    parity = from;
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
