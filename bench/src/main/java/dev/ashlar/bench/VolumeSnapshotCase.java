package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.jspecify.annotations.NullMarked;

/**
 * The part of {@code bench scale} about the snapshots of one volume. It measures a tenth of the
 * size and all of it, each on a new cluster, and lets {@link VolumeSnapshotReport} judge them.
 */
@NullMarked
final class VolumeSnapshotCase {
  static final int DEFAULT_MIB = 320;
  static final int MIN_MIB = 10;

  private static final VolumeRef MAPPED = new VolumeRef("many-chunks", "");

  /** A volume with this policy has a thousand times the usual number of chunks. */
  private static final String SMALL_CHUNKS = "-16k-16k";

  private static final int MAPPED_SIZE_DIVISOR = 10;
  private static final int RUNS = 5;
  private static final int PAUSE_SNAPSHOTS = 10;
  private static final Duration PAUSE_INTERVAL = Duration.ofMillis(300);
  private static final Duration IO_TIMEOUT = Duration.ofMinutes(10);

  /** Longer than the pause between two rounds of the job. */
  private static final Duration QUIET = Duration.ofMillis(2500);

  /** The masters keep the replaced versions of a file for a lease term after its last reader. */
  private static final Duration RECLAIMED = Duration.ofSeconds(25);

  private final AshlarFileSystem fs;
  private final VolumeService volumes;
  private final VolumeCosts costs;
  private final int blocks;
  private final Consumer<Result> out;

  /** By the name of their step. */
  private final Map<String, Result> results = new HashMap<>();

  private VolumeSnapshotCase(AshlarFileSystem fs, long mib, Consumer<Result> printer) {
    this.fs = fs;
    blocks = Math.toIntExact((mib << 20) / TrackedVolume.BLOCK_BYTES);
    volumes = new VolumeService(fs, RealWorld.INSTANCE, "ashlar bench", IO_TIMEOUT);
    costs = new VolumeCosts(fs);
    out =
        result -> {
          results.put(result.name(), result);
          printer.accept(new Result("volume " + mib + " MiB " + result.name(), result.figures()));
        };
  }

  /** Prints all figures, and returns the requirements that are not met. */
  static List<String> run(Settings settings, Consumer<Result> out)
      throws IOException, InterruptedException {
    long mib = settings.bytes() >> 20;

    Settings second =
        Settings.ofCluster(
            settings.program(),
            settings.dir().resolveSibling(settings.dir().getFileName() + "-small"),
            settings.masters(),
            settings.servers(),
            settings.policy(),
            settings.port() + BenchCluster.PORTS);
    try (BenchCluster largeCluster = BenchCluster.start(settings, List.of());
        BenchCluster smallCluster = BenchCluster.start(second, List.of());
        AshlarFileSystem largeFs = largeCluster.connect();
        AshlarFileSystem smallFs = smallCluster.connect()) {
      VolumeSnapshotCase small = new VolumeSnapshotCase(smallFs, mib / 10, out);
      VolumeSnapshotCase large = new VolumeSnapshotCase(largeFs, mib, out);
      // The counts mostly wait for the job, so both clusters work at once. The times take turns.
      Parallel.run(2, 2, number -> (number == 0 ? small : large).measureCounts());
      small.measureTimes(smallCluster);
      large.measureTimes(largeCluster);
      return new VolumeSnapshotReport(small.results, large.results).failures();
    }
  }

  private void measureCounts() throws IOException, InterruptedException {
    new VolumeAging(fs, volumes, blocks).run(out);
    idle();
    metadata();
    operations();
  }

  private void measureTimes(BenchCluster cluster) throws IOException, InterruptedException {
    info(cluster);
    pause();
  }

  /** The entries of a cluster whose volumes are at rest, which are the noise of later counts. */
  private void idle() throws IOException, InterruptedException {
    long entries = costs.raftEntries();
    Thread.sleep(QUIET);
    out.accept(
        Result.of("idle")
            .with("entries/s", (costs.raftEntries() - entries) * 1e3 / QUIET.toMillis()));
  }

  private static VolumeRef snapshot(String prefix, int number) {
    return new VolumeRef(MAPPED.volume(), prefix + "-" + number);
  }

  /** The masters' store for a volume of many chunks, and for snapshots that differ in one block. */
  private void metadata() throws IOException, InterruptedException {
    Policy usual = Policy.parse(fs.admin().status().policy());
    String code = usual.k() == 1 ? "mirror-" + usual.width() : "rs-" + usual.k() + "-" + usual.m();
    int snapshots = ReferenceSize.SNAPSHOTS_PER_VOLUME;
    VolumeCosts.Metadata empty = costs.metadata();
    VolumeCosts.Metadata alone;
    try (TrackedVolume volume =
        TrackedVolume.filled(volumes, MAPPED, blocks / MAPPED_SIZE_DIVISOR, code + SMALL_CHUNKS)) {
      alone = costs.metadata();
      for (int number = 0; number < snapshots; number++) {
        volume.overwrite(1, 2 + number);
        volumes.snapshot(snapshot("kept", number));
      }
    }
    costs.awaitRest(RECLAIMED);
    VolumeCosts.Metadata all = costs.metadata();
    out.accept(
        Result.of("metadata")
            .with("volume-rows", (double) (alone.rows() - empty.rows()))
            .with("volume-KB", (alone.bytes() - empty.bytes()) / 1e3)
            .with("snapshots", snapshots)
            .with("rows/snapshot", (double) (all.rows() - alone.rows()) / snapshots)
            .with("KB/snapshot", (all.bytes() - alone.bytes()) / 1e3 / snapshots));
  }

  /** The time of the library's call, and of the command with the start of its JVM. */
  private void info(BenchCluster cluster) throws IOException {
    for (VolumeRef name : List.of(VolumeAging.VOLUME, MAPPED)) {
      out.accept(
          Result.of("info " + name)
              .with(
                  "ms", Parallel.run(1, RUNS, _ -> volumes.infoWithSavings(name)).percentileMs(50))
              .with("command-s", cluster.run("volume", "info", name.volume()).wallSeconds()));
    }
  }

  private void operations() throws IOException, InterruptedException {
    count("snapshot", run -> volumes.snapshot(snapshot("counted", run)));
    count(
        "clone",
        run -> volumes.cloneSnapshot(snapshot("kept", run), new VolumeRef("clone-" + run, "")));
    count("rollback", run -> volumes.rollback(snapshot("kept", run)));
    count("removal", run -> volumes.remove(snapshot("kept", RUNS + run)));
  }

  /** The entries until the answer, and the entries and lasting rows once the job has finished. */
  private void count(String step, Parallel.Operation operation)
      throws IOException, InterruptedException {
    long rows = costs.metadata().rows();
    long entries = costs.raftEntries();
    double ms = Parallel.run(1, RUNS, operation).percentileMs(50);
    long answered = costs.raftEntries();
    costs.awaitRest(QUIET);
    out.accept(
        Result.of(step)
            .with("ms", ms)
            .with("entries", (double) (answered - entries) / RUNS)
            .with("entries-with-job", (double) (costs.raftEntries() - entries) / RUNS)
            .with("rows", (double) (costs.metadata().rows() - rows) / RUNS));
  }

  /** The latency of a guest that flushes each write, without snapshots and then with them. */
  private void pause() throws IOException, InterruptedException {
    try (TrackedVolume guest = new TrackedVolume(volumes, VolumeAging.VOLUME, new int[blocks])) {
      var _ = flushDuring(guest, 1, _ -> {}); // warms up
      Parallel.Times alone = flushDuring(guest, PAUSE_SNAPSHOTS, _ -> {});
      Parallel.Times disturbed =
          flushDuring(
              guest,
              PAUSE_SNAPSHOTS,
              run -> volumes.snapshot(new VolumeRef(VolumeAging.VOLUME.volume(), "busy-" + run)));
      out.accept(latency("flush alone", alone));
      out.accept(latency("flush with snapshots", disturbed));
    }
  }

  private static Result latency(String step, Parallel.Times flushes) {
    return flushes.into(Result.of(step)).with("max-ms", flushes.percentileMs(100));
  }

  private static Parallel.Times flushDuring(
      TrackedVolume guest, int runs, Parallel.Operation operation)
      throws IOException, InterruptedException {
    FutureTask<Parallel.Times> operations =
        new FutureTask<>(() ->
            Parallel.run(
                1,
                runs,
                run -> {
                  operation.run(run);
                  Thread.sleep(PAUSE_INTERVAL);
                }));
    Thread.ofPlatform().daemon().name("bench-snapshots").start(operations);
    LongStream.Builder nanos = LongStream.builder();
    while (!operations.isDone()) {
      long startNs = System.nanoTime();
      guest.overwrite(1, 1);
      nanos.add(System.nanoTime() - startNs);
    }
    try {
      return new Parallel.Times(operations.get().seconds(), nanos.build().sorted().toArray());
    } catch (ExecutionException e) {
      throw new IOException(e.getMessage(), e);
    }
  }
}
