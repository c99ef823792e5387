package dev.ashlar.cli.gateway;

import dev.ashlar.protocol.OperationObserver;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * Counts requests in a process that has no HTTP endpoint, for another process that exports them.
 * Thread-safe.
 *
 * <p>The text form has one counter on each line, as {@code KIND NAME VALUE}. The two processes can
 * be of different releases, so unknown lines are ignored.
 */
@NullMarked
public final class RequestCounts implements OperationObserver {
  /** The upper bounds of the buckets of all request durations. One more bucket has no bound. */
  public static final List<Double> BUCKET_SECONDS =
      List.of(
          0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0,
          2.5, 10.0, 60.0);

  private static final String MICROS = "micros";
  private static final String BYTES = "bytes";
  private static final String ERRORS = "errors";
  private static final List<String> BUCKET_KINDS =
      Stream.concat(BUCKET_SECONDS.stream(), Stream.of(Double.POSITIVE_INFINITY))
          .map(bound -> "le=" + bound)
          .toList();

  /** By kind, and then by operation or error code. */
  private final Map<String, Map<String, Long>> counters = new TreeMap<>();

  @Override
  public synchronized void completed(String operation, long nanos, long bytes, String error) {
    int bucket = 0;
    while (bucket < BUCKET_SECONDS.size() && nanos / 1e9 > BUCKET_SECONDS.get(bucket)) {
      bucket++;
    }
    add(BUCKET_KINDS.get(bucket), operation, 1);
    add(MICROS, operation, nanos / 1_000);
    if (!error.isEmpty()) {
      add(ERRORS, error, 1);
    } else if (bytes > 0) {
      add(BYTES, operation, bytes);
    }
  }

  private void add(String kind, String name, long amount) {
    counters.computeIfAbsent(kind, _ -> new TreeMap<>()).merge(name, amount, Long::sum);
  }

  /** Adds the counters of a {@link #format}. */
  public synchronized void addAll(String text) {
    text.lines()
        .filter(line -> line.matches("\\S+ \\w+ \\d{1,18}"))
        .map(line -> line.split(" ", 3))
        .forEach(fields -> add(fields[0], fields[1], Long.parseLong(fields[2])));
  }

  public synchronized String format() {
    StringBuilder text = new StringBuilder();
    counters.forEach((kind, values) ->
        values.forEach((name, value) -> text.append(kind + " " + name + " " + value + "\n")));
    return text.toString();
  }

  /** The total duration of each operation that has had a request. */
  public Map<String, Long> micros() {
    return of(MICROS);
  }

  /** The payload of successful requests, by operation. */
  public Map<String, Long> bytes() {
    return of(BYTES);
  }

  /** The failed requests, by error code. */
  public Map<String, Long> errors() {
    return of(ERRORS);
  }

  /** The requests in each bucket, without those in the lower buckets. */
  public long[] buckets(String operation) {
    return BUCKET_KINDS.stream().mapToLong(kind -> of(kind).getOrDefault(operation, 0L)).toArray();
  }

  private synchronized Map<String, Long> of(String kind) {
    return Map.copyOf(counters.getOrDefault(kind, Map.of()));
  }
}
