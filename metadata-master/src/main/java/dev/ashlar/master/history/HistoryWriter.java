package dev.ashlar.master.history;

import dev.ashlar.master.state.log.LogCommand.AppendTimeSeries;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Decides when the leader stores its measurements. A point with traffic or repairs is stored at
 * once. Idle points wait until they fill a command, which takes an hour. Not thread-safe.
 */
public final class HistoryWriter {
  /** Less traffic than this in five minutes counts as idle. */
  private static final long IDLE_BYTES = 1 << 20;

  private static final long RETRY_NS = Duration.ofSeconds(30).toNanos();

  private final Function<AppendTimeSeries, CompletableFuture<Boolean>> store;
  private final Deque<HistoryPoint> unstored = new ArrayDeque<>();
  private List<HistoryPoint> sent = List.of();
  private CompletableFuture<Boolean> outcome = CompletableFuture.completedFuture(true);
  private long sentNs;

  /**
   * @param store proposes a command, and completes with whether it is known to be applied
   */
  public HistoryWriter(Function<AppendTimeSeries, CompletableFuture<Boolean>> store) {
    this.store = store;
  }

  /** Queues a point. While nothing can be stored, only the points of the last day are kept. */
  public void add(HistoryPoint point) {
    if (unstored.size() == HistoryPeriod.DAY.points()) {
      unstored.removeFirst();
    }
    unstored.add(point);
  }

  /** The points that are not known to be stored, oldest first. */
  public List<HistoryPoint> unstored() {
    return List.copyOf(unstored);
  }

  /** Proposes the next command if one is due. Never blocks. */
  public void flush(long nowNs) {
    if (!outcome.isDone()) {
      return;
    }
    if (outcome.join()) {
      unstored.removeAll(sent);
      sent = List.of();
    } else if (nowNs - sentNs < RETRY_NS) {
      return;
    }
    if (unstored.size() >= AppendTimeSeries.MAX_POINTS
        || unstored.stream().anyMatch(HistoryWriter::isActive)) {
      sent = unstored.stream().limit(AppendTimeSeries.MAX_POINTS).toList();
      sentNs = nowNs;
      outcome = store.apply(new AppendTimeSeries(sent));
    }
  }

  private static boolean isActive(HistoryPoint point) {
    return point.reads().bytes() + point.writes().bytes() >= IDLE_BYTES || point.rebuiltBytes() > 0;
  }
}
