package dev.ashlar.cli.internal;

import dev.ashlar.cli.Durations;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MonitorReply;
import java.time.Duration;
import java.util.function.LongSupplier;

/** Follows a cluster's background work over several polls, and notices whether it advances. */
public final class PendingWork {
  private final boolean includeMoves;
  private final LongSupplier clockNs;
  private final Countdown narrow = new Countdown();
  private final Countdown moves = new Countdown();
  private long fewestNotWhole = Long.MAX_VALUE;
  private long rebuiltBlocks = -1;
  private boolean advanced;

  /** An amount of work that may also grow. */
  private final class Countdown {
    private long left;
    private long done;
    private long startNs;

    void update(long now) {
      startNs = left == 0 && done == 0 ? clockNs.getAsLong() : startNs;
      advanced |= now < left;
      done += Math.max(0, left - now);
      left = now;
    }

    String estimate() {
      if (done == 0) {
        return "";
      }
      double leftNs = (double) (clockNs.getAsLong() - startNs) * left / done;
      return " (about " + Durations.human(Duration.ofSeconds(1 + (long) (leftNs / 1e9))) + " left)";
    }
  }

  public PendingWork(boolean includeMoves, LongSupplier clockNs) {
    this.includeMoves = includeMoves;
    this.clockNs = clockNs;
  }

  public void observe(ClusterStatus status) {
    if (status.answeredBy().equals(status.leader())) {
      long notWhole = status.redundancy().chunks() - status.redundancy().whole();
      long rebuilt = status.rebuild().doneBlocks();
      advanced |= notWhole < fewestNotWhole || rebuilt > rebuiltBlocks;
      fewestNotWhole = Math.min(fewestNotWhole, notWhole);
      rebuiltBlocks = rebuilt;
    }
  }

  /** The work that is left besides rebuilds; empty if there is none. */
  public String describe(MonitorReply.Backlog backlog) {
    narrow.update(backlog.narrowChunks());
    moves.update(backlog.blocksToMove());
    if (backlog.narrowChunks() > 0) {
      return Plural.of(backlog.narrowChunks(), "chunk")
          + " with a narrower code to re-encode"
          + (backlog.reencodingWaits() ? ", which waits for space" : narrow.estimate());
    }
    return includeMoves && backlog.blocksToMove() > 0
        ? Plural.of(backlog.blocksToMove(), "block")
            + " to move for drains and rebalancing"
            + moves.estimate()
        : "";
  }

  /** Whether any work was done since the last call. */
  public boolean hasAdvanced() {
    boolean result = advanced;
    advanced = false;
    return result;
  }
}
