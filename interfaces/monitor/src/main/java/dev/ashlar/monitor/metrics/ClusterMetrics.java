package dev.ashlar.monitor.metrics;

import dev.ashlar.cli.status.HistoryReport;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.monitor.cluster.ClusterReader;
import dev.ashlar.monitor.cluster.ClusterSnapshot;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.internal.capacity.CapacityForecast;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.ScrubReply;
import dev.ashlar.protocol.message.ScrubReport;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The metrics of the whole cluster. Only the leader exports them, so sums count nothing twice. */
public final class ClusterMetrics {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterMetrics.class);

  private final Samples out;
  private final ClusterSnapshot cluster;

  private ClusterMetrics(Samples out, ClusterSnapshot cluster) {
    this.out = out;
    this.cluster = cluster;
  }

  public static void collect(Samples out, ClusterReader reader) {
    ClusterMetrics metrics;
    try {
      metrics = new ClusterMetrics(out, reader.snapshot());
    } catch (AshlarException e) {
      LOG.info("A scrape lacks the cluster's metrics: {}", e.getMessage());
      return;
    }
    metrics.health();
    metrics.capacity();
    redundancy(out, metrics.cluster.status().redundancy());
    metrics.rebuild();
    metrics.masters();
    metrics.serversAndDisks();
    metrics.cluster.scrub().disks().forEach(metrics::scrub);
    metrics.protection();
    try {
      AshlarFileSystem fs = reader.fs();

      // In a secure cluster, clients that are confined to one tree can read the metrics too.
      QuotaMetrics.collect(out, fs.quotas().list(), fs.credentials() == null);
      SiteJobMetrics.collect(out, fs);
      fs.admin().jobs().forEach(metrics::job);
      HistoryReport.fetchForecasts(fs).forEach(metrics::forecast);
    } catch (AshlarException e) {
      LOG.info("A scrape lacks the jobs, the quotas or the forecast: {}", e.getMessage());
    }
  }

  private void forecast(CapacityForecast forecast) {
    Samples of = out.with("class", HistoryReport.deviceClass(forecast));
    long dayS = Duration.ofDays(1).toSeconds();
    boolean known = forecast.historyDays() >= CapacityForecast.MIN_HISTORY_DAYS;
    of.gauge(
        "capacity_growth_bytes_per_second",
        "Lasting growth of the used space; NaN with too little history.",
        known ? forecast.growthBytesPerDay() / (double) dayS : Double.NaN);
    of.gauge(
        "capacity_forecast_seconds",
        "Time until 80% full; +Inf without growth, NaN with too little history.",
        switch (forecast.state()) {
          case TOO_LITTLE_HISTORY -> Double.NaN;
          case STABLE -> Double.POSITIVE_INFINITY;
          case GROWING, REACHED -> (double) (forecast.daysLeft() * dayS);
        });
  }

  private void job(JobStatus job) {
    Samples of =
        out.with("name", job.name()).with("runner", job.runner()); // Prometheus takes "job"
    of.gauge("job_failing", "1 if the last round of a background job has failed.", job.failing());
    of.counter("job_rounds", "Rounds of a background job.", job.rounds());
    of.gauge(
        "job_last_success_timestamp_seconds",
        "When a round last succeeded; 0 if none has.",
        job.lastSuccessMs() / 1e3);
    of.gauge(
        "job_last_error_timestamp_seconds",
        "When a round last failed; 0 if none has.",
        job.lastErrorMs() / 1e3);
    Map<String, Long> counts =
        job.progress().stream()
            .collect(Collectors.toMap(JobStatus.Count::name, JobStatus.Count::value, Math::max));
    counts.forEach((name, value) -> {
      if (name.matches("[a-z]+_(done|defragmented)")) {
        of.counter("job_" + name, "The work that a background job has done.", Math.max(0, value));
      } else if (name.matches("[a-z]+_left")) {
        of.gauge("job_" + name, "The work that a background job has left.", value);
      }
    });
  }

  private void health() {
    HealthReport health = cluster.health();
    out.gauge(
        "health_status",
        "0 for OK, 1 for WARN, 2 for ERROR.",
        switch (health.verdict()) {
          case OK -> 0;
          case WARN -> 1;
          case ERROR -> 2;
        });
    health.reasons().stream()
        .collect(
            Collectors.groupingBy(
                HealthReason::severity,
                Collectors.groupingBy(HealthReason::code, Collectors.counting())))
        .forEach((level, counts) ->
            out.with("level", level.name())
                .gauges("health_reasons", "Current health reasons by code.", "code", counts));
    HealthReport.Tolerance tolerance = health.tolerance();
    out.gauges(
        "tolerated_failures",
        "Further failures that leave all data readable.",
        "unit",
        Map.of(
            "disk",
            tolerance.disks(),
            "host",
            tolerance.hosts(),
            "domain",
            tolerance.domains(),
            "master",
            tolerance.masters()));
  }

  private void capacity() {
    MasterReply.Space space = cluster.space();
    out.gauge("capacity_raw_bytes", "Capacity of the disks in service.", space.rawBytes());
    out.gauge("capacity_raw_free_bytes", "Free space on those disks.", space.rawFreeBytes());
    out.gauge("capacity_usable_bytes", "Capacity for data, without parity.", space.usableBytes());
    out.gauge(
        "capacity_usable_free_bytes",
        "Data that still fits under the default policy.",
        space.usableFreeBytes());
    MasterReply.Space ssd = cluster.ssds().space();
    out.gauge(
        "ssd_raw_bytes", "Capacity of the SSDs, without the space for journals.", ssd.rawBytes());
    out.gauge("ssd_raw_free_bytes", "Free space on the SSDs.", ssd.rawFreeBytes());
    out.gauge("ssd_usable_bytes", "Capacity for data on SSDs, without parity.", ssd.usableBytes());
    out.gauge("ssd_usable_free_bytes", "Data that still fits on SSDs.", ssd.usableFreeBytes());
    out.gauge("data_bytes", "Data in all files; each clone counts.", cluster.status().dataBytes());
    out.gauge("files", "Number of files.", cluster.status().files());
    out.gauge("directories", "Number of directories.", cluster.status().directories());
  }

  static void redundancy(Samples out, ClusterStatus.Redundancy chunks) {
    out.gauges(
        "chunks",
        "Chunks by redundancy.",
        "state",
        Map.of(
            "complete",
            chunks.whole(),
            "degraded",
            chunks.degraded(),
            "unavailable",
            chunks.away(),
            "lost",
            chunks.lost(),
            "unexamined",
            chunks.unexamined()));
    out.gauge("critical_chunks", "Degraded chunks with no redundancy left.", chunks.critical());
    out.gauge("missing_blocks", "Blocks that are lost or unreachable.", chunks.missingBlocks());
  }

  private void rebuild() {
    ClusterStatus.Rebuild rebuild = cluster.status().rebuild();
    out.gauge("rebuild_pending_bytes", "Bytes still to be rebuilt.", rebuild.pendingBytes());
    out.gauge("rebuild_running_blocks", "Blocks being rebuilt now.", rebuild.runningBlocks());
    out.counter("rebuild_bytes", "Bytes rebuilt under this leader.", rebuild.doneBytes());
    out.gauge(
        "rebuild_remaining_seconds",
        "Estimated time left; NaN while unknown.",
        rebuild.etaMs() < 0 ? Double.NaN : rebuild.etaMs() / 1e3);
    out.gauge(
        "move_pending_bytes",
        "Bytes left in running drains and rebalancing.",
        cluster.inventory().movement().pendingBytes());
  }

  private void protection() {
    RecoveryReply.Protection all = cluster.protection();
    out.gauge(
        "metadata_backup_timestamp_seconds",
        "Time up to which the disks have the metadata; NaN if they have none.",
        all.backups().isEmpty() ? Double.NaN : all.backups().getFirst().info().timeMs() / 1e3);
    out.gauge(
        "metadata_restore_test_timestamp_seconds",
        "Time of the last successful restore test of the archive; NaN before the first.",
        cluster.restoreTestMs() == 0 ? Double.NaN : cluster.restoreTestMs() / 1e3);
    out.gauge(
        "metadata_backup_pinned_bytes",
        "Deleted data that is kept for metadata backups.",
        all.pinnedBytes());
    out.gauge("snapshots", "Number of directory snapshots.", all.snapshots());
    out.gauge(
        "snapshot_held_bytes", "Data that only directory snapshots have.", all.snapshotBytes());
  }

  private void masters() {
    List<ClusterStatus.Master> masters = cluster.status().masters();
    long newest = masters.stream().mapToLong(ClusterStatus.Master::applied).max().orElse(0);
    for (ClusterStatus.Master master : masters) {
      Samples member = out.with("master", master.name());
      member.gauge("raft_member_up", "1 if the master answers the leader.", master.reachable());
      if (master.applied() >= 0) {
        member.gauge(
            "raft_member_lag_entries",
            "Log entries that the master is behind.",
            newest - master.applied());
      }
    }
  }

  private void serversAndDisks() {
    for (Inventory.Server server : cluster.inventory().servers()) {
      Samples each = out.with("server", server.name());
      each.gauge("server_up", "1 if the chunk server is in service.", server.state().equals("up"));
      each.gauge(
          "server_maintenance", "1 during planned maintenance.", server.maintenanceLeftMs() > 0);
    }
    for (ClusterStatus.Disk disk : cluster.status().disks()) {
      Samples each = disk(disk.id(), disk.server(), disk.path());
      each.with("state", disk.state()).gauge("disk_state", "1 for the disk's current state.", 1);
      each.gauge(
          "disk_ssd", "1 if the disk is labelled as an SSD.", cluster.ssds().contains(disk.id()));
      each.gauge("disk_used_bytes", "Space that Ashlar uses on the disk.", disk.usedBytes());
      each.gauge("disk_free_bytes", "Space that Ashlar can still use.", disk.freeBytes());
      DiskDetails details = cluster.diskDetails().get(DiskName.id(disk.id()));
      if (details != null) {
        DiskMetrics.collect(each, details);
      }
    }
  }

  private void scrub(ScrubReply.Disk disk) {
    ScrubReport report = disk.report();
    if (report == null) {
      return;
    }
    Samples each = disk(disk.disk(), disk.server(), disk.path());
    each.gauge("scrub_damaged_blocks", "Damaged blocks that await repair.", report.damagedBlocks());
    scrubPass(each.with("pass", "checksums"), report.checksums(), disk.usedBytes());
    scrubPass(each.with("pass", "parity"), report.parity(), disk.usedBytes());
  }

  private static void scrubPass(Samples out, ScrubReport.Pass pass, long usedBytes) {
    out.gauge(
        "scrub_progress_ratio",
        "The part of the disk that the current pass has covered; 1 between passes.",
        pass.activity() == ScrubReport.Activity.IDLE
            ? 1
            : Math.min(0.99, (double) pass.doneBytes() / Math.max(1, usedBytes)));
    out.gauge("scrub_overdue", "1 if the pass missed its period.", pass.overdue());
    out.gauge(
        "scrub_completed_timestamp_seconds",
        "When the last complete pass ended; NaN before the first.",
        pass.completedMs() == 0 ? Double.NaN : pass.completedMs() / 1e3);
  }

  private Samples disk(long id, String server, String path) {
    return out.with("disk", DiskName.id(id)).with("server", server).with("path", path);
  }
}
