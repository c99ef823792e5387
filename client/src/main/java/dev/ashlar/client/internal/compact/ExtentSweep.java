package dev.ashlar.client.internal.compact;

import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import java.util.List;

/**
 * Merges the small extents of one file in steps of bounded work. The steps go through the file in a
 * circle, so each starts at the part that was merged longest ago. For one thread at a time.
 */
final class ExtentSweep {
  /** A step ends once it has merged this many seams. */
  static final int SEAMS_PER_STEP = 1_024;

  /** The most bytes that are copied to merge one seam. */
  static final long BYTES_PER_SEAM = 64 << 10;

  /** A step also ends after this many pages of the extent map. */
  private static final int PAGES_PER_STEP = 8;

  /**
   * @param exhausted whether further steps are pointless for now
   */
  record Result(long mergedSeams, boolean exhausted) {}

  private final ClientServices services;
  private final long inode;
  private final String policy;
  private long cursor = -1;

  /** Whether the current lap began at the start of the file. */
  private boolean wholeLap;

  private long mergedInLap;

  ExtentSweep(ClientServices services, long inode, String policy) {
    this.services = services;
    this.inode = inode;
    this.policy = policy;
  }

  long inode() {
    return inode;
  }

  String policy() {
    return policy;
  }

  /**
   * @param writeOffset the first step begins here, where small extents are most likely
   */
  Result step(long writeOffset) throws AshlarException {
    Policy code = CodeCache.policy(policy);
    long large = RunScanner.largeExtentBytes(code);
    cursor = cursor < 0 ? Math.max(0, writeOffset) : cursor;
    // Merging shared data would only move the seams to the clone, whose writer would move them
    // back.
    RunScanner scanner =
        new RunScanner(
            services.masters(),
            inode,
            code,
            cursor,
            extent ->
                extent.length() < large && !extent.chunk().shared() && !extent.chunk().isLost());
    scanner.limitPages(PAGES_PER_STEP);
    Relocator relocator = new Relocator(services, code, false, _ -> {}).allowNarrow();
    long merged = 0;
    while (merged < SEAMS_PER_STEP && relocator.stalls() == 0) {
      List<Extent> run = scanner.next();
      cursor = scanner.position();
      if (run.isEmpty()) {
        break;
      }
      if (RunScanner.worthMerging(run, BYTES_PER_SEAM)) {
        relocator.add(run);
        merged += run.size() - 1;
      }
    }
    relocator.finish();
    merged = relocator.movedBytes() == 0 ? 0 : merged;
    mergedInLap += merged;
    boolean exhausted = relocator.stalls() > 0;
    if (cursor == Long.MAX_VALUE) {
      exhausted |= wholeLap && mergedInLap < SEAMS_PER_STEP;
      cursor = 0;
      wholeLap = true;
      mergedInLap = 0;
    }
    return new Result(merged, exhausted);
  }
}
