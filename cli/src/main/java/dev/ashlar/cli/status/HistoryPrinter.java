package dev.ashlar.cli.status;

import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.output.TextTable;
import dev.ashlar.protocol.internal.capacity.CapacityForecast;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.LongFunction;
import java.util.stream.Stream;

/**
 * Prints the text of {@code df --history}: the intervals, the holders of space and the forecasts.
 *
 * @param size formats a number of bytes
 */
record HistoryPrinter(HistoryReport report, LongFunction<String> size) {
  void print(PrintStream out) {
    if (!report.points().isEmpty()) {
      printIntervals(out);
      out.println();
      printHolders(out);
    }
    report.forecasts().forEach(forecast -> out.println(describe(forecast)));
  }

  private void printIntervals(PrintStream out) {
    boolean ssds =
        report.points().stream().anyMatch(point -> !point.ssds().equals(HistoryPoint.Space.NONE));
    List<String> head = new ArrayList<>(List.of("FROM (UTC)", "SIZE", "USED", "USE%"));
    if (ssds) {
      head.addAll(List.of("SSD SIZE", "SSD USED", "SSD USE%"));
    }
    head.addAll(List.of("READ", "LATENCY", "WRITE", "LATENCY", "REBUILT"));
    Duration row =
        switch (report.period()) {
          case DAY -> Duration.ofHours(1);
          case MONTH -> Duration.ofDays(1);
          case YEAR -> Duration.ofDays(7);
        };
    List<List<String>> rows = new ArrayList<>();
    for (HistoryPoint point : HistoryPoint.merge(report.points(), row.toMillis())) {
      List<String> cells = new ArrayList<>(List.of(time(point)));
      cells.addAll(space(point.disks()));
      if (ssds) {
        cells.addAll(space(point.ssds()));
      }
      for (HistoryPoint.Transfers transfers : List.of(point.reads(), point.writes())) {
        cells.add(Sizes.rate(point.perSecond(transfers.bytes())));
        cells.add(latency(transfers));
      }
      cells.add(size.apply(point.rebuiltBytes()));
      rows.add(cells);
    }
    TextTable.print(out, head, rows);
  }

  private String time(HistoryPoint point) {
    String pattern = report.period() == HistoryPeriod.DAY ? "yyyy-MM-dd HH:mm" : "yyyy-MM-dd";
    return DateTimeFormatter.ofPattern(pattern, Locale.ROOT)
        .format(Instant.ofEpochMilli(point.timeMs()).atOffset(ZoneOffset.UTC));
  }

  private List<String> space(HistoryPoint.Space space) {
    long all = space.usableBytes();
    return List.of(
        size.apply(all),
        size.apply(space.usedBytes()),
        (all == 0 ? 0 : Math.round(100.0 * space.usedBytes() / all)) + "%");
  }

  private static String latency(HistoryPoint.Transfers transfers) {
    Long micros = HistoryReport.Traffic.of(transfers).latencyMicros();
    return micros == null
        ? "-"
        : String.format(Locale.ROOT, micros < 10_000 ? "%.2f ms" : "%.0f ms", micros / 1e3);
  }

  private void printHolders(PrintStream out) {
    HistoryPoint first = report.points().getFirst();
    HistoryPoint last = report.points().getLast();
    List<List<String>> rows =
        Stream.concat(last.holders().stream(), first.holders().stream())
            .map(HistoryPoint.Holder::name)
            .distinct()
            .map(name -> {
              long change = held(last, name) - held(first, name);
              return List.of(
                  name,
                  size.apply(held(last, name)),
                  (change < 0 ? "-" : "+") + size.apply(Math.abs(change)));
            })
            .toList();
    if (!rows.isEmpty()) {
      TextTable.print(out, List.of("HOLDER", "USED", "SINCE " + time(first)), rows);
      out.println();
    }
  }

  private static long held(HistoryPoint point, String name) {
    return point.holders().stream()
        .filter(holder -> holder.name().equals(name))
        .mapToLong(HistoryPoint.Holder::bytes)
        .sum();
  }

  private String describe(CapacityForecast forecast) {
    String full = CapacityForecast.LIMIT_PERCENT + "% full";
    return (forecast.ssd() ? "Forecast for the SSDs: " : "Forecast: ")
        + switch (forecast.state()) {
          case TOO_LITTLE_HISTORY ->
              "none yet; it needs %s days of history, and has %s"
                  .formatted(CapacityForecast.MIN_HISTORY_DAYS, forecast.historyDays());
          case STABLE ->
              forecast.growthBytesPerDay() == 0
                  ? "no lasting growth"
                  : "not " + full + " within ten years";
          case REACHED -> "already at least " + full;
          case GROWING ->
              "%s in about %s %s, on %s, at a growth of %s a day"
                  .formatted(
                      full,
                      forecast.daysLeft(),
                      forecast.daysLeft() == 1 ? "day" : "days",
                      report.date(forecast),
                      Sizes.human(forecast.growthBytesPerDay()));
        };
  }
}
