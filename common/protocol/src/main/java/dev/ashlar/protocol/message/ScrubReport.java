package dev.ashlar.protocol.message;

/**
 * The scrub state of one disk.
 *
 * @param checksums the pass that reads every block from the media
 * @param parity the pass that compares parity with data, for this disk's share of the chunks
 * @param damagedBlocks found damaged and not yet seen repaired
 * @param skippedChunks not fully compared in the latest parity pass, as blocks were unreadable
 * @param mismatchedChunks ids of chunks whose parity does not match their data
 */
public record ScrubReport(
    Pass checksums, Pass parity, long damagedBlocks, long skippedChunks, long[] mismatchedChunks) {
  /** The advice for mismatches that the scrub found before the cluster could repair them. */
  public static final String MISMATCH_REMEDY = "Run 'ashlar scrub start', which repairs them";

  /**
   * Progress of one kind of pass.
   *
   * @param request the latest {@link MasterReply.Orders#scrubRequest} that was taken up
   * @param doneBytes of this disk's blocks, covered by the current or latest pass
   * @param completedMs when the last full pass ended, ms since 1970; 0 if none has
   */
  public record Pass(
      long request, Activity activity, long doneBytes, long completedMs, boolean overdue) {
    /** Reported until the saved progress has been read. */
    public static final Pass UNKNOWN = new Pass(0, Activity.IDLE, 0, 0, false);
  }

  /** The order is the wire format: append only. */
  public enum Activity {
    /** The next pass is not due yet. */
    IDLE,
    /** The regular pass, which yields to all other work. */
    BACKGROUND,
    /** At the full scrub rate, on request or after damage was found. */
    FULL_SPEED
  }
}
