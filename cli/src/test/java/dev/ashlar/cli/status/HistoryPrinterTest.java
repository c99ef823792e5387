package dev.ashlar.cli.status;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.protocol.internal.capacity.CapacityForecast;
import dev.ashlar.protocol.internal.capacity.CapacityForecast.State;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import dev.ashlar.protocol.internal.capacity.HistoryPoint.Holder;
import dev.ashlar.protocol.internal.capacity.HistoryPoint.Space;
import dev.ashlar.protocol.internal.capacity.HistoryPoint.Transfers;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class HistoryPrinterTest {
  private static final long GIB = 1 << 30;
  private static final long HOUR_MS = 3_600_000;
  private static final long START_MS = Instant.parse("2027-03-01T22:00:00Z").toEpochMilli();

  private final HistoryReport report =
      new HistoryReport(
          HistoryPeriod.MONTH,
          START_MS + 2 * HOUR_MS,
          List.of(
              new CapacityForecast(false, State.GROWING, GIB, 28, 100),
              new CapacityForecast(true, State.TOO_LITTLE_HISTORY, 0, 0, 1)),
          List.of(
              hour(0, Space.NONE, new Holder("files", 40 * GIB), new Holder("snapshots", GIB)),
              hour(1, Space.NONE, new Holder("files", 51 * GIB)),
              hour(2, space(1, 10), new Holder("files", 53 * GIB))));

  private static Space space(long used, long size) {
    return new Space(used * GIB, used * GIB, used * GIB, size * GIB, 0, 0, 0);
  }

  private static HistoryPoint hour(int hour, Space ssds, Holder... holders) {
    return new HistoryPoint(
        START_MS + hour * HOUR_MS,
        HOUR_MS,
        space(50 + hour, 100),
        ssds,
        List.of(holders),
        Transfers.NONE,
        new Transfers(3_600_000_000L * (hour + 1), 1 + 2 * hour, 6000),
        GIB,
        0);
  }

  @Test
  void monthHasOneRowForEachDay() {
    var out = new ByteArrayOutputStream();
    new HistoryPrinter(report, Sizes::human).print(new PrintStream(out, true, UTF_8));
    assertEquals(
        """
        FROM (UTC) SIZE USED USE% SSD SIZE SSD USED SSD USE% READ LATENCY WRITE LATENCY REBUILT
        2027-03-01 100 GiB 51.0 GiB 51% 0 B 0 B 0% 0.0 MB/s - 1.5 MB/s 3.00 ms 2.00 GiB
        2027-03-02 100 GiB 52.0 GiB 52% 10.0 GiB 1.00 GiB 10% 0.0 MB/s - 3.0 MB/s 1.20 ms 1.00 GiB

        HOLDER USED SINCE 2027-03-01
        files 53.0 GiB +13.0 GiB
        snapshots 0 B -1.00 GiB

        Forecast: 80% full in about 28 days, on 2027-03-30, at a growth of 1.00 GiB a day
        Forecast for the SSDs: none yet; it needs 23 days of history, and has 1
        """,
        out.toString(UTF_8).replaceAll(" +", " "));
  }

  @Test
  void jsonHasTheDocumentedFields() {
    HistoryReport.Document document = report.document();
    assertEquals(
        "{'deviceClass':'hdd','state':'growing','limitPercent':80,'growthBytesPerDay':1073741824,"
            + "'daysLeft':28,'date':'2027-03-30','historyDays':100}",
        Json.compact(document.forecasts().getFirst()).replace('"', '\''));
    assertEquals(
        "{'timeMs':1803942000000,'coveredMs':3600000,'space':{'usedBytes':54760833024,"
            + "'minUsedBytes':54760833024,'maxUsedBytes':54760833024,'usableBytes':107374182400,"
            + "'rawUsedBytes':0,'rawBytes':0},'ssd':null,'holders':{'files':54760833024},"
            + "'read':{'bytes':0,'requests':0,'latencyMicros':null},"
            + "'write':{'bytes':7200000000,'requests':3,'latencyMicros':2000},"
            + "'rebuiltBytes':1073741824,'pendingRebuildBytes':0}",
        Json.compact(document.points().get(1)).replace('"', '\''));
  }
}
