package dev.ashlar.monitor.metrics;

import dev.ashlar.cli.gateway.GatewayMonitor;
import dev.ashlar.cli.gateway.RequestCounts;
import dev.ashlar.monitor.http.Response;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.instrumentation.jvm.JvmGarbageCollectorMetrics;
import io.prometheus.metrics.instrumentation.jvm.JvmMemoryMetrics;
import io.prometheus.metrics.instrumentation.jvm.ProcessMetrics;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * All metrics of a process. Only requests are counted as they happen; the rest is read by a scrape.
 */
public final class Metrics {
  private static final List<String> IO_ERRORS = List.of("EIO", "ENOSPC");

  private final PrometheusRegistry registry = new PrometheusRegistry();
  private final List<Consumer<Samples>> sources = new CopyOnWriteArrayList<>();
  public final OperationMetrics masters =
      new OperationMetrics(registry, "master", "master", List.of("INTERNAL"));
  public final OperationMetrics chunkServers =
      new OperationMetrics(registry, "chunk_server", "server", List.of("INTERNAL", "CORRUPT"));
  public final OperationMetrics volumes =
      new OperationMetrics(registry, "volume", "volume", IO_ERRORS);
  public final OperationMetrics mounts =
      new OperationMetrics(registry, "mount", "mountpoint", IO_ERRORS);
  public final OperationMetrics s3 =
      new OperationMetrics(
          registry,
          "s3",
          "root",
          List.of("InternalError", "ServiceUnavailable", "InsufficientStorage"));
  private boolean hasJvmMetrics;

  public Metrics() {
    registry.register((MultiCollector) this::collect);
  }

  /** Adds a source that each scrape reads. */
  public void add(Consumer<Samples> source) {
    sources.add(source);
  }

  /** See {@link GatewayMonitor#addMappedVolumes}. */
  public void exportMappedVolumes(
      Supplier<Map<GatewayMonitor.MappedVolume, RequestCounts>> counts) {
    volumes.replace(
        registry,
        () ->
            counts.get().entrySet().stream()
                .collect(Collectors.toMap(entry -> labels(entry.getKey()), Map.Entry::getValue)));
  }

  private static Labels labels(GatewayMonitor.MappedVolume volume) {
    return Labels.of("volume", volume.name(), "mode", volume.readOnly() ? "ro" : "rw");
  }

  private MetricSnapshots collect() {
    Samples samples = new Samples();
    sources.forEach(source -> source.accept(samples));
    return samples.build();
  }

  /** One scrape runs at a time, which bounds the memory for them. */
  public synchronized Response scrape() {
    if (!hasJvmMetrics) {
      hasJvmMetrics = true; // not earlier: loading the management beans would delay the start
      ProcessMetrics.builder().register(registry);
      JvmMemoryMetrics.builder().register(registry);
      JvmGarbageCollectorMetrics.builder().register(registry);
    }
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    try {
      PrometheusTextFormatWriter.create().write(text, registry.scrape());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return Response.ok(PrometheusTextFormatWriter.CONTENT_TYPE, text.toByteArray());
  }
}
