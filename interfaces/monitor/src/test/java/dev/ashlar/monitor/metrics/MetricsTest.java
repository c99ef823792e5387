package dev.ashlar.monitor.metrics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.gateway.GatewayMonitor.MappedVolume;
import dev.ashlar.cli.gateway.RequestCounts;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.TreeReply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MetricsTest {
  private final Metrics metrics = new Metrics();

  private List<String> scrape(String prefix) {
    return new String(metrics.scrape().body(), UTF_8)
        .lines()
        .filter(line -> line.startsWith(prefix))
        .toList();
  }

  @Test
  void failedRequestsCountAsErrorsButMoveNoBytes() {
    metrics.chunkServers.observer("a\"b").completed("WriteBlock", 250_000_000, 100, "");
    metrics.chunkServers.observer("a\"b").completed("WriteBlock", 500_000_000, 7, "NO_SPACE");
    String labels = "{operation=\"write_block\",server=\"a\\\"b\"} ";
    List<String> lines = scrape("ashlar_chunk_server");
    assertTrue(
        lines.containsAll(
            List.of(
                "ashlar_chunk_server_bytes_total" + labels + "100.0",
                "ashlar_chunk_server_request_duration_seconds_sum" + labels + "0.75",
                "ashlar_chunk_server_errors_total{code=\"NO_SPACE\",server=\"a\\\"b\"} 1.0")),
        lines::toString);
  }

  @Test
  void volumesBeyondTheLimitShareOneSeries() {
    for (int i = 0; i < OperationMetrics.MAX_SUBJECTS + 50; i++) {
      metrics.volumes.observer("v" + i).completed("read", 1, 1, "");
    }
    metrics.volumes.observer("v0").completed("read", 1, 1, "");
    List<String> lines = scrape("ashlar_volume_bytes_total");
    assertEquals(OperationMetrics.MAX_SUBJECTS + 1, lines.size());
    assertTrue(
        lines.contains("ashlar_volume_bytes_total{operation=\"read\",volume=\"(other)\"} 50.0"));
    assertTrue(lines.contains("ashlar_volume_bytes_total{operation=\"read\",volume=\"v0\"} 2.0"));
  }

  @Test
  void mappedVolumeHasTheSeriesOfAGatewaysVolume() {
    RequestCounts inGateway = new RequestCounts();
    for (OperationObserver observer : List.of(inGateway, metrics.volumes.observer("vm1"))) {
      observer.completed("read", 250_000_000, 4096, "");
      observer.completed("read", 500_000_000, 512, "EIO");
      observer.completed("write_zeroes", 61_000_000_000L, 0, "");
    }
    List<String> ofGateway = scrape("ashlar_volume_");
    RequestCounts exported = new RequestCounts();
    exported.addAll(inGateway.format() + "a line of a later release\nqueued read 7\n");
    metrics.exportMappedVolumes(() -> Map.of(new MappedVolume("vm1", false), exported));
    assertTrue(ofGateway.contains("ashlar_volume_errors_total{code=\"EIO\",volume=\"vm1\"} 1.0"));
    assertEquals(
        ofGateway,
        scrape("ashlar_volume_").stream()
            .filter(line -> line.contains("mode=\"rw\","))
            .map(line -> line.replace("mode=\"rw\",", ""))
            .toList());
  }

  private static TreeReply.Quota quota(long inode, String path, long maxBytes, long maxFiles) {
    return new TreeReply.Quota(inode, path, maxBytes, maxFiles, new TreeReply.Totals(99, 50, 3, 4));
  }

  @Test
  void quotaExportsChargedUsageAndOnlyConfiguredLimits() {
    metrics.add(out -> QuotaMetrics.collect(out, List.of(quota(7, "/a\"\nb", 60, 0)), true));
    String labels = "{inode=\"7\",path=\"/a\\\"\\nb\"} ";
    assertEquals(
        List.of(
            "ashlar_quota_limit_bytes" + labels + "60.0",
            "ashlar_quota_used_bytes" + labels + "50.0",
            "ashlar_quota_used_files" + labels + "4.0"),
        scrape("ashlar_quota_"));
  }

  @Test
  void diskExportsItsCountsAndEachDrive() {
    List<Drive> drives =
        List.of(
            new Drive("/dev/sdb", "A\"4", "1", new Drive.Smart(true, 2, 3, 50)),
            new Drive("/dev/sdc", "", "2", null));
    metrics.add(out ->
        DiskMetrics.collect(
            out,
            new DiskDetails(
                "7", "slow", 250_000, 0, 5, 4, "hdd", drives, 2, 7_000, 0, 0, 3, 9_000, 9_000, 0)));
    assertEquals(
        List.of(
            "ashlar_disk_condition{condition=\"slow\"} 1.0",
            "ashlar_disk_errors_total 5.0",
            "ashlar_disk_faults_total{kind=\"checksum\"} 3.0",
            "ashlar_disk_faults_total{kind=\"read\"} 2.0",
            "ashlar_disk_faults_total{kind=\"write\"} 0.0",
            "ashlar_disk_hard_disk 1.0",
            "ashlar_disk_last_fault_timestamp_seconds{kind=\"checksum\"} 9.0",
            "ashlar_disk_last_fault_timestamp_seconds{kind=\"read\"} 7.0",
            "ashlar_disk_last_fault_timestamp_seconds{kind=\"write\"} NaN",
            "ashlar_disk_last_repair_timestamp_seconds 9.0",
            "ashlar_disk_latency_seconds{operation=\"read\"} 0.25",
            "ashlar_disk_latency_seconds{operation=\"write\"} NaN",
            "ashlar_disk_repairs_total 4.0"),
        scrape("ashlar_disk_"));
    assertEquals(
        List.of(
            "ashlar_drive_failing{device=\"/dev/sdb\",model=\"A\\\"4\",serial=\"1\"} 1.0",
            "ashlar_drive_failing{device=\"/dev/sdc\",model=\"\",serial=\"2\"} NaN"),
        scrape("ashlar_drive_failing"));
  }

  @Test
  void overlongPathIsLeftOut() {
    String path = "/a".repeat(QuotaMetrics.MAX_PATH_LENGTH);
    metrics.add(out ->
        QuotaMetrics.collect(out, List.of(quota(7, path, 0, 5), quota(8, "/b", 0, 5)), true));
    assertEquals(
        List.of(
            "ashlar_quota_limit_files{inode=\"7\"} 5.0",
            "ashlar_quota_limit_files{inode=\"8\",path=\"/b\"} 5.0"),
        scrape("ashlar_quota_limit"));
  }

  @Test
  void onlyTheFullestQuotasHaveSeries() {
    List<TreeReply.Quota> quotas = new ArrayList<>();
    for (int i = 0; i < QuotaMetrics.MAX_QUOTAS; i++) {
      quotas.add(quota(i, "/a" + i, 100, 0));
    }
    quotas.add(quota(1000, "/z", 1000, 4));
    metrics.add(out -> QuotaMetrics.collect(out, quotas, true));
    assertEquals(QuotaMetrics.MAX_QUOTAS, scrape("ashlar_quota_used_bytes").size());
    assertEquals(
        List.of("ashlar_quota_limit_files{inode=\"1000\",path=\"/z\"} 4.0"),
        scrape("ashlar_quota_limit_files"));
    assertEquals(List.of("ashlar_quotas 257.0"), scrape("ashlar_quotas"));
  }

  @Test
  void replicationReportsTheCopiedSnapshot() {
    long copiedMs = System.currentTimeMillis() - 3_600_000;
    metrics.add(out -> LocalMetrics.replication(out.with("source", "/a"), copiedMs, 5, 1));
    assertEquals(
        List.of("ashlar_replication_snapshot_timestamp_seconds{source=\"/a\"} " + copiedMs / 1e3),
        scrape("ashlar_replication_snapshot"));
    assertEquals(
        List.of("ashlar_replication_sent_bytes_total{source=\"/a\"} 5.0"),
        scrape("ashlar_replication_sent"));
    assertEquals(
        List.of("ashlar_replication_failures_total{source=\"/a\"} 1.0"),
        scrape("ashlar_replication_failures"));
  }

  @Test
  void statesOfChunksAddUpToAllChunks() {
    var chunks = new ClusterStatus.Redundancy(100, 50, 4, 1, 2, 9, List.of(), 3);
    metrics.add(out -> ClusterMetrics.redundancy(out, chunks));
    assertEquals(
        List.of(
            "ashlar_chunks{state=\"complete\"} 50.0",
            "ashlar_chunks{state=\"degraded\"} 4.0",
            "ashlar_chunks{state=\"lost\"} 2.0",
            "ashlar_chunks{state=\"unavailable\"} 3.0",
            "ashlar_chunks{state=\"unexamined\"} 41.0"),
        scrape("ashlar_chunks{"));
  }
}
