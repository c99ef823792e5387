package dev.ashlar.master.raft.replication;

import java.time.Duration;

/**
 * Decides when an idle leader proposes a tick, an entry that only carries the time. Each costs
 * every master three syncs and some heap, so ticks are rare. Thread-safe.
 */
public final class TickSchedule {
  /** Far below the hour after which a pause in the log's time counts as an outage. */
  static final Duration IDLE_INTERVAL = Duration.ofMinutes(5);

  /** Only further syncs can tell a slow disk from a single slow sync. */
  static final Duration PROBE_INTERVAL = Duration.ofSeconds(2);

  private volatile long proposedNs;

  public TickSchedule(long nowNs) {
    proposedNs = nowNs;
  }

  /** Records any proposal, including a tick. */
  public void proposed(long nowNs) {
    proposedNs = nowNs;
  }

  /**
   * @param probing see {@link DiskStallDetector#needsProbe}
   */
  public boolean isDue(long nowNs, boolean probing) {
    return nowNs - proposedNs >= (probing ? PROBE_INTERVAL : IDLE_INTERVAL).toNanos();
  }
}
