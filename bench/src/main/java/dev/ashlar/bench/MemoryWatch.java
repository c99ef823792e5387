package dev.ashlar.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.NullMarked;

/**
 * Records the peak memory of each kind of process. Mapped files do not count, because the kernel
 * can drop them; its own high-water mark would include the masters' store.
 */
@NullMarked
final class MemoryWatch implements AutoCloseable {
  private static final Duration INTERVAL = Duration.ofMillis(500);
  private static final Pattern HISTOGRAM_TOTAL = Pattern.compile("(?m)^Total +\\d+ +(\\d+)");

  /** The serial collector leaves some dead objects in place, and the histogram lists them. */
  private static final Pattern HISTOGRAM_FILLER =
      Pattern.compile("(?m)^ *\\d+: +\\d+ +(\\d+) +\\S*jdk\\.internal\\.vm\\.Filler");

  private final ReferenceCluster cluster;
  private final Map<ProcessKind, Double> peakMib = new ConcurrentHashMap<>();
  private final ScheduledExecutorService sampler =
      Executors.newSingleThreadScheduledExecutor(
          Thread.ofPlatform().daemon().name("bench-memory").factory());

  MemoryWatch(ReferenceCluster cluster) {
    this.cluster = cluster;
    var _ =
        sampler.scheduleWithFixedDelay(this::sample, 0, INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
  }

  private void sample() {
    for (ProcessKind kind : ProcessKind.values()) {
      for (long pid : cluster.pids(kind)) {
        try {
          peakMib.merge(kind, ResourceUsage.anonymousMib(pid), Math::max);
        } catch (IOException _) {
          // It has just been killed.
        }
      }
    }
  }

  double peakMib(ProcessKind kind) {
    return peakMib.getOrDefault(kind, 0.0);
  }

  /** The largest heap of a kind after a full collection, which is what its data keeps alive. */
  double liveHeapMib(ProcessKind kind) throws IOException {
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    double largest = 0;
    for (long pid : cluster.pids(kind)) {
      Path histogram = cluster.dir.resolve("logs/heap-" + pid + ".txt");
      Process process = cluster.spawn(List.of(jcmd, "" + pid, "GC.class_histogram"), histogram);
      var _ = process.onExit().completeOnTimeout(process, 2, TimeUnit.MINUTES).join();
      Matcher total = HISTOGRAM_TOTAL.matcher(Files.readString(histogram));
      if (!total.find()) {
        throw new IOException(
            "jcmd cannot read the heap of process " + pid + ": " + Files.readString(histogram));
      }
      long deadBytes =
          HISTOGRAM_FILLER
              .matcher(Files.readString(histogram))
              .results()
              .mapToLong(row -> Long.parseLong(row.group(1)))
              .sum();
      largest =
          Math.max(largest, (Long.parseLong(total.group(1)) - deadBytes) / (double) (1 << 20));
    }
    return largest;
  }

  @Override
  public void close() {
    sampler.close();
  }
}
