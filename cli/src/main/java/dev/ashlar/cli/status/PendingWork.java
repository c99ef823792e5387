package dev.ashlar.cli.status;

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
  private long fewestNarrow = Long.MAX_VALUE;
  private long rebuiltBlocks = -1;
  private boolean advanced;

  /** Estimates the end of some work from its rate since the first poll. */
  private final class Countdown {
    private long left;
    private long done;
    private long lastTotal = -1;
    private long startNs;

    /**
     * @param total a figure that grows with each step of the work
     */
    void update(long nowLeft, long total) {
      if (lastTotal < 0) {
        startNs = clockNs.getAsLong();
      } else if (total > lastTotal) {
        advanced = true;
        done += total - lastTotal;
      }
      lastTotal = total;
      left = nowLeft;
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
    // Clients add and delete narrow chunks too, so only a new minimum is progress.
    fewestNarrow = Math.min(fewestNarrow, backlog.narrowChunks());
    narrow.update(backlog.narrowChunks(), Long.MAX_VALUE - fewestNarrow);
    if (includeMoves) {
      moves.update(backlog.blocksToMove(), backlog.movedBlocks());
    }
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
