package dev.ashlar.chunkserver.store.io;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Recognizes a hard disk by timing its syncs, because virtual disks misreport whether they rotate.
 * Other work can hide the signs, so a slow disk gets several rounds. Not thread-safe.
 */
final class HardDiskProbe {
  // A hard disk needs a rotation for any sync, and two more for the file system's journal.
  private static final long MIN_SYNC_NS = 4_000_000;
  private static final long MIN_GAIN_NS = 10_000_000;

  private static final int PAGES = 5;
  private static final int MAX_ROUNDS = 20;

  /** Writes and syncs one page of a new file, and returns the time that this took. */
  @FunctionalInterface
  interface Timer {
    long syncNs(int page) throws IOException;
  }

  private long overwritingNs = Long.MAX_VALUE;
  private int rounds;

  /** Returns whether this is a hard disk, or null if that takes another round. */
  @Nullable Boolean round(Timer timer) throws IOException {
    long growingNs = Long.MAX_VALUE;
    for (int page = 0; page < PAGES; page++) {
      growingNs = Math.min(growingNs, timer.syncNs(page));
      overwritingNs = Math.min(overwritingNs, timer.syncNs(page));
      if (overwritingNs < MIN_SYNC_NS) {
        return false;
      }
    }
    boolean found = growingNs - overwritingNs >= MIN_GAIN_NS;
    return found || ++rounds >= MAX_ROUNDS ? Boolean.valueOf(found) : null;
  }
}
