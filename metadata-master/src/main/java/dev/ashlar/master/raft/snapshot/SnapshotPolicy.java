package dev.ashlar.master.raft.snapshot;

import dev.ashlar.master.raft.RaftSettings;
import java.util.List;

/**
 * Decides when to take a full Raft snapshot (a copy of the store), and how much log Ratis keeps.
 * Ratis reads all of its log at each start, so that log is bounded in entries and in bytes. Older
 * segments are kept with the last copy as incremental snapshots ("increments").
 */
record SnapshotPolicy(RaftSettings settings) {
  /** The most closed segments that are kept for followers that fall behind. */
  private static final int SEGMENTS_KEPT = 12;

  /** This many log segments justify a copy even if they have few entries. */
  private static final int SEGMENTS_PER_COPY = 128;

  /** Bytes that may be copied for each byte of log. More would shorten the replay in a repair. */
  private static final int COPIED_PER_LOGGED = 4;

  /** A closed segment of the log. */
  record Closed(long lastIndex, long bytes) {}

  /** The last entry that Ratis may drop after a snapshot, or -1. Segments are oldest first. */
  long expendable(List<Closed> segments, long applied) {
    long newer = 0;
    for (Closed s : segments.reversed()) {
      if (s.lastIndex <= applied
          && (applied - s.lastIndex >= settings.logPreserved()
              || newer >= (long) SEGMENTS_KEPT * settings.segmentBytes())) {
        return s.lastIndex;
      }
      newer += s.bytes;
    }
    return -1;
  }

  /**
   * @param entries since the last copy
   * @param logBytes since the last copy
   * @param increments whether they may be used; without them only a copy shortens the log
   */
  boolean copyDue(long entries, long logBytes, long storeBytes, boolean increments) {
    boolean thresholdReached = entries >= settings.snapshotThreshold();
    if (!increments) {
      return thresholdReached;
    }
    return (thresholdReached || logBytes >= (long) SEGMENTS_PER_COPY * settings.segmentBytes())
        && logBytes * COPIED_PER_LOGGED >= storeBytes;
  }
}
