package dev.ashlar.launcher.demo;

import dev.ashlar.cli.Durations;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.ProgramInfo;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.fsck.ClusterFsck;
import dev.ashlar.cli.fsck.Fsck;
import dev.ashlar.cli.fsck.FsckReport;
import dev.ashlar.cli.remote.ClusterFiles;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.status.WaitHealthyCommand;
import dev.ashlar.cli.transfer.Get;
import dev.ashlar.cli.transfer.LocalDestination;
import dev.ashlar.cli.transfer.Put;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.launcher.local.LocalCredentials;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.BackgroundCall;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.Restorer;
import dev.ashlar.replication.Trees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Runs the steps of {@code ashlar demo}, and stops at the first failure. Not thread-safe. */
final class Demo {
  private static final int LOST = 3;
  private static final int PARALLEL = 16;
  private static final long POLL_MS = 100;
  private static final long SHOW_NS = 700_000_000;
  private static final Duration REBUILD_LIMIT = Duration.ofMinutes(3);
  private static final Duration PUT_LIMIT = Duration.ofMinutes(2);
  private static final Duration FOREVER = Duration.ofNanos(Long.MAX_VALUE);

  private final DemoCluster cluster;
  private final Terminal terminal;
  private final long startNs = System.nanoTime();
  private int step;
  private boolean lineOpen;

  Demo(DemoCluster cluster, Terminal terminal) {
    this.cluster = cluster;
    this.terminal = terminal;
  }

  /** The source files and their expected digests. */
  private record ExpectedFiles(DemoFiles files, long bytes, Map<String, String> tree, String big) {
    int count() {
      return tree.size() + 1;
    }
  }

  /**
   * Runs all steps.
   *
   * @return whether every check passed
   */
  boolean run() throws InterruptedException {
    try {
      printLine(
          "Ashlar demo in "
              + cluster.dir()
              + ": 3 masters and "
              + DemoCluster.SERVERS
              + " chunk servers, one process each, policy "
              + DemoCluster.POLICY
              + ".");
      printLine("");
      runSteps();
      printLine("");
      printLine(
          "All checks passed in "
              + Durations.human(Duration.ofNanos(System.nanoTime() - startNs))
              + ". Try it yourself: "
              + ProgramInfo.COMMAND
              + " up --processes --detach");
      return true;
    } catch (IOException e) {
      printLine("");
      printLine("FAILED in step " + step + ": " + dev.ashlar.cli.Program.explain(e));
      if ("1".equals(terminal.variable("ASHLAR_DEBUG"))) {
        e.printStackTrace(terminal.err());
      }
      return false;
    }
  }

  private void runSteps() throws IOException, InterruptedException {
    long t = begin("start the cluster" + (cluster.settings().secure() ? " with mutual TLS" : ""));
    BackgroundCall<ExpectedFiles> gathering = new BackgroundCall<>("gather", this::gather);
    cluster.up();
    ExpectedFiles expected = gathering.await(FOREVER).orElseThrow();
    try (AshlarFileSystem fs =
        new LocalCredentials(cluster.directory(), cluster.settings()).connect()) {
      end(
          t,
          "leader "
              + fs.admin().status().leader()
              + ", "
              + fs.admin().status().servers().size()
              + " servers");
      store(fs, expected);
      undelete(fs, expected);
      List<String> victims;
      t = begin("create a thin 1 TiB volume, write to it, snapshot it, overwrite it");
      try (DemoVolume volume = new DemoVolume(fs)) {
        end(t, volume.snapshotAndOverwrite());
        victims = kill(fs);
        t = begin("read the volume and its snapshot with three servers down");
        end(t, volume.verify());
      }
      readBack(fs, expected, "read all files with three servers down", "degraded");
      rebuild(fs, victims);
      failover(fs, expected);
      verify(fs, expected);
    }
  }

  private ExpectedFiles gather() throws IOException {
    DemoFiles files = DemoFiles.gather(cluster.dir().resolve("source"));
    return new ExpectedFiles(
        files,
        DemoFiles.bytes(files.tree()) + Files.size(files.big()),
        DemoFiles.digests(files.tree()),
        DemoFiles.sha256(files.big()));
  }

  private void store(AshlarFileSystem fs, ExpectedFiles expected) throws IOException {
    long t = begin("store the JDK's lib/modules and " + expected.tree.size() + " small files");
    fs.mkdirs("/demo", 0755);
    put(fs, List.of(expected.files.big(), expected.files.tree()), "/demo", silentProgress());
    end(
        t,
        Sizes.human(expected.bytes)
            + ", "
            + Sizes.rate(expected.bytes, System.nanoTime() - t)
            + ", durable");
  }

  private void undelete(AshlarFileSystem fs, ExpectedFiles expected) throws IOException {
    String path = "/demo/tree/jdk";
    long t = begin("snapshot a directory, rm -r " + path + ", and restore it");
    MasterReply.Resolved tree = fs.resolve(path);
    long snapshotStartNs = System.nanoTime();
    TreeReply.Snapshot snapshot = fs.snapshots().create(tree.parent(), "before-rm");
    long snapshotMs = (System.nanoTime() - snapshotStartNs) / 1_000_000;
    String summary = snapshot.path() + "@" + snapshot.name() + " took " + snapshotMs + " ms";
    new Trees(fs, RealWorld.INSTANCE).delete(tree.parent(), tree.name());
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(tree.name()), _ -> {});
    Path source = expected.files.tree().resolve("jdk");
    Path target = Files.createDirectory(cluster.dir().resolve("restored"));
    get(fs, List.of(path), target);
    Map<String, String> restored = DemoFiles.digests(target.resolve("jdk"));
    if (!restored.equals(DemoFiles.digests(source))) {
      throw new FailedException(
          "The restored tree differs from the data stored: compare " + target + " with " + source);
    }
    LocalFiles.delete(target);
    end(t, summary + "; " + restored.size() + " files are back, identical (SHA-256)");
  }

  private Progress silentProgress() {
    return Progress.start("demo", terminal.unwatched());
  }

  private static void put(AshlarFileSystem fs, List<Path> sources, String remote, Progress progress)
      throws IOException {
    List<String> errors = new ArrayList<>();
    Tasks tasks = new Tasks(PARALLEL, errors::add);
    ClusterFiles files = new ClusterFiles(fs);
    new Put(files, tasks, PARALLEL, progress, StageOptions.DEFAULT)
        .copy(
            sources.stream().map(Path::toString).toList(),
            Destination.of(files, remote, false),
            true);
    requireSuccess("put", tasks, errors);
  }

  private void get(AshlarFileSystem fs, List<String> sources, Path target) throws IOException {
    List<String> errors = new ArrayList<>();
    Tasks tasks = new Tasks(PARALLEL, errors::add);
    try (Get get = new Get(new ClusterFiles(fs), tasks, silentProgress())) {
      get.copy(sources, LocalDestination.of(target.toString()), true);
    }
    requireSuccess("get", tasks, errors);
  }

  private static void requireSuccess(String command, Tasks tasks, List<String> errors)
      throws FailedException {
    if (tasks.failures() > 0) {
      throw new FailedException(
          command + ": " + errors.getFirst() + " (" + tasks.failures() + " failures)");
    }
  }

  private List<String> kill(AshlarFileSystem fs) throws IOException {
    List<String> victims =
        fs.admin().status().disks().stream()
            .sorted(Comparator.comparingLong(ClusterStatus.Disk::blocks).reversed())
            .limit(LOST)
            .map(ClusterStatus.Disk::server)
            .sorted()
            .toList();
    long t = begin("kill -9 " + String.join(", ", victims) + " at once");
    for (String victim : victims) {
      cluster.kill(victim);
    }
    end(t, "gone");
    return victims;
  }

  private void readBack(
      AshlarFileSystem fs, ExpectedFiles expected, String description, String name)
      throws IOException {
    long t = begin(description);
    Path target = Files.createDirectory(cluster.dir().resolve(name));
    get(fs, List.of("/demo/modules", "/demo/tree"), target);
    long elapsedNs = System.nanoTime() - t;
    if (!DemoFiles.digests(target.resolve("tree")).equals(expected.tree)
        || !DemoFiles.sha256(target.resolve("modules")).equals(expected.big)) {
      throw new FailedException(
          "The data read differs from the data stored: compare "
              + target
              + " with "
              + expected.files);
    }
    LocalFiles.delete(target);
    end(
        t,
        expected.count() + " files identical (SHA-256), " + Sizes.rate(expected.bytes, elapsedNs));
  }

  private void rebuild(AshlarFileSystem fs, List<String> victims)
      throws IOException, InterruptedException {
    String lost = victims.getLast();
    ClusterStatus.Disk disk =
        fs.admin().status().disks().stream()
            .filter(d -> d.server().equals(lost))
            .findFirst()
            .orElseThrow(() -> new FailedException("The disk of " + lost + " is not listed"));
    long t =
        begin(
            String.join(", ", victims.subList(0, victims.size() - 1))
                + " come back; "
                + lost
                + "'s disk directory is destroyed");
    LocalFiles.delete(cluster.directory().disk(lost, 1));
    cluster.up();
    end(t, disk.blocks() + " blocks, " + Sizes.human(disk.usedBytes()) + " permanently lost");
    t = begin("rebuild");
    ClusterStatus whole = awaitFullRedundancy(fs, disk, t);
    long elapsedNs = System.nanoTime() - t;
    ClusterStatus.Rebuild r = whole.rebuild();
    if (disk.blocks() > 0 && r.doneBlocks() == 0) {
      throw new FailedException("The masters report full redundancy, but nothing was rebuilt");
    }
    end(
        t,
        r.doneBlocks()
            + " blocks, "
            + Sizes.human(r.doneBytes())
            + ", "
            + Sizes.rate(r.doneBytes(), elapsedNs)
            + " with detection; "
            + whole.redundancy().whole()
            + " chunks fully redundant");
  }

  private ClusterStatus awaitFullRedundancy(
      AshlarFileSystem fs, ClusterStatus.Disk lost, long sinceNs)
      throws IOException, InterruptedException {
    long shown = System.nanoTime();
    while (true) {
      long elapsedMs = (System.nanoTime() - sinceNs) / 1_000_000;
      ClusterStatus s = fs.admin().status();
      boolean noticed =
          s.disks().stream().noneMatch(d -> d.id() == lost.id() && d.state().equals("up"));
      String missing = WaitHealthyCommand.missing(s, elapsedMs);
      if (noticed && missing.isEmpty()) {
        return s;
      }
      if (System.nanoTime() - sinceNs > REBUILD_LIMIT.toNanos()) {
        throw new FailedException(
            "Still degraded after " + Durations.human(REBUILD_LIMIT) + ": " + missing);
      }
      if (noticed && System.nanoTime() - shown > SHOW_NS) {
        shown = System.nanoTime();
        printLine("       " + missing);
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MS);
    }
  }

  /** Kills the leader during a put, which must still succeed. */
  private void failover(AshlarFileSystem fs, ExpectedFiles expected)
      throws IOException, InterruptedException {
    String leader = fs.admin().status().leader();
    long t = begin("kill -9 the leading master, " + leader + ", in the middle of a put");
    long size = Files.size(expected.files.big());
    Progress progress = silentProgress();
    BackgroundCall<Boolean> put =
        new BackgroundCall<>(
            "put",
            () -> {
              put(fs, List.of(expected.files.big()), "/demo/again", progress);
              return true;
            });
    do {
      if (put.await(Duration.ofMillis(1)).isPresent()) {
        throw new FailedException("The put was over before the leader could be killed");
      }
      if (System.nanoTime() - t > PUT_LIMIT.toNanos()) {
        throw new FailedException("The put makes no progress");
      }
    } while (progress.doneBytes() < size / 3);
    cluster.kill(leader);
    var _ = put.await(FOREVER);
    Attr stored = fs.resolve("/demo/again").attr();
    if (stored.size() != size) {
      throw new FailedException("/demo/again has " + stored.size() + " bytes instead of " + size);
    }
    end(t, "the put succeeded; new leader " + fs.admin().status().leader());
    t = begin(leader + " comes back");
    cluster.up();
    end(t, "3 masters");
  }

  private void verify(AshlarFileSystem fs, ExpectedFiles expected) throws IOException {
    long t = begin("fsck --verify: every byte on every disk, parity against data");
    List<String> problems = new ArrayList<>();
    try (ClusterFsck blocks = new ClusterFsck(fs);
        Fsck fsck =
            new Fsck(blocks, silentProgress(), p -> problems.add(p.path() + " " + p.detail()))) {
      FsckReport report = fsck.run("/", null, true);
      if (!report.clean()) {
        throw new FailedException(
            "fsck found " + report.counts() + ", first: " + problems.getFirst());
      }
      end(
          t,
          report.files()
              + " files, "
              + report.chunks()
              + " chunks, "
              + Sizes.human(report.verifiedBytes())
              + " read, clean");
    }
    readBack(fs, expected, "read everything once more", "final");
    t = begin("read the file that was written during the failover");
    Path secondCopy = cluster.dir().resolve("again");
    get(fs, List.of("/demo/again"), secondCopy);
    if (!DemoFiles.sha256(secondCopy).equals(expected.big)) {
      throw new FailedException("/demo/again differs from its source");
    }
    end(t, "identical (SHA-256)");
  }

  private long begin(String description) {
    step++;
    terminal.out().printf("%3d. %-74s ", step, description);
    terminal.out().flush();
    lineOpen = true;
    return System.nanoTime();
  }

  private void end(long sinceNs, String figures) {
    terminal
        .out()
        .printf(lineOpen ? "%6.1f s%n" : "%86.1f s%n", (System.nanoTime() - sinceNs) / 1e9);
    lineOpen = false;
    printLine("       " + figures);
  }

  private void printLine(String line) {
    if (lineOpen) {
      terminal.out().println();
      lineOpen = false;
    }
    terminal.out().println(line);
    terminal.out().flush();
  }
}
