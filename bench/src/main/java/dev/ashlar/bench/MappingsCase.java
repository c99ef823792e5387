package dev.ashlar.bench;

import dev.ashlar.cli.process.PidFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/** Measures the memory of the processes that serve many mapped volumes. */
@NullMarked
record MappingsCase(Settings settings, BenchCluster cluster, Consumer<Result> out) {
  static final String NAME = "mappings";
  static final int DEFAULT_VOLUMES = 30;
  static final int DEFAULT_MIB = 100;

  private static final double MIB = 1 << 20;
  private static final long SAMPLE_INTERVAL_MS = 200;
  private static final int DEPTH_PER_VOLUME = 8;

  void run() throws IOException, InterruptedException {
    List<String> devices = new CopyOnWriteArrayList<>();
    var _ =
        Parallel.run(
            Runtime.getRuntime().availableProcessors(),
            settings.files(),
            i -> {
              cluster.run("volume", "create", "v" + i, "" + settings.bytes());
              devices.add(cluster.map("v" + i).toString());
            });
    List<Long> pids = pids();
    out.accept(
        Result.of("idle")
            .with("volumes", devices.size())
            .with("processes", pids.size())
            .with("rss-MiB", residentBytes(pids) / MIB));
    for (VolumeJob job : List.of(VolumeJob.WRITE, VolumeJob.READ, VolumeJob.MIX)) {
      out.accept(run(job, devices, pids));
    }
  }

  private Result run(VolumeJob job, List<String> devices, List<Long> pids)
      throws IOException, InterruptedException {
    List<String> options = new ArrayList<>(List.of(job.options().split(" ", -1)));
    options.addAll(
        List.of(
            "--filename=" + String.join(":", devices),
            "--ioengine=libaio",
            "--direct=1",
            "--iodepth=" + DEPTH_PER_VOLUME * devices.size()));
    options.add("--filesize=" + settings.bytes());
    if (job == VolumeJob.MIX) {
      options.add("--runtime=" + settings.seconds());
    }
    AtomicLong peakBytes = new AtomicLong();
    try (ScheduledExecutorService sampler =
        Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().name("bench-memory").factory())) {
      var _ =
          sampler.scheduleWithFixedDelay(
              () -> peakBytes.accumulateAndGet(residentBytes(pids), Math::max),
              0,
              SAMPLE_INTERVAL_MS,
              TimeUnit.MILLISECONDS);
      return Fio.run(
              job.title().replaceFirst(", depth.*", "").replace("cold ", ""),
              options,
              settings.dir().resolve("fio.out"))
          .with("peak-rss-MiB", peakBytes.get() / MIB);
    }
  }

  private long residentBytes(List<Long> pids) {
    return ResourceUsage.of(pids, settings.dir()).residentBytes();
  }

  private List<Long> pids() throws IOException {
    try (Stream<Path> files = Files.walk(cluster.mappings(), 2)) {
      Set<Long> pids = new HashSet<>();
      for (Path file : files.filter(path -> path.toString().endsWith(".pid")).toList()) {
        new PidFile(file).process().ifPresent(process -> pids.add(process.pid()));
      }
      return List.copyOf(pids);
    }
  }
}
