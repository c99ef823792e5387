package dev.ashlar.master.state;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.RecoveryNotes.LockChange;
import dev.ashlar.protocol.message.Command;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.TreeMap;

/**
 * Records recently changed inodes and locks, for the time after a restore, and jumps of the log's
 * clock. Followers record them too, for use after a failover. Not replicated. Thread-safe.
 */
public final class AppliedChanges {
  private static final int MAX_INODES = 65_536;
  private static final long HANDOVER_MS = 10_000;

  /**
   * A leader logs a tick every few seconds, so a longer gap is an outage or a jump of the clock.
   */
  private static final long MAX_GAP_NS = Duration.ofHours(1).toNanos();

  private static final long GAP_MEMORY_NS = Duration.ofDays(1).toNanos();

  /**
   * @param timesMs by inode, the time of its last change
   * @param omittedMs the time of the last change that was dropped, or 0
   */
  public record Batch(SequencedMap<Long, Long> timesMs, long omittedMs, Queue<LockChange> locks) {}

  private SequencedMap<Long, Long> timesMs = new LinkedHashMap<>();
  private Queue<LockChange> locks = new ArrayDeque<>();
  private long omittedMs;

  /** The lengths of recent gaps, by the hour of operation in which they occurred. */
  private final NavigableMap<Long, Long> gapsNs = new TreeMap<>();

  /** The log's time without its gaps. */
  private long operatedNs;

  synchronized void record(Changes c) {
    long nowNs = c.cluster().timeNs();
    long stepNs = c.previousTimeNs() == 0 ? 0 : nowNs - c.previousTimeNs();
    if (stepNs > MAX_GAP_NS) {
      gapsNs.merge(operatedNs / MAX_GAP_NS, stepNs, Long::sum);
    } else if (stepNs < 0) {
      cancelGaps(-stepNs);
    } else {
      operatedNs += stepNs;
      gapsNs.headMap((operatedNs - GAP_MEMORY_NS) / MAX_GAP_NS, true).clear();
    }
    c.forEachChangedInode(inode -> timesMs.putLast(inode, nowNs / 1_000_000));
    while (timesMs.size() > MAX_INODES) {
      omittedMs = timesMs.pollFirstEntry().getValue();
    }
  }

  synchronized void recordLock(Changes c, Command command) {
    if (LockReplay.subject(command) != 0 && c.level() >= FeatureLevel.BUCKET_HISTORY) {
      locks.add(new LockChange(c.nowNs() / 1_000_000, command));
      if (locks.size() > MAX_INODES) {
        omittedMs = locks.remove().timeMs();
      }
    }
  }

  /** Subtracts a backward correction of the clock from the latest gaps. */
  private void cancelGaps(long correctionNs) {
    for (long leftNs = correctionNs; leftNs > 0 && !gapsNs.isEmpty(); ) {
      Map.Entry<Long, Long> last = gapsNs.pollLastEntry();
      leftNs -= last.getValue();
      if (leftNs < 0) {
        gapsNs.put(last.getKey(), -leftNs);
      }
    }
  }

  /** The total of the forward jumps of the log's time in the last day of operation. */
  public synchronized long gapNs() {
    return gapsNs.values().stream().mapToLong(Long::longValue).sum();
  }

  public synchronized Batch take() {
    // Report only recent drops: followers drop changes constantly, but the leader had noted those.
    boolean lost = !timesMs.isEmpty() && timesMs.lastEntry().getValue() - omittedMs < HANDOVER_MS;
    Batch batch = new Batch(timesMs, lost ? omittedMs : 0, locks);
    locks = new ArrayDeque<>();
    timesMs = new LinkedHashMap<>();
    omittedMs = 0;
    return batch;
  }
}
