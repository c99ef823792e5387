package dev.ashlar.master.state;

import dev.ashlar.master.state.table.Changes;
import java.time.Duration;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Records the jumps of the log's clock. Followers record them too, for use after a failover. Not
 * replicated. Thread-safe.
 */
public final class AppliedChanges {

  /**
   * A leader logs a tick every few minutes, so a longer gap is an outage or a jump of the clock.
   */
  private static final long MAX_GAP_NS = Duration.ofHours(1).toNanos();

  private static final long GAP_MEMORY_NS = Duration.ofDays(1).toNanos();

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
}
