package dev.ashlar.master.healing;

import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Tells a rebuild that lacks space from blocks that only wait for their turn. The space is divided
 * anew as a rebuild advances, so a short wait during one is no stall. Not thread-safe.
 */
final class SpaceWait {
  /** Longer than the pause between two scans, in which a rebuild may have no tasks. */
  private static final long GAP_NS = TimeUnit.SECONDS.toNanos(4);

  private static final long PATIENCE_NS = TimeUnit.MINUTES.toNanos(1);

  private long advancingUntilNs = Long.MIN_VALUE;
  private long waitingUntilNs = Long.MIN_VALUE;
  private long sinceNs;

  /**
   * Returns the stalls to report.
   *
   * @param advancing whether any block is being rebuilt
   */
  List<Stall> filter(List<Stall> stalls, boolean advancing, long nowNs) {
    advancingUntilNs = advancing ? nowNs + GAP_NS : advancingUntilNs;
    List<Stall> others = stalls.stream().filter(s -> s.reason() != Stall.Reason.NO_SPACE).toList();
    if (others.size() < stalls.size()) {
      sinceNs = nowNs > waitingUntilNs ? nowNs : sinceNs;
      waitingUntilNs = nowNs + 2 * GAP_NS;
    }
    return nowNs < advancingUntilNs && nowNs - sinceNs < PATIENCE_NS ? others : stalls;
  }
}
