package dev.ashlar.master.state;

import dev.ashlar.master.state.table.Changes;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.jspecify.annotations.NullMarked;

/**
 * Remembers recent effects of the log on one master, for its next leader duty. Followers do so too,
 * which bridges a failover. Nothing here affects the replicated state. Thread-safe.
 */
@NullMarked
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
  public record Batch(SequencedMap<Long, Long> timesMs, long omittedMs) {}

  private SequencedMap<Long, Long> timesMs = new LinkedHashMap<>();
  private long omittedMs;
  private long gapNs;
  private long gapEndNs;

  synchronized void record(Changes c) {
    long nowNs = c.cluster().timeNs();
    long stepNs = c.previousTimeNs() == 0 ? 0 : nowNs - c.previousTimeNs();
    if (stepNs > MAX_GAP_NS || (stepNs < 0 && gapNs > 0)) {
      gapNs = Math.max(0, gapNs + stepNs);
      gapEndNs = nowNs;
    } else if (nowNs - gapEndNs > GAP_MEMORY_NS) {
      gapNs = 0;
    }
    c.forEachChangedInode(inode -> timesMs.putLast(inode, nowNs / 1_000_000));
    while (timesMs.size() > MAX_INODES) {
      omittedMs = timesMs.pollFirstEntry().getValue();
    }
  }

  /** By how much the log's time has leapt ahead in the last day. */
  public synchronized long gapNs() {
    return gapNs;
  }

  public synchronized Batch take() {
    // A follower drops changes all the time, but the leader has noted all except the last.
    boolean lost = !timesMs.isEmpty() && timesMs.lastEntry().getValue() - omittedMs < HANDOVER_MS;
    Batch batch = new Batch(timesMs, lost ? omittedMs : 0);
    timesMs = new LinkedHashMap<>();
    omittedMs = 0;
    return batch;
  }
}
