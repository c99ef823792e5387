package dev.ashlar.master.leader;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.history.ClassGauge;
import dev.ashlar.master.history.Forecaster;
import dev.ashlar.master.history.HistoryWriter;
import dev.ashlar.master.history.LiveTraffic;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.SpaceHolders;
import dev.ashlar.master.state.cluster.AlertTables;
import dev.ashlar.master.state.cluster.TimeSeriesTable;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.capacity.CapacityForecast;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Measures the cluster every five minutes during one term, stores that history, and answers from it
 * with the history and the capacity forecast. Only the duty thread may call {@link #run}; the rest
 * is thread-safe.
 */
public final class HistoryService {
  private static final HistoryPeriod FINEST = HistoryPeriod.DAY;

  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final LongSupplier clockMs;
  private final Supplier<ClusterStatus.Rebuild> rebuild;
  private final LiveTraffic traffic;

  // Guarded by this.
  private final HistoryWriter writer = new HistoryWriter(this::store);
  private long intervalMs;
  private long intervalStartNs;
  private long rebuiltBeforeInterval;
  private List<HistoryPoint.Holder> holders = List.of();
  private long changesOfHolders = -1;

  /**
   * @param clockMs the time on which most hosts agree. It may jump
   */
  HistoryService(
      Metadata metadata,
      LivenessTracker liveness,
      LongSupplier clockMs,
      Supplier<ClusterStatus.Rebuild> rebuild) {
    this.metadata = metadata;
    this.liveness = liveness;
    this.clockMs = clockMs;
    this.rebuild = rebuild;
    traffic = new LiveTraffic(metadata.world()::nanoTime);
    intervalMs = FINEST.stepStartMs(clockMs.getAsLong());
    intervalStartNs = metadata.world().nanoTime();
  }

  /** Records the traffic report of a registered chunk server. */
  public MasterReply.Done reportTraffic(MonitorRequest.ReportTraffic report) {
    if (metadata.topology().servers().containsKey(report.server())) {
      traffic.report(report);
    }
    return new MasterReply.Done();
  }

  public MonitorReply.Activity activity() {
    return traffic.activity(liveness.machines());
  }

  /** Ends the current interval if it is over, and stores the points that are due. */
  synchronized void run() {
    traffic.sample(() -> rebuild.get().bytesPerSecond());
    long nowNs = metadata.world().nanoTime();
    long currentMs = FINEST.stepStartMs(clockMs.getAsLong());
    if (currentMs != intervalMs && knowsCapacity()) {
      HistoryPoint point = measure(intervalMs, traffic.takeTotals(), holders());
      writer.add(point);
      intervalMs = currentMs;
      intervalStartNs = nowNs;
      rebuiltBeforeInterval += point.rebuiltBytes();
    }
    writer.flush(nowNs);
  }

  private CompletableFuture<Boolean> store(LogCommand.AppendTimeSeries command) {
    if (!metadata.storeFull().isEmpty()) { // the rest is reserved for deleting files
      return CompletableFuture.completedFuture(false);
    }
    return metadata.propose(command).handle((reply, _) -> reply instanceof MasterReply.Done);
  }

  /** A new leader does not know the free space until the servers have reported. */
  private boolean knowsCapacity() {
    return liveness.awaitedServers().isEmpty();
  }

  private HistoryPoint measure(
      long timeMs, LiveTraffic.Totals totals, List<HistoryPoint.Holder> holders) {
    Topology topology = metadata.topology();
    ClusterView view = liveness.snapshot();
    ClusterStatus.Rebuild repairs = rebuild.get();
    return new HistoryPoint(
        timeMs,
        TimeUnit.NANOSECONDS.toMillis(metadata.world().nanoTime() - intervalStartNs),
        ClassGauge.measure(topology, view, false).space(),
        ClassGauge.measure(topology, view, true).space(),
        holders,
        totals.reads(),
        totals.writes(),
        repairs.doneBytes() - rebuiltBeforeInterval,
        repairs.pendingBytes());
  }

  /** Counts the holders of space, unless the metadata is unchanged since the last count. */
  private List<HistoryPoint.Holder> holders() {
    long changes = metadata.changes();
    if (changes != changesOfHolders) {
      SpaceHolders all = metadata.read(t -> SpaceHolders.of(t, Topology.load(t)));
      holders =
          Stream.of(
                  new HistoryPoint.Holder("files", all.files()),
                  new HistoryPoint.Holder("volumes", all.volumes()),
                  new HistoryPoint.Holder("volume-snapshots", all.volumeSnapshots()),
                  new HistoryPoint.Holder("snapshots", all.snapshots()),
                  new HistoryPoint.Holder("locked-snapshots", all.lockedSnapshots()),
                  new HistoryPoint.Holder("old-versions", all.oldVersions()),
                  new HistoryPoint.Holder("uploads", all.uploads()),
                  new HistoryPoint.Holder("unnamed", all.unnamed()),
                  new HistoryPoint.Holder("pinned", all.pinned()),
                  new HistoryPoint.Holder("garbage", all.garbage()))
              .filter(holder -> holder.bytes() > 0)
              .toList();
      changesOfHolders = changes;
    }
    return holders;
  }

  /** The stored points of a period, followed by the queued ones and a current measurement. */
  private List<HistoryPoint> points(
      HistoryPeriod period, long nowMs, List<HistoryPoint.Holder> holders) {
    List<HistoryPoint> points = new ArrayList<>();
    metadata.inspect(t -> {
      TimeSeriesTable table = new TimeSeriesTable(t);
      points.addAll(table.points(period, nowMs));
      writer.unstored().stream()
          .filter(point -> point.timeMs() >= period.startMs(nowMs) && point.timeMs() <= nowMs)
          .filter(point -> !table.contains(point))
          .forEach(points::add);
    });
    if (knowsCapacity()) {
      points.add(measure(nowMs, traffic.totals(), holders));
    }
    return HistoryPoint.merge(points, period.stepMs());
  }

  public synchronized MonitorReply.History history(HistoryPeriod period) throws AshlarException {
    long nowMs = clockMs.getAsLong();
    return new MonitorReply.History(nowMs, points(period, nowMs, holders()));
  }

  public MonitorReply.Forecasts forecasts() throws AshlarException {
    return new MonitorReply.Forecasts(forecasts(metadata.topology()));
  }

  private synchronized List<CapacityForecast> forecasts(Topology topology) {
    List<HistoryPoint> days = points(HistoryPeriod.YEAR, clockMs.getAsLong(), List.of());
    List<CapacityForecast> forecasts = new ArrayList<>();
    for (boolean ssd : List.of(false, true)) {
      if (!days.isEmpty() && !topology.ofClass(ssd).disks().isEmpty()) {
        double cost = ClassGauge.measure(topology, liveness, ssd).cost();
        forecasts.add(Forecaster.forecast(days, ssd, cost));
      }
    }
    return forecasts;
  }

  List<Problem> healthReasons(Topology topology) {
    List<String> open =
        metadata.read(t -> new AlertTables(t).openProblems()).stream().map(Event::code).toList();
    return forecasts(topology).stream()
        .flatMap(forecast ->
            Forecaster.warning(
                forecast, open.contains(Forecaster.warningCode(forecast.ssd()).name()))
                .stream())
        .toList();
  }
}
