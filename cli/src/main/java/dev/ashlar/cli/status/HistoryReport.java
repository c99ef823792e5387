package dev.ashlar.cli.status;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.capacity.CapacityForecast;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The cluster's history and forecasts, for {@code df --history} and the console. */
public record HistoryReport(
    HistoryPeriod period, long nowMs, List<CapacityForecast> forecasts, List<HistoryPoint> points) {

  public static HistoryReport fetch(AshlarFileSystem fs, HistoryPeriod period)
      throws AshlarException {
    MonitorReply.History history =
        fs.admin().monitor(new MonitorRequest.GetHistory(period), MonitorReply.History.class);
    return new HistoryReport(period, history.nowMs(), fetchForecasts(fs), history.points());
  }

  public static List<CapacityForecast> fetchForecasts(AshlarFileSystem fs) throws AshlarException {
    return fs.admin()
        .monitor(new MonitorRequest.GetForecasts(), MonitorReply.Forecasts.class)
        .forecasts();
  }

  /** The documented JSON of {@code df --history}. */
  public record Document(
      String period, long stepMs, long nowMs, List<Forecast> forecasts, List<Point> points) {}

  public record Forecast(
      String deviceClass,
      String state,
      int limitPercent,
      long growthBytesPerDay,
      @Nullable Long daysLeft,
      @Nullable String date,
      int historyDays) {}

  public record Point(
      long timeMs,
      long coveredMs,
      Space space,
      @Nullable Space ssd,
      Map<String, Long> holders,
      Traffic read,
      Traffic write,
      long rebuiltBytes,
      long pendingRebuildBytes) {}

  public record Space(
      long usedBytes,
      long minUsedBytes,
      long maxUsedBytes,
      long usableBytes,
      long rawUsedBytes,
      long rawBytes) {
    static Space of(HistoryPoint.Space space) {
      return new Space(
          space.usedBytes(),
          space.minUsedBytes(),
          space.maxUsedBytes(),
          space.usableBytes(),
          space.rawUsedBytes(),
          space.rawBytes());
    }
  }

  /**
   * @param latencyMicros the mean; null without requests
   */
  public record Traffic(long bytes, long requests, @Nullable Long latencyMicros) {
    public static Traffic of(HistoryPoint.Transfers transfers) {
      long requests = transfers.requests();
      return new Traffic(
          transfers.bytes(), requests, requests == 0 ? null : transfers.micros() / requests);
    }
  }

  public Document document() {
    return new Document(
        period.label(),
        period.stepMs(),
        nowMs,
        forecasts.stream().map(this::document).toList(),
        points.stream().map(HistoryReport::document).toList());
  }

  private Forecast document(CapacityForecast forecast) {
    boolean growing = forecast.state() == CapacityForecast.State.GROWING;
    return new Forecast(
        deviceClass(forecast),
        forecast.state().name().toLowerCase(Locale.ROOT).replace('_', '-'),
        CapacityForecast.LIMIT_PERCENT,
        forecast.growthBytesPerDay(),
        growing ? forecast.daysLeft() : null,
        growing ? date(forecast).toString() : null,
        forecast.historyDays());
  }

  private static Point document(HistoryPoint point) {
    Map<String, Long> holders = new LinkedHashMap<>();
    point.holders().forEach(holder -> holders.put(holder.name(), holder.bytes()));
    return new Point(
        point.timeMs(),
        point.coveredMs(),
        Space.of(point.disks()),
        point.ssds().equals(HistoryPoint.Space.NONE) ? null : Space.of(point.ssds()),
        holders,
        Traffic.of(point.reads()),
        Traffic.of(point.writes()),
        point.rebuiltBytes(),
        point.pendingRebuildBytes());
  }

  public static String deviceClass(CapacityForecast forecast) {
    return forecast.ssd() ? "ssd" : "hdd";
  }

  /** The day, in UTC, on which a growing device class reaches the limit. */
  public LocalDate date(CapacityForecast forecast) {
    Instant reached = Instant.ofEpochMilli(nowMs).plus(Duration.ofDays(forecast.daysLeft()));
    return LocalDate.ofInstant(reached, ZoneOffset.UTC);
  }
}
