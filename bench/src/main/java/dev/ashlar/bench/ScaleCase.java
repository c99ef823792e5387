package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.message.ClusterStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * Grows one cluster to a tenth of the files and then to all of them, and measures it at both sizes.
 * {@link ReferenceCase} uses the same steps.
 */
@NullMarked
final class ScaleCase {
  static final int DEFAULT_FILES = 10_000_000;

  /** Includes one compaction round. */
  static final int DEFAULT_IDLE_SECONDS = 60;

  private static final Pattern SNAPSHOT_LINE =
      Pattern.compile("wrote a snapshot at index (\\d+), (\\d+) KiB");
  private static final int UNPACKED_FILES = 99;
  private static final int LOOKUPS = 10_000;
  private static final int VERIFIED_FILES = 100;
  private static final Duration COMMAND_TIMEOUT = Duration.ofHours(2);
  private static final Duration MEMORY_POLL = Duration.ofMillis(20);

  private final Settings settings;
  private final BenchCluster cluster;
  private final Consumer<Result> out;
  private final SplittableRandom random = new SplittableRandom(1);

  ScaleCase(Settings settings, BenchCluster cluster, Consumer<Result> out) {
    this.settings = settings;
    this.cluster = cluster;
    this.out = out;
  }

  void run(boolean withFsck) throws IOException, InterruptedException {
    try (AshlarFileSystem fs = connect(cluster)) {
      ScaleTree tree = new ScaleTree(fs, "/scale", UNPACKED_FILES);
      for (int files :
          new TreeSet<>(List.of(Math.ceilDiv(settings.files(), 10), settings.files()))) {
        load(tree, files);
        size(fs.admin().status(), files);
        if (withFsck) {
          out.accept(command(files, "fsck", "fsck"));
        }
        idle(files);
        lookups(tree);
        failoverAndRestart(fs, files);
        for (MasterRestarts.Stop stop : MasterRestarts.Stop.values()) {
          out.accept(
              new MasterRestarts(settings, cluster, fs).measure(stop, result(files, stop.label())));
        }
        verify(tree);
      }
    }
  }

  /** Returns a client that does not pack small files by itself. */
  static AshlarFileSystem connect(BenchCluster cluster) throws IOException {
    ClientConfig config = ClientConfig.of(cluster.address());
    return AshlarFileSystem.connect(config.withPacking(0, config.packFiles()));
  }

  void verify(ScaleTree tree) throws IOException {
    for (int i = 0; i < VERIFIED_FILES; i++) {
      tree.verify(random.nextInt(tree.files()));
    }
  }

  static Result result(int files, String name) {
    return Result.of("scale " + files + " " + name);
  }

  static double secondsSince(long startNs) {
    return (System.nanoTime() - startNs) / 1e9;
  }

  void load(ScaleTree tree, int files) throws IOException {
    int added = files - tree.files();
    ResourceUsage before = cluster.usage();
    Set<Long> copiesBefore = snapshotBytes().keySet();
    long start = System.nanoTime();
    tree.growTo(files);
    double seconds = secondsSince(start);
    out.accept(
        result(files, "load")
            .with("s", seconds)
            .with("files/s", added / seconds)
            .with("cluster-cpu-us/file", cluster.usage().since(before).cpuSeconds() * 1e6 / added));
    Map<Long, Long> copies = snapshotBytes();
    copies.keySet().removeAll(copiesBefore);
    out.accept(
        result(files, "snapshots")
            .with("copies", copies.size())
            .with(
                "copied-bytes/added-file",
                (double) copies.values().stream().mapToLong(b -> b).sum() / added));
  }

  /** The size of each copy that the first master has made of its store, by log index. */
  private Map<Long, Long> snapshotBytes() throws IOException {
    Map<Long, Long> sizes = new HashMap<>();
    for (String name : List.of("master-1.log.1", "master-1.log")) {
      Path log = settings.dir().resolve("logs").resolve(name);
      if (Files.exists(log)) {
        SNAPSHOT_LINE
            .matcher(Files.readString(log))
            .results()
            .forEach(line ->
                sizes.put(Long.parseLong(line.group(1)), Long.parseLong(line.group(2)) << 10));
      }
    }
    return sizes;
  }

  void size(ClusterStatus status, int files) throws IOException {
    if (status.files() != files) {
      throw new IOException("The cluster has " + status.files() + " files instead of " + files);
    }
    Path leader = leaderDirectory(status);
    out.accept(
        result(files, "size")
            .with("chunks", chunks(status))
            .with("store-bytes/file", bytesBelow(leader.resolve("live")) / files)
            .with("raft-bytes/file", bytesBelow(leader.resolve("raft")) / files)
            .with(
                "leader-anonymous-MiB",
                ResourceUsage.anonymousMib(cluster.process(status.leader()).pid())));
  }

  Path leaderDirectory(ClusterStatus status) {
    return settings.dir().resolve("masters").resolve(status.leader());
  }

  static double chunks(ClusterStatus status) {
    return (double) status.groups().stream().mapToLong(ClusterStatus.Group::chunks).sum();
  }

  static double bytesBelow(Path directory) throws IOException {
    try (Stream<Path> paths = Files.walk(directory)) {
      return (double) paths.mapToLong(path -> path.toFile().length()).sum();
    }
  }

  /** Linearizable lookups of random files, one at a time, after a warm-up on other files. */
  void lookups(ScaleTree tree) throws IOException {
    int count = Math.min(LOOKUPS, tree.files());
    Parallel.Operation lookup = _ -> tree.lookup(random.nextInt(tree.files()));
    Parallel.run(1, count, lookup);
    out.accept(Parallel.run(1, count, lookup).into(result(tree.files(), "lookup")));
  }

  private void idle(int files) throws IOException, InterruptedException {
    ResourceUsage before = cluster.usage();
    long start = System.nanoTime();
    Thread.sleep(Duration.ofSeconds(settings.seconds()));
    double cpuSeconds = cluster.usage().since(before).cpuSeconds();
    out.accept(
        result(files, "idle").with("cluster-%-of-a-core", 100 * cpuSeconds / secondsSince(start)));
  }

  /** Runs a long command as a user does. It must succeed, so fsck must find the cluster clean. */
  Result command(int files, String step, String... arguments)
      throws IOException, InterruptedException {
    Path log = settings.dir().resolve("logs/" + step + ".log");
    List<String> command = new ArrayList<>(List.of(settings.program()));
    command.addAll(List.of(arguments));
    ResourceUsage before = cluster.usage();
    long start = System.nanoTime();
    Process process = cluster.spawn(command, log);
    double peakMib = 0;
    double cpuSeconds = 0;
    while (!process.waitFor(MEMORY_POLL)) {
      if (System.nanoTime() - start > COMMAND_TIMEOUT.toNanos()) {
        throw new IOException(step + " did not end within " + COMMAND_TIMEOUT.toHours() + " hours");
      }
      peakMib = Math.max(peakMib, peakMib(process));
      cpuSeconds =
          process.info().totalCpuDuration().map(cpu -> cpu.toMillis() / 1e3).orElse(cpuSeconds);
    }
    if (process.exitValue() != 0) {
      throw new IOException(step + " failed: " + Files.readString(log));
    }
    return result(files, step)
        .with("s", secondsSince(start))
        .with(ScaleReport.COMMAND_PEAK, peakMib)
        .with("cluster-cpu-s", cluster.usage().since(before).cpuSeconds())
        .with("cpu-s", cpuSeconds);
  }

  private static double peakMib(Process process) {
    try {
      return ResourceUsage.peakResidentMib(process.pid());
    } catch (IOException _) {
      return 0; // it has just ended
    }
  }

  /** Kills the leader, then starts it again and waits until it takes part in the cluster. */
  void failoverAndRestart(AshlarFileSystem fs, int files) throws IOException, InterruptedException {
    List<Long> oldPids = cluster.pids();
    if (settings.masters() > 1) {
      new FailoverCase(
              settings,
              cluster,
              r -> out.accept(new Result(result(files, r.name()).name(), r.figures())))
          .measureOnce(fs, fs.mkdirs("/failover-" + System.nanoTime(), 0755).inode());
    } else {
      cluster.kill(fs.admin().status().leader()).join();
    }
    long start = System.nanoTime();
    cluster.up();
    double seconds = secondsSince(start);
    List<Long> restarted = cluster.pids().stream().filter(pid -> !oldPids.contains(pid)).toList();
    out.accept(
        result(files, "restart")
            .with("s", seconds)
            .with("master-cpu-s", ResourceUsage.of(restarted, settings.dir()).cpuSeconds()));
  }
}
