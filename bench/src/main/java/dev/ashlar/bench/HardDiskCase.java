package dev.ashlar.bench;

import dev.ashlar.bench.DiskModel.Counters;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.linux.Libc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;

/**
 * Measures a volume and a rebuild on ext4 over {@link ModelledDisk}s. The masters and the SSDs use
 * the machine's own disk.
 */
@NullMarked
final class HardDiskCase implements AutoCloseable {
  static final String NAME = "hard-disks";
  static final String REBUILD_NAME = "hard-disk-rebuild";
  static final String AGING_NAME = "hard-disk-aging";
  static final List<String> NAMES = List.of(NAME, REBUILD_NAME, AGING_NAME);
  static final int DEFAULT_WRITES = 370_000;
  private static final Duration MAX_IDLE = Duration.ofMinutes(10);

  /** Longer than the pauses of the defragmenter. */
  private static final Duration QUIET = Duration.ofMinutes(2);

  private static final String VOLUME = "bench";
  static final long DISK_BYTES = 16L << 30;
  private static final long IDLE_BYTES = 4 << 20;

  /** Without a pause, this uses up the zeros that idle disks have written. */
  private static final String SPARES_USED_UP = "--io_size=6g";

  private static final String SSD_SIZE = "4g";

  /** Short enough for several runs during a rebuild. */
  private static final int LOAD_SECONDS = 4;

  private static final int SLOWDOWN = 100;

  /** Health names a slow disk within this time. */
  private static final int NOTICE_SECONDS = 60;

  private final Settings settings;

  private final List<ModelledDisk> disks = new ArrayList<>();
  private final HostCluster cluster;
  private final BenchGateway gateway;

  /**
   * Starts a cluster with an empty volume and a gateway.
   *
   * @param ssd whether each host also has an SSD
   */
  HardDiskCase(Settings settings, boolean ssd) throws IOException, InterruptedException {
    this(settings, ssd, Math.max(DISK_BYTES, 4 * settings.bytes()));
  }

  HardDiskCase(Settings settings, boolean ssd, long diskBytes)
      throws IOException, InterruptedException {
    this.settings = settings;
    cluster =
        HostCluster.start(
            settings,
            _ -> "127.0.0.1",
            (hosts, host) -> {
              for (int disk = 1; disk <= HostCluster.DISKS_PER_HOST; disk++) {
                Path point = hosts.disk(host, disk);
                disks.add(ModelledDisk.attach(hosts, point, diskBytes, /* ext4= */ true));
              }
              String option = "--ssd=" + hosts.disk(host, 1).resolveSibling("ssd") + "=" + SSD_SIZE;
              return new HostCluster.Host(List.of(), ssd ? List.of(option) : List.of());
            });
    try {
      cluster.run("volume", "create", VOLUME, Long.toString(settings.bytes()));
      gateway = new BenchGateway(settings, cluster);
    } catch (IOException | InterruptedException e) {
      cluster.close();
      throw e;
    }
  }

  /** An idle disk first fills its spare segments with zeros. */
  void awaitIdleDisks() throws InterruptedException {
    for (long before = -1; before < 0 || counters().writtenBytes() - before > IDLE_BYTES; ) {
      before = counters().writtenBytes();
      Thread.sleep(Duration.ofSeconds(7)); // longer than a disk waits before it starts
    }
  }

  static boolean isSupported() {
    return Libc.isRoot()
        && Files.exists(Path.of("/dev/fuse"))
        && Files.exists(Path.of("/dev/loop-control"));
  }

  void run(String name, Consumer<Result> out) throws IOException, InterruptedException {
    switch (name) {
      case REBUILD_NAME -> runRebuilds(out);
      case AGING_NAME -> runAging(out);
      default -> runJobs(out);
    }
  }

  /** Reads the volume when it is new, after random writes, and after some idle minutes. */
  private void runAging(Consumer<Result> out) throws IOException, InterruptedException {
    String limit = "--runtime=" + settings.seconds();
    gateway.fio("fill", VOLUME, VolumeJob.WRITE.options());
    awaitIdleDisks();
    out.accept(run(VolumeJob.READ, limit));
    out.accept(
        run(
            VolumeJob.RANDOM_WRITE,
            "--norandommap --io_size=" + 4L * settings.scatteredWrites() + "k"));
    out.accept(run(VolumeJob.AGED_READ, limit));
    evict();
    Counters start = counters();
    Duration idle = Duration.ZERO;
    for (long read = -IDLE_BYTES;
        counters().readBytes() - read >= IDLE_BYTES && idle.compareTo(MAX_IDLE) < 0;
        idle = idle.plus(QUIET)) {
      read = counters().readBytes();
      for (int i = 0; i < 4; i++) {
        evict(); // as if the volume were far larger than the memory
        Thread.sleep(QUIET.dividedBy(4));
      }
    }
    double busy = (counters().busyNs() - start.busyNs()) * 100.0 / idle.toNanos() / disks.size();
    out.accept(Result.of("idle").with("s", (double) idle.toSeconds()).with("busy-%", busy));
    out.accept(run("cold read 1 MiB, depth 8, after idling", VolumeJob.READ, limit));
  }

  private void runJobs(Consumer<Result> out) throws IOException, InterruptedException {
    awaitIdleDisks();
    gateway.fio("fill", VOLUME, VolumeJob.WRITE.options());
    for (int i = 0; i < settings.repeat(); i++) {
      for (VolumeJob job : VolumeJob.values()) {
        out.accept(run(job, "--runtime=" + settings.seconds()));
      }
      trim(disks);
    }
    gateway.fio("fill", VOLUME, VolumeJob.WRITE.options() + " " + SPARES_USED_UP);
    trim(disks);
    for (VolumeJob job :
        List.of(VolumeJob.WRITE, VolumeJob.FLUSHED_LARGE_WRITE, VolumeJob.FLUSHED_SMALL_WRITE)) {
      out.accept(run(job.title() + ", no spares", job, "--runtime=" + settings.seconds()));
    }
    besideSlowDisk(out);
  }

  /** Measures rebuilds of files, first idle and then beside reads of a volume. */
  private void runRebuilds(Consumer<Result> out) throws IOException, InterruptedException {
    putFiles(settings.threads(), settings.bytes());
    for (int i = 0; i < settings.repeat(); i++) {
      out.accept(rebuildIdle());
    }
    gateway.fio("fill", VOLUME, VolumeJob.WRITE.options());
    out.accept(
        new RebuildCase(settings, cluster, out)
            .replaceDisk(
                "rebuild under cold 4 KiB reads",
                "IOPS",
                () -> run(VolumeJob.RANDOM_READ, "--runtime=" + LOAD_SECONDS).figure("IOPS")));
  }

  /** Stores so many bytes in all. Concurrent writers interleave their blocks on the disks. */
  void putFiles(int writers, long bytes) throws IOException {
    Path source = settings.dir().resolve("source");
    BasicCases.makeSource(source, bytes / writers);
    var _ =
        Parallel.run(writers, writers, i -> cluster.run("put", source.toString(), "/file-" + i));
  }

  /** Replaces a disk, and counts the work of all disks and of the network per written byte. */
  Result rebuildIdle() throws IOException, InterruptedException {
    awaitIdleDisks();
    evict();
    RebuildCase rebuild = new RebuildCase(settings, cluster, _ -> {});
    try (AshlarFileSystem files = cluster.connect()) {
      rebuild.startReplacement(files);
      Counters before = counters();
      ResourceUsage usage = cluster.usage();
      Result result = rebuild.finishReplacement("rebuild, idle", files);
      ResourceUsage used = cluster.usage().since(usage);
      double bytes = counters().writtenBytes() - before.writtenBytes();
      return result
          .with("seeks/MiB", (counters().seeks() - before.seeks()) / bytes * (1 << 20))
          .with("read-B/B", (counters().readBytes() - before.readBytes()) / bytes)
          .with("sent-B/B", used.wireBytes() / bytes)
          .with("cpu-s/GiB", used.cpuSeconds() / bytes * (1 << 30));
    }
  }

  /** Runs jobs before and after one disk becomes slow. The first includes the time to notice it. */
  void besideSlowDisk(Consumer<Result> out) throws IOException, InterruptedException {
    Map<VolumeJob, Double> usual = new LinkedHashMap<>();
    for (VolumeJob job :
        List.of(
            VolumeJob.WRITE,
            VolumeJob.READ,
            VolumeJob.RANDOM_READ,
            VolumeJob.FLUSHED_LARGE_WRITE,
            VolumeJob.FLUSHED_SMALL_WRITE)) {
      usual.put(job, run(job, wholeTime(job)).figure("MB/s"));
    }
    BiConsumer<VolumeJob, Result> report =
        (job, result) ->
            out.accept(result.with("ratio", result.figure("MB/s") / usual.getOrDefault(job, 0.0)));
    trim(disks);
    DiskModel slow = disks.getFirst().model();
    slow.setSlowdown(SLOWDOWN);
    try {
      report.accept(
          VolumeJob.WRITE,
          run(
              "write 1 MiB, a disk turns slow",
              VolumeJob.WRITE,
              "--time_based --runtime=" + NOTICE_SECONDS));
      for (VolumeJob job : usual.keySet()) {
        trim(disks.subList(1, disks.size()));
        report.accept(job, run(job.title() + ", slow disk", job, wholeTime(job)));
      }
    } finally {
      slow.setSlowdown(1);
    }
    cluster.run("wait-healthy", "--timeout=15m");
  }

  /** Repeats a job until its time is up, unless a second pass would find its data cached. */
  private String wholeTime(VolumeJob job) {
    return (job.isCold() ? "" : "--time_based ") + "--runtime=" + settings.seconds();
  }

  /**
   * Runs a job, and adds the work of all disks and of the network per operation or byte.
   *
   * @param limit a fio option that ends the job before the end of the volume
   */
  Result run(VolumeJob job, String limit) throws IOException, InterruptedException {
    return run(job.title(), job, limit);
  }

  Result run(String title, VolumeJob job, String limit) throws IOException, InterruptedException {
    if (job.isCold()) {
      evict();
    }
    Counters before = counters();
    ResourceUsage usage = cluster.usage();
    Result result = gateway.fio(title, VOLUME, job.options() + " " + limit);
    Counters after = counters();
    double bytes = result.figure("MiB") * (1 << 20);
    double seconds = bytes / 1e6 / result.figure("MB/s");
    return result
        .with("seeks/op", (after.seeks() - before.seeks()) / (bytes / job.blockBytes()))
        .with("read-B/B", (after.readBytes() - before.readBytes()) / bytes)
        .with("written-B/B", (after.writtenBytes() - before.writtenBytes()) / bytes)
        .with("sent-B/B", cluster.usage().since(usage).wireBytes() / bytes)
        .with("busy-%", (after.busyNs() - before.busyNs()) / 1e7 / seconds / disks.size());
  }

  Counters counters() {
    return disks.stream()
        .map(disk -> disk.model().counters())
        .reduce(Counters.ZERO, Counters::plus);
  }

  private void trim(List<ModelledDisk> which) throws IOException {
    for (ModelledDisk disk : which) {
      disk.trim(cluster);
    }
  }

  private void evict() throws IOException {
    for (ModelledDisk disk : disks) {
      cluster.evict(disk.point());
    }
  }

  @Override
  public void close() throws IOException {
    gateway.close();
    cluster.close();
  }
}
