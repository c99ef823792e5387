package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ClusterStatus.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.NullMarked;

/**
 * Fills every disk to about {@code --size}, then deletes three disks under their running servers,
 * one after the other. Two are rebuilt on an idle cluster with a cold page cache; the first of them
 * includes the JIT warm-up of every process. The third is rebuilt while a client reads a file in a
 * loop. A rebuild is timed from the moment the leader lists the disk as failed until redundancy is
 * complete.
 */
@NullMarked
final class RebuildCase {
  private static final String DIRECTORY = "/rebuild";
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long TIMEOUT_SECONDS = 300;

  /** Gets to warm up the client and the page cache, and again to measure the undisturbed rate. */
  private static final int GETS = 5;

  private final Settings settings;
  private final BenchCluster cluster;
  private final Consumer<Result> out;
  private final List<String> serversWithoutDisk = new ArrayList<>();

  /** Summed over all polls, because each leader counts from zero. */
  private long rebuiltBytes;

  private long leaderBytes;
  private long term;

  /** The longest time without a heartbeat from a chunk server, as the leader saw it. */
  private long longestSilenceMs;

  /** A few seconds of client work. */
  interface Load {
    /** Returns the rate of the work. */
    double run() throws IOException, InterruptedException;
  }

  /** Runs between two polls of the cluster's status. */
  private interface Activity {
    void run() throws IOException;
  }

  RebuildCase(Settings settings, BenchCluster cluster, Consumer<Result> out) {
    this.settings = settings;
    this.cluster = cluster;
    this.out = out;
  }

  void run(Path source) throws IOException {
    Policy policy = Policy.parse(settings.policy());
    int spareServers = settings.servers() - policy.width();
    cluster.run("mkdir", DIRECTORY);
    for (int i = 0; i < settings.servers() * policy.k() / policy.width(); i++) {
      cluster.run("put", source.toString(), DIRECTORY + "/" + i);
    }
    try (AshlarFileSystem files = cluster.connect()) {
      rebuildIdle("rebuild of a lost disk, first", files, spareServers < 1);
      rebuildIdle("rebuild of a lost disk", files, spareServers < 2);
      rebuildDuringGets(files, spareServers < 3);
    }
    cluster.run("rm", "-r", "--no-snapshot", DIRECTORY);
    replaceDisks();
  }

  private void rebuildIdle(String name, AshlarFileSystem files, boolean needsNewDisk)
      throws IOException {
    cluster.sync();
    cluster.dropCaches();
    poll(files);
    long rebuiltBefore = rebuiltBytes;
    loseFullestDisk(files, needsNewDisk);
    long startNs = System.nanoTime();
    long firstTerm = term;
    ResourceUsage before = cluster.usage();
    long bytes = awaitRebuild(files, rebuiltBefore, RebuildCase::sleep);
    double seconds = (System.nanoTime() - startNs) / 1e9;
    ResourceUsage used = cluster.usage().since(before);
    out.accept(
        Result.of(name)
            .with("MB/s", bytes / 1e6 / seconds)
            .with("s", seconds)
            .with("cpu-s/GiB", used.cpuSeconds() * (1 << 30) / bytes)
            .with("lost-MiB", (double) bytes / (1 << 20))
            .with("wire-MiB", (double) used.wireBytes() / (1 << 20))
            .with("elections", (double) (term - firstTerm))
            .with("flushes", (double) used.disk().flushes()));
  }

  private void rebuildDuringGets(AshlarFileSystem files, boolean needsNewDisk) throws IOException {
    getRate(files);
    double baselineRate = getRate(files);
    poll(files);
    long rebuiltBefore = rebuiltBytes;
    loseFullestDisk(files, needsNewDisk);
    // Gets before the first rebuilt block would count as disturbed without being so.
    await(files, _ -> rebuiltBytes > rebuiltBefore, () -> get(files, new TransferMeter()));
    long early = rebuiltBytes - rebuiltBefore;
    TransferMeter flow = new TransferMeter();
    long bytes = awaitRebuild(files, rebuiltBefore, () -> get(files, flow)) - early;
    double seconds = flow.end().seconds();
    double rate = flow.bytes() / 1e6 / seconds;
    out.accept(
        Result.of("get during a rebuild")
            .with("MB/s", rate)
            .with("undisturbed-MB/s", baselineRate)
            .with("ratio", rate / baselineRate)
            .with("rebuild-MB/s", bytes / 1e6 / seconds)
            .with("s", seconds));
  }

  /** Replaces a disk with the data that the cluster has now, and times the rebuild. */
  Result replaceDisk(String name) throws IOException {
    try (AshlarFileSystem files = cluster.connect()) {
      startReplacement(files);
      return finishReplacement(name, files);
    }
  }

  /** Like {@link #replaceDisk(String)}, and compares a load before and during the rebuild. */
  Result replaceDisk(String name, String unit, Load load) throws IOException, InterruptedException {
    double undisturbed = load.run();
    try (AshlarFileSystem files = cluster.connect()) {
      startReplacement(files);
      FutureTask<Result> rebuild = new FutureTask<>(() -> finishReplacement(name, files));
      Thread.ofPlatform().daemon().name("bench-rebuild").start(rebuild);
      List<Double> rates = new ArrayList<>();
      while (rates.isEmpty() || !rebuild.isDone()) {
        double rate = load.run();
        if (rates.isEmpty() || !rebuild.isDone()) { // the last run was partly undisturbed
          rates.add(rate);
        }
      }
      double rate = rates.stream().mapToDouble(r -> r).average().orElseThrow();
      return rebuild.get().with("client-" + unit, rate).with("ratio", rate / undisturbed);
    } catch (ExecutionException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /** Returns when the first block is rebuilt, so that the restart of the server does not count. */
  void startReplacement(AshlarFileSystem files) throws IOException {
    poll(files);
    long rebuiltBefore = rebuiltBytes;
    loseFullestDisk(files, true);
    await(files, _ -> rebuiltBytes > rebuiltBefore, RebuildCase::sleep);
  }

  Result finishReplacement(String name, AshlarFileSystem files) throws IOException {
    long startNs = System.nanoTime();
    long firstTerm = term;
    long early = rebuiltBytes;
    longestSilenceMs = 0;
    awaitRebuild(files, 0, RebuildCase::sleep);
    double seconds = (System.nanoTime() - startNs) / 1e9;
    return Result.of(name)
        .with("MB/s", (rebuiltBytes - early) / 1e6 / seconds)
        .with("s", seconds)
        .with("elections", (double) (term - firstTerm))
        .with("longest-silence-s", longestSilenceMs / 1e3);
  }

  private static double getRate(AshlarFileSystem files) throws IOException {
    TransferMeter flow = new TransferMeter();
    for (int i = 0; i < GETS; i++) {
      get(files, flow);
    }
    return flow.bytes() / 1e6 / flow.end().seconds();
  }

  private static void get(AshlarFileSystem files, TransferMeter flow) throws IOException {
    try (FileReader reader = files.reader(DIRECTORY + "/0")) {
      reader.transferTo(flow);
    }
  }

  /**
   * Returns when the leader knows of the loss.
   *
   * @param needsNewDisk whether the remaining disks are too few for the policy
   */
  private void loseFullestDisk(AshlarFileSystem files, boolean needsNewDisk) throws IOException {
    Disk lost =
        await(files, s -> s.disks().stream().anyMatch(d -> d.blocks() > 0), RebuildCase::sleep)
            .disks()
            .stream()
            .filter(d -> d.state().equals("up"))
            .max(Comparator.comparingLong(Disk::blocks))
            .orElseThrow();
    cluster.destroyDisk(lost.path());
    serversWithoutDisk.add(lost.server());
    if (needsNewDisk) {
      replaceDisks();
    }
    await(
        files,
        s -> s.disks().stream().noneMatch(d -> d.id() == lost.id() && !d.state().equals("failed")),
        RebuildCase::sleep);
  }

  /** Restarts the servers that lost their disk, which then format a new one. */
  private void replaceDisks() throws IOException {
    for (String server : serversWithoutDisk) {
      cluster.kill(server).join();
    }
    serversWithoutDisk.clear();
    cluster.up();
  }

  /** Returns the bytes rebuilt. */
  private long awaitRebuild(AshlarFileSystem files, long rebuiltBefore, Activity activity)
      throws IOException {
    Predicate<ClusterStatus> complete =
        s ->
            rebuiltBytes > rebuiltBefore
                && s.redundancy().missingBlocks() == 0
                && s.redundancy().whole() == s.redundancy().chunks();
    await(files, complete, activity);
    return rebuiltBytes - rebuiltBefore;
  }

  private ClusterStatus await(
      AshlarFileSystem files, Predicate<ClusterStatus> condition, Activity activity)
      throws IOException {
    long startNs = System.nanoTime();
    while (System.nanoTime() - startNs < TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS)) {
      activity.run();
      long before = rebuiltBytes;
      ClusterStatus status = poll(files);
      if (condition.test(status)) {
        return status;
      }
      if (rebuiltBytes > before) {
        startNs = System.nanoTime();
      }
    }
    throw new IOException("The rebuild made no progress for " + TIMEOUT_SECONDS + " s");
  }

  private ClusterStatus poll(AshlarFileSystem files) throws IOException {
    ClusterStatus status = files.admin().status();
    rebuiltBytes += status.rebuild().doneBytes() - (status.term() == term ? leaderBytes : 0);
    leaderBytes = status.rebuild().doneBytes();
    term = status.term();
    status.servers().forEach(s -> longestSilenceMs = Math.max(longestSilenceMs, s.silentMs()));
    return status;
  }

  private static void sleep() {
    LockSupport.parkNanos(POLL_NS);
  }
}
