package dev.ashlar.monitor.metrics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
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
    metrics.chunkServer("a\"b").completed("WriteBlock", 250_000_000, 100, "");
    metrics.chunkServer("a\"b").completed("WriteBlock", 500_000_000, 7, "NO_SPACE");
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
      metrics.volume("v" + i).completed("read", 1, 1, "");
    }
    metrics.volume("v0").completed("read", 1, 1, "");
    List<String> lines = scrape("ashlar_volume_bytes_total");
    assertEquals(OperationMetrics.MAX_SUBJECTS + 1, lines.size());
    assertTrue(
        lines.contains("ashlar_volume_bytes_total{operation=\"read\",volume=\"(other)\"} 50.0"));
    assertTrue(lines.contains("ashlar_volume_bytes_total{operation=\"read\",volume=\"v0\"} 2.0"));
  }
}
