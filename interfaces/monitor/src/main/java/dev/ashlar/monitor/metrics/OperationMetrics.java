package dev.ashlar.monitor.metrics;

import dev.ashlar.cli.gateway.RequestCounts;
import dev.ashlar.protocol.OperationObserver;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import io.prometheus.metrics.core.datapoints.DistributionDataPoint;
import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.Histogram;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot.HistogramDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** Latency, bytes and errors of one kind of request, by subject and operation. Thread-safe. */
public final class OperationMetrics {
  static final int MAX_SUBJECTS = 256;

  /** Shared by all subjects beyond the limit. It is not a valid volume name. */
  static final String OVERFLOW = "(other)";

  private static final double[] BUCKET_SECONDS =
      RequestCounts.BUCKET_SECONDS.stream().mapToDouble(Double::doubleValue).toArray();

  private final Histogram durations;
  private final Counter payload;
  private final Counter errors;
  private final List<String> alertingErrors;
  private final Map<String, OperationObserver> observers = new HashMap<>();

  /**
   * @param label names the subject, such as a server or volume
   * @param alertingErrors exported from zero on, because a rate cannot show a series' first value
   */
  OperationMetrics(
      PrometheusRegistry registry, String kind, String label, List<String> alertingErrors) {
    this.alertingErrors = alertingErrors;
    String prefix = "ashlar_" + kind;
    durations =
        Histogram.builder()
            .name(prefix + "_request_duration_seconds")
            .help("Time from a request until its reply is ready.")
            .labelNames(label, "operation")
            .classicOnly()
            .classicUpperBounds(BUCKET_SECONDS)
            .withoutExemplars()
            .register(registry);
    payload =
        Counter.builder()
            .name(prefix + "_bytes_total")
            .help("Data moved by successful requests.")
            .labelNames(label, "operation")
            .withoutExemplars()
            .register(registry);
    errors =
        Counter.builder()
            .name(prefix + "_errors_total")
            .help("Requests answered with an error.")
            .labelNames(label, "code")
            .withoutExemplars()
            .register(registry);
  }

  public synchronized OperationObserver observer(String subject) {
    boolean fits = observers.size() < MAX_SUBJECTS || observers.containsKey(subject);
    return observers.computeIfAbsent(fits ? subject : OVERFLOW, SubjectObserver::new);
  }

  /** Exports the counts of other processes under the same names, and nothing that is observed. */
  void replace(PrometheusRegistry registry, Supplier<Map<Labels, RequestCounts>> source) {
    registry.unregister(durations);
    registry.unregister(payload);
    registry.unregister(errors);
    registry.register((MultiCollector) () -> snapshots(source.get()));
  }

  private MetricSnapshots snapshots(Map<Labels, RequestCounts> subjects) {
    double[] bounds = Arrays.copyOf(BUCKET_SECONDS, BUCKET_SECONDS.length + 1);
    bounds[BUCKET_SECONDS.length] = Double.POSITIVE_INFINITY;
    List<HistogramDataPointSnapshot> times = new ArrayList<>();
    List<CounterDataPointSnapshot> bytes = new ArrayList<>();
    List<CounterDataPointSnapshot> failures = new ArrayList<>();
    subjects.forEach((labels, counts) -> {
      counts
          .micros()
          .forEach((operation, micros) ->
              times.add(
                  HistogramDataPointSnapshot.builder()
                      .labels(labels.add("operation", operation))
                      .classicHistogramBuckets(
                          ClassicHistogramBuckets.of(bounds, counts.buckets(operation)))
                      .sum(micros / 1e6)
                      .build()));
      counts
          .bytes()
          .forEach((operation, n) -> bytes.add(count(labels.add("operation", operation), n)));
      Map<String, Long> byCode = new HashMap<>(counts.errors());
      alertingErrors.forEach(code -> byCode.putIfAbsent(code, 0L));
      byCode.forEach((code, n) -> failures.add(count(labels.add("code", code), n)));
    });
    return MetricSnapshots.of(
        new HistogramSnapshot(durations.collect().getMetadata(), times),
        new CounterSnapshot(payload.collect().getMetadata(), bytes),
        new CounterSnapshot(errors.collect().getMetadata(), failures));
  }

  private static CounterDataPointSnapshot count(Labels labels, long value) {
    return CounterDataPointSnapshot.builder().labels(labels).value((double) value).build();
  }

  /** Caches its series, so that a request allocates no label values. */
  private final class SubjectObserver implements OperationObserver {
    private final String subject;
    private final Map<String, DistributionDataPoint> durationSeries = new ConcurrentHashMap<>();
    private final Map<String, CounterDataPoint> payloadSeries = new ConcurrentHashMap<>();

    SubjectObserver(String subject) {
      this.subject = subject;
      alertingErrors.forEach(code -> errors.initLabelValues(subject, code));
    }

    @Override
    public void completed(String operation, long nanos, long bytes, String error) {
      durationSeries
          .computeIfAbsent(operation, name -> durations.labelValues(subject, snakeCase(name)))
          .observe(nanos / 1e9);
      if (!error.isEmpty()) {
        errors.labelValues(subject, error).inc();
      } else if (bytes > 0) {
        payloadSeries
            .computeIfAbsent(operation, name -> payload.labelValues(subject, snakeCase(name)))
            .inc(bytes);
      }
    }
  }

  private static String snakeCase(String name) {
    return name.replaceAll("(?<=[a-z])(?=[A-Z])", "_").toLowerCase(Locale.ROOT);
  }
}
