package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The history of space, traffic and repairs. Each {@link HistoryPeriod} is a ring of slots, and a
 * point replaces the point of another time in its slot. Nothing is deleted by age, so a wrong clock
 * costs only the slots that are written while it is wrong.
 */
public record TimeSeriesTable(Tables tables) {
  /** The points of the period that ends now, oldest first. */
  public List<HistoryPoint> points(HistoryPeriod period, long nowMs) {
    return tables.rows(HistoryPoint.class, Table.TIME_SERIES.key(number(period))).stream()
        .filter(point -> point.timeMs() >= period.startMs(nowMs) && point.timeMs() <= nowMs)
        .sorted(Comparator.comparingLong(HistoryPoint::timeMs))
        .toList();
  }

  /** Whether the five minutes of this point are stored already. */
  public boolean contains(HistoryPoint point) {
    return stored(HistoryPeriod.DAY, point.timeMs()) != null;
  }

  private @Nullable HistoryPoint stored(HistoryPeriod period, long timeMs) {
    HistoryPoint point = tables.get(HistoryPoint.class, key(period, timeMs));
    return point != null && point.timeMs() == period.stepStartMs(timeMs) ? point : null;
  }

  /** Skips the points that are stored already, so that the leader can repeat a command. */
  public static void append(Changes c, List<HistoryPoint> points) {
    TimeSeriesTable table = new TimeSeriesTable(c);
    for (HistoryPoint point : points) {
      if (table.contains(point)) {
        continue;
      }
      for (HistoryPeriod period : HistoryPeriod.values()) {
        HistoryPoint earlier = table.stored(period, point.timeMs());
        c.put(
            key(period, point.timeMs()),
            earlier == null ? point.alignedTo(period.stepMs()) : earlier.followedBy(point));
      }
    }
  }

  private static byte[] key(HistoryPeriod period, long timeMs) {
    long slot = Math.floorMod(Math.floorDiv(timeMs, period.stepMs()), period.points());
    return Table.TIME_SERIES.key(number(period), slot);
  }

  @SuppressWarnings("EnumOrdinal") // the order is the stored format
  private static int number(HistoryPeriod period) {
    return period.ordinal();
  }
}
