package dev.ashlar.master.state.table;

import dev.ashlar.protocol.ErrorCode;

/** Limits on the size of query replies. */
public final class QueryLimits {
  public static final int MAX_ENTRIES = 10_000;

  /**
   * The maximum number of block locations in one page of a scan, well below the message size limit.
   */
  public static final int SCAN_BLOCKS = 9_000;

  private QueryLimits() {}

  /** Refuses a page size outside 1 to {@code max}. */
  public static void require(int requested, int max) {
    if (requested < 1 || requested > max) {
      throw new Refusal(
          ErrorCode.INVALID,
          "Between 1 and " + max + " items can be requested at once, not " + requested);
    }
  }
}
