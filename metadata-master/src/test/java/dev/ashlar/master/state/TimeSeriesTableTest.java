package dev.ashlar.master.state;

import static dev.ashlar.master.history.Points.DAY_MS;
import static dev.ashlar.master.history.Points.START_MS;
import static dev.ashlar.master.history.Points.STEP_MS;
import static dev.ashlar.master.history.Points.point;
import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.protocol.internal.capacity.HistoryPeriod.DAY;
import static dev.ashlar.protocol.internal.capacity.HistoryPeriod.MONTH;
import static dev.ashlar.protocol.internal.capacity.HistoryPeriod.YEAR;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.cluster.TimeSeriesTable;
import dev.ashlar.master.state.log.LogCommand.AppendTimeSeries;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import dev.ashlar.protocol.internal.capacity.HistoryPoint.Space;
import dev.ashlar.protocol.internal.capacity.HistoryPoint.Transfers;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TimeSeriesTableTest {
  private final StateFixture w = new StateFixture(new MemoryStore(), "rs-2-1");

  private void append(HistoryPoint... points) {
    done(w.apply(new AppendTimeSeries(List.of(points))));
  }

  private List<HistoryPoint> points(HistoryPeriod period, long nowMs) {
    return w.tables(t -> new TimeSeriesTable(t).points(period, nowMs));
  }

  @Test
  void coarserPeriodsSumTheTrafficAndKeepTheRangeOfSpace() {
    append(point(START_MS, 50, 10), point(START_MS + STEP_MS, 90, 20));
    append(point(START_MS + 12 * STEP_MS, 70, 30));
    long nowMs = START_MS + 13 * STEP_MS;
    assertEquals(3, points(DAY, nowMs).size());
    assertEquals(
        List.of(30L, 30L), points(MONTH, nowMs).stream().map(p -> p.writes().bytes()).toList());
    HistoryPoint day = points(YEAR, nowMs).getFirst();
    assertEquals(new Space(70, 50, 90, 1000, 1000, 140, 2000), day.disks());
    assertEquals(new Transfers(60, 3, 1500), day.writes());
    assertEquals(3 * STEP_MS, day.coveredMs());
  }

  @Test
  void repeatedCommandCountsOnce() {
    append(point(START_MS, 50, 10));
    append(point(START_MS, 50, 10), point(START_MS + STEP_MS, 50, 5));
    assertEquals(15, points(YEAR, START_MS + STEP_MS).getFirst().writes().bytes());
  }

  @Test
  void twoYearsTakeNoMoreRowsThanOne() {
    long nowMs = START_MS;
    for (; nowMs < START_MS + 730 * DAY_MS; nowMs += 61 * STEP_MS) { // this reaches every slot
      append(point(nowMs, 50, 1));
    }
    assertEquals(288 + 744 + 366, w.rows(Table.TIME_SERIES.key()));
    long lastMs = nowMs - 61 * STEP_MS;
    List<HistoryPoint> year = points(YEAR, lastMs);
    assertEquals(366, year.size());
    assertEquals(YEAR.startMs(lastMs), year.getFirst().timeMs());
    assertEquals(5, points(DAY, lastMs).size());
  }

  @ParameterizedTest
  @ValueSource(longs = {-20_800, -3000, 40, 30_000})
  void wrongClockCostsAtMostTheSlotThatItWrites(long errorDays) {
    for (int day = 0; day < 366; day++) {
      append(point(START_MS + day * DAY_MS, day, 1));
    }
    long nowMs = START_MS + 365 * DAY_MS;
    append(point(nowMs + errorDays * DAY_MS, 999, 1));
    List<HistoryPoint> year = points(YEAR, nowMs);
    assertEquals(365, year.size());
    year.forEach(p -> assertEquals((p.timeMs() - START_MS) / DAY_MS, p.disks().usedBytes()));
  }

  @Test
  void timeWithoutALeaderHasNoPoints() {
    append(point(START_MS, 50, 1), point(START_MS + 40 * DAY_MS, 60, 1));
    assertEquals(1, points(MONTH, START_MS + 40 * DAY_MS).size());
    assertEquals(2, points(YEAR, START_MS + 40 * DAY_MS).size());
  }

  /** With {@code -Dashlar.record=FILE}, it records the log. Never record a released level again. */
  @Test
  void recordedLogReplays() throws Exception {
    HistoryPoint full =
        new HistoryPoint(
            START_MS + STEP_MS,
            1,
            new Space(2, 3, 4, 5, 6, 7, 8),
            new Space(9, 10, 11, 12, 13, 14, 15),
            List.of(new HistoryPoint.Holder("snapshots", 16)),
            new Transfers(17, 18, 19),
            new Transfers(20, 21, 22),
            23,
            24);
    String file = System.getProperty("ashlar.record");
    if (file != null) {
      append(point(START_MS - 366 * DAY_MS, 40, 1), point(START_MS, 50, 10));
      append(point(START_MS, 50, 10), full);
      RecordedLog.write(Path.of(file), new MetadataState(), w.log);
      return;
    }
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("7-history", new MetadataState(), txn);
      TimeSeriesTable table = new TimeSeriesTable(SnapshotView.tables(txn));
      assertEquals(List.of(point(START_MS, 50, 10), full), table.points(DAY, full.timeMs()));
    }
  }
}
