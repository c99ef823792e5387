package dev.ashlar.bench;

import dev.ashlar.client.AccessKeys;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.s3.S3Gateway;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullMarked;

/**
 * {@code bench scale --fraction}: measures a fraction of the reference cluster, a tenth of that and
 * a nearly empty one, each on a new cluster, and lets {@link ScaleReport} compare them.
 */
@NullMarked
final class ReferenceCase {
  private static final String BUCKET = "/scale";
  private static final int COMMAND_RUNS = 5;
  private static final int REQUESTS = 101;
  private static final int GATEWAY_DIRECTORIES = 10;
  private static final int ROUNDS_PER_DAY = 24;
  private static final int ROUNDS_PER_WEEK = 7 * ROUNDS_PER_DAY;
  private static final Duration POLL = Duration.ofMillis(100);
  private static final Duration TIMEOUT = Duration.ofHours(1);

  /** The masters are quiet when each uses less than this share of a core for one checkpoint. */
  private static final double QUIET_CORES = 0.1;

  private static final Duration CHECKPOINT_INTERVAL = Duration.ofSeconds(2);

  /** Longer than the pause between two rounds of the job that absorbs snapshots. */
  private static final Duration JOB_PAUSE = Duration.ofSeconds(3);

  @FunctionalInterface
  private interface Condition {
    boolean holds() throws IOException, InterruptedException;
  }

  private final Settings settings;
  private final ReferenceCluster cluster;
  private final AshlarFileSystem fs;
  private final Consumer<Result> out;
  private final ScaleCase steps;
  private final ScaleVolumes volumes;
  private final VolumeCosts costs;
  private final int files;

  private ReferenceCase(
      Settings settings,
      ReferenceSize size,
      ReferenceCluster cluster,
      AshlarFileSystem fs,
      Consumer<Result> out) {
    this.settings = settings;
    this.cluster = cluster;
    this.fs = fs;
    this.out = out;
    steps = new ScaleCase(settings, cluster, out);
    volumes = new ScaleVolumes(fs, size);
    costs = new VolumeCosts(fs);
    files = size.files();
  }

  /** Prints all figures, and returns the requirements that are not met. */
  static List<String> run(
      Settings settings, ReferenceSize size, boolean withFsck, Consumer<Result> out)
      throws IOException, InterruptedException {
    ReferenceSize nearlyEmpty = ReferenceSize.nearlyEmpty();
    Map<String, Result> empty = measure(settings, nearlyEmpty, withFsck, out);
    Map<String, Result> small =
        size.tenth().equals(nearlyEmpty) ? empty : measure(settings, size.tenth(), withFsck, out);
    Map<String, Result> large = measure(settings, size, withFsck, out);
    return new ScaleReport(size.fraction(), empty, small, large).print(out);
  }

  /** Returns the results by the name of their step. */
  private static Map<String, Result> measure(
      Settings settings, ReferenceSize size, boolean withFsck, Consumer<Result> out)
      throws IOException, InterruptedException {
    Map<String, Result> results = new HashMap<>();
    int prefixLength = ScaleCase.result(size.files(), "").name().length();
    Consumer<Result> record = r -> results.put(r.name().substring(prefixLength), r);
    try (ReferenceCluster cluster = ReferenceCluster.of(settings);
        MemoryWatch memory = new MemoryWatch(cluster)) {
      cluster.up();
      try (AshlarFileSystem fs = ScaleCase.connect(cluster)) {
        new ReferenceCase(settings, size, cluster, fs, out.andThen(record))
            .measure(memory, withFsck);
      }
    }
    return results;
  }

  private void measure(MemoryWatch memory, boolean withFsck)
      throws IOException, InterruptedException {
    ScaleTree tree =
        new ScaleTree(fs, S3Gateway.DEFAULT_ROOT + BUCKET, ReferenceSize.UNPACKED_FILES);
    load(tree);
    Result round = snapshotRound();
    readThroughGateways(tree);
    out.accept(command("volume-info", 1, "volume", "info", volumes.largest()));
    out.accept(
        command("health", COMMAND_RUNS, "health")
            .with("request-ms", latency(_ -> fs.admin().health())));
    out.accept(command("df", COMMAND_RUNS, "df").with("request-ms", latency(_ -> fs.statfs())));
    steps.lookups(tree);
    if (withFsck) {
      out.accept(steps.command(files, "fsck", "fsck"));
    }
    backup();
    day(round, restoreTest(), idle());
    restarts();
    awaitQuietMasters();
    // The new terms have pushed the load's entries out of the masters' bounded cache of the log.
    Map<ProcessKind, Double> liveHeaps = new EnumMap<>(ProcessKind.class);
    for (ProcessKind kind : ProcessKind.values()) {
      if (!cluster.pids(kind).isEmpty()) {
        liveHeaps.put(kind, memory.liveHeapMib(kind));
      }
    }
    deadDisk();
    steps.verify(tree);
    volumes.verify();
    liveHeaps.forEach((kind, liveMib) ->
        out.accept(
            result(kind.step())
                .with(ScaleReport.PEAK, memory.peakMib(kind))
                .with(ScaleReport.LIVE_HEAP, liveMib)));
    recovery();
    steps.verify(tree);
  }

  /** Loses all masters. Real hosts would restore their directories at the same time. */
  private void recovery() throws IOException, InterruptedException {
    String servers =
        fs.admin().status().servers().stream()
            .map(ClusterStatus.Server::address)
            .collect(Collectors.joining(","));
    cluster.run("metadata", "backup");
    List<Double> restoreSeconds = new ArrayList<>();
    for (Path master : cluster.destroyMasters()) {
      restoreSeconds.add(
          cluster
              .run("metadata", "recover", "--servers=" + servers, "--dir=" + master)
              .wallSeconds());
    }
    long startNs = System.nanoTime();
    cluster.up();
    cluster.run("metadata", "accept", "--yes");
    cluster.run("mkdir", "/recovered");
    double restore = Parallel.median(restoreSeconds);
    out.accept(
        result("recovery")
            .with("restore-s", restore)
            .with("s", restore + ScaleCase.secondsSince(startNs)));
  }

  private Result result(String step) {
    return ScaleCase.result(files, step);
  }

  private void load(ScaleTree tree) throws IOException, InterruptedException {
    steps.load(tree, files);
    awaitQuietMasters();
    steps.size(fs.admin().status(), files);
    double filesMb = storeMb();

    long startNs = System.nanoTime();
    volumes.fill(cluster, cluster.startGateway(ProcessKind.NBD_GATEWAY, "nbd"));
    double fillSeconds = ScaleCase.secondsSince(startNs);
    volumes.takeSnapshots();
    double snapshotSeconds = ScaleCase.secondsSince(startNs) - fillSeconds;
    costs.awaitRest(Duration.ZERO);
    out.accept(
        result("load-volumes")
            .with("fill-s", fillSeconds)
            .with("snapshots-s", snapshotSeconds)
            .with("absorption-s", ScaleCase.secondsSince(startNs) - fillSeconds - snapshotSeconds));
    costs.awaitRest(JOB_PAUSE);
    awaitQuietMasters();
    double allMb = storeMb();
    out.accept(
        result("counts")
            .with("files", files)
            .with("chunks", ScaleCase.chunks(fs.admin().status()))
            .with("volume-snapshots", volumes.count() * ReferenceSize.SNAPSHOTS_PER_VOLUME)
            .with("volume-extents", (double) costs.extents()));
    out.accept(
        result("store")
            .with("files-MB", filesMb)
            .with("volumes-MB", allMb - filesMb)
            .with("MB", allMb));
  }

  private double storeMb() throws IOException {
    return ScaleCase.bytesBelow(steps.leaderDirectory(fs.admin().status()).resolve("live")) / 1e6;
  }

  /** One hour's work of the snapshot schedules, until the stores have absorbed it. */
  private Result snapshotRound() throws IOException, InterruptedException {
    ResourceUsage before = syncedUsage();
    long startNs = System.nanoTime();
    volumes.schedule();
    await(
        "The schedules have not replaced the oldest snapshots",
        Duration.ofMillis(250),
        () -> volumes.unrotated() == 0);
    double seconds = ScaleCase.secondsSince(startNs);
    costs.awaitRest(JOB_PAUSE);
    awaitQuietMasters();
    ResourceUsage used = syncedUsage().since(before);
    Result round =
        result("snapshot-round")
            .with("s", seconds)
            .with("cluster-cpu-s", used.cpuSeconds())
            .with("written-MB/master", used.disk().writtenBytes() / 1e6 / settings.masters());
    out.accept(round);
    return round;
  }

  /** Lists some directories through the S3 gateway and a mount, which then stay running. */
  private void readThroughGateways(ScaleTree tree) throws IOException {
    List<String> directories = tree.someDirectories(GATEWAY_DIRECTORIES);
    int port = cluster.startGateway(ProcessKind.S3_GATEWAY, "s3");
    AccessKeys.Created key = fs.accessKeys().create("bench", List.of(), false);
    URI url = URI.create("http://127.0.0.1:" + port);
    try (S3Connection s3 =
        new S3Connection(new S3Connection.Endpoint("ashlar", url, key.key().id(), key.secret()))) {
      var _ = s3.get(BUCKET, "delimiter=%2F&list-type=2");
      for (String directory : directories) {
        var _ = s3.get(BUCKET, "list-type=2&prefix=" + directory + "%2F");
      }
    }
    if (Files.isWritable(Path.of("/dev/fuse"))) {
      cluster.mount();
      for (String directory : directories) {
        String path = cluster.mountPoint() + S3Gateway.DEFAULT_ROOT + BUCKET + "/" + directory;
        cluster.execute(List.of("find", path, "-ls"));
      }
    }
  }

  /** The median time of a command as a user sees it, with the start of its JVM. */
  private Result command(String step, int runs, String... arguments) throws IOException {
    List<String> command =
        new ArrayList<>(List.of("sh", "-c", "\"$@\" || [ $? = 1 -a \"$2\" = health ]", "sh"));
    command.add(settings.program());
    command.addAll(List.of(arguments));
    List<Double> seconds = new ArrayList<>();
    for (int i = 0; i < runs; i++) {
      seconds.add(cluster.execute(command).wallSeconds()); // health exits with 1 for a warning
    }
    return result(step).with("s", Parallel.median(seconds));
  }

  private static double latency(Parallel.Operation request) throws IOException {
    return Parallel.run(1, REQUESTS, request).percentileMs(50);
  }

  private void backup() throws IOException, InterruptedException {
    Path file = settings.dir().resolve("metadata.backup");
    out.accept(
        steps
            .command(files, "backup", "metadata", "backup", file.toString(), "--pin=1s")
            .with("MB", Files.size(file) / 1e6));
    Files.delete(file);
  }

  private Result restoreTest() throws IOException, InterruptedException {
    ResourceUsage before = syncedUsage();
    Result test =
        steps
            .command(files, "restore-test", "metadata", "verify")
            .with("archive-MB", fs.admin().archive().bytes() / 1e6)
            .with("written-MB", syncedUsage().since(before).disk().writtenBytes() / 1e6);
    out.accept(test);
    return test;
  }

  private Result idle() throws IOException, InterruptedException {
    awaitQuietMasters();
    ResourceUsage before = syncedUsage();
    long startNs = System.nanoTime();
    Thread.sleep(Duration.ofSeconds(settings.seconds()));
    ResourceUsage used = syncedUsage().since(before);
    double seconds = ScaleCase.secondsSince(startNs);
    Result idle =
        result("idle")
            .with("cluster-%-of-a-core", 100 * used.cpuSeconds() / seconds)
            .with("written-MB/s", used.disk().writtenBytes() / 1e6 / seconds);
    out.accept(idle);
    return idle;
  }

  /**
   * The work of all hosts in a day without clients, with hourly snapshots and a weekly restore
   * test.
   */
  private void day(Result round, Result test, Result idle) {
    double seconds = (double) Duration.ofDays(1).toSeconds();
    double hourlyCpuSeconds =
        round.figure("cluster-cpu-s") + test.figure("cluster-cpu-s") / ROUNDS_PER_WEEK;
    double hourlyMb =
        round.figure("written-MB/master") * settings.masters()
            + test.figure("written-MB") / ROUNDS_PER_WEEK;
    double idleCores = idle.figure("cluster-%-of-a-core") / 100;
    out.accept(
        result("day")
            .with("cpu-s", idleCores * seconds + ROUNDS_PER_DAY * hourlyCpuSeconds)
            .with(
                "written-GB",
                (idle.figure("written-MB/s") * seconds + ROUNDS_PER_DAY * hourlyMb) / 1e3));
  }

  /** Reports the median of {@code --repeat} failovers and restarts, and one power cut. */
  private void restarts() throws IOException, InterruptedException {
    Map<String, List<Result>> runs = new TreeMap<>();
    ScaleCase repeated =
        new ScaleCase(
            settings, cluster, r -> runs.computeIfAbsent(r.name(), _ -> new ArrayList<>()).add(r));
    for (int i = 0; i < settings.repeat(); i++) {
      repeated.failoverAndRestart(fs, files);
    }
    runs.forEach((name, results) -> {
      Result median = Result.of(name);
      for (String figure : results.getFirst().figures().keySet()) {
        median.with(figure, Parallel.median(results.stream().map(r -> r.figure(figure)).toList()));
      }
      out.accept(median);
    });
    MasterRestarts.Stop stop = MasterRestarts.Stop.POWER_CUT;
    out.accept(new MasterRestarts(settings, cluster, fs).measure(stop, result(stop.label())));
  }

  /** Times the start of a rebuild from the moment when the leader lists the disk as failed. */
  private void deadDisk() throws IOException, InterruptedException {
    ClusterStatus before = fs.admin().status();
    ClusterStatus.Disk lost =
        before.disks().stream()
            .max(Comparator.comparingLong(ClusterStatus.Disk::blocks))
            .orElseThrow();
    cluster.destroyDisk(lost.path());
    await(
        "The destroyed disk has not failed",
        POLL,
        () ->
            fs.admin().status().disks().stream()
                .noneMatch(disk -> disk.id() == lost.id() && !disk.state().equals("failed")));
    long verdictNs = System.nanoTime();
    await(
        "No block has been rebuilt",
        POLL,
        () -> fs.admin().status().rebuild().doneBlocks() > before.rebuild().doneBlocks());
    out.accept(
        result("dead-disk")
            .with("lost-blocks", (double) lost.blocks())
            .with("to-first-rebuilt-block-s", ScaleCase.secondsSince(verdictNs))
            .with("health-s", command("health", COMMAND_RUNS, "health").figure("s")));
  }

  private ResourceUsage syncedUsage() throws IOException {
    cluster.sync();
    return cluster.usage();
  }

  /** Waits for the work that follows a reply, such as purges, checkpoints and verification. */
  private void awaitQuietMasters() throws IOException, InterruptedException {
    List<Long> masters = cluster.pids(ProcessKind.MASTER);
    await(
        "The masters have not become idle",
        Duration.ZERO,
        () -> {
          ResourceUsage before = ResourceUsage.of(masters, settings.dir());
          Thread.sleep(CHECKPOINT_INTERVAL);
          double cpuSeconds = ResourceUsage.of(masters, settings.dir()).since(before).cpuSeconds();
          return cpuSeconds < QUIET_CORES * masters.size() * CHECKPOINT_INTERVAL.toSeconds();
        });
  }

  private static void await(String failure, Duration pause, Condition condition)
      throws IOException, InterruptedException {
    long startNs = System.nanoTime();
    while (!condition.holds()) {
      if (System.nanoTime() - startNs > TIMEOUT.toNanos()) {
        throw new IOException(failure + " within " + TIMEOUT.toMinutes() + " minutes");
      }
      Thread.sleep(pause);
    }
  }
}
