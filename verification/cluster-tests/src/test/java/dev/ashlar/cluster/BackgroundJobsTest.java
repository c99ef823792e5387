package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.maintenance.BackgroundReclamation;
import dev.ashlar.maintenance.Maintenance;
import dev.ashlar.maintenance.ScheduledSnapshots;
import dev.ashlar.maintenance.Worker;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import dev.ashlar.protocol.message.WorkShare;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The maintenance jobs, with items that a tenant has made hostile. */
@Tag("extended")
class BackgroundJobsTest {
  private static final String OLD = "auto-20200101-000000";
  private static final long HOUR_MS = 3_600_000;

  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem fs;
  private static final Map<Integer, MasterServer> MASTERS = new TreeMap<>();

  @BeforeAll
  static void start() throws Exception {
    cluster = new InProcessCluster(dir, 3, 3).empty(); // the tests list all volumes
    for (int i = 1; i <= 3; i++) {
      MASTERS.put(i, cluster.startMaster(i));
    }
    cluster.start();
    fs = cluster.connect();
  }

  @AfterAll
  static void stop() {
    fs.close();
    cluster.close();
  }

  @AfterEach
  void endSchedules() throws AshlarException {
    for (TreeReply.Schedule s : fs.snapshots().schedules()) {
      fs.snapshots().schedule(new TreeCommand.SetSchedule(s.directory(), s.volume(), 0, 1));
    }
  }

  private static long schedule(String path, String volume, long everyMs) throws AshlarException {
    long directory = fs.mkdirs(path, 0755).inode();
    fs.snapshots().schedule(new TreeCommand.SetSchedule(directory, volume, everyMs, 1));
    return directory;
  }

  private static List<String> snapshots(long directory) throws AshlarException {
    return fs.snapshots().list(directory).stream().map(TreeReply.Snapshot::name).toList();
  }

  private static ScheduledSnapshots schedules(AshlarFileSystem client) {
    return new ScheduledSnapshots(() -> true, client, RealWorld.INSTANCE);
  }

  private static MasterServer leader() {
    return MASTERS.get(cluster.leader());
  }

  /** The messages with which health reports the failures of a job. */
  private static String failing(String job) throws AshlarException {
    return fs.admin().health().reasons().stream()
        .filter(reason -> reason.code().equals("JOB_FAILING") && reason.message().contains(job))
        .map(HealthReason::message)
        .collect(Collectors.joining("\n"));
  }

  private static Attr put(AshlarFileSystem client, String path) throws IOException {
    try (FileWriter writer = client.stage(path, StageOptions.DEFAULT)) {
      writer.write(ByteBuffer.allocate(20_000));
      return writer.commit();
    }
  }

  @Test
  void reencoderWaitsWithoutFailingWhileAServerIsAbsent() throws Exception {
    cluster.stopServer(3);
    try (Worker _ = startJobs(Duration.ofHours(1))) {
      // A file of one cell might not need the absent server.
      FixtureFiles.put(fs, "narrow", FixtureFiles.bytes(1, 1 << 20), "");
      InProcessCluster.await(
          "the job to see the chunk",
          () ->
              job("re-encoder")
                  .filter(job ->
                      job.progress().stream()
                          .anyMatch(c -> c.name().equals("chunks_left") && c.value() > 0))
                  .isPresent());
      assertEquals("", afterAWholeRound("re-encoder").lastError());
    } finally {
      fs.unlink(Attr.ROOT, "narrow");
      cluster.start();
    }
  }

  @Test
  void compactorCountsItsWorkWithoutFailingWhileAFileWaitsForItsPolicy() throws Exception {
    byte[] content = FixtureFiles.bytes(2, 4 << 20);
    FixtureOutage.putFragmented(fs, "fragmented", content);
    FileHandle sparse =
        fs.open(FixtureFiles.put(fs, "sparse", content, "").inode(), OpenMode.WRITE);
    fs.punchHole(sparse, 1 << 20, 3 << 20);
    fs.release(sparse);
    cluster.stopServer(3);
    try (Worker _ = startJobs(Duration.ofMillis(100))) {
      InProcessCluster.await(
          "the reclaimed chunk to be counted",
          () -> job("compactor").filter(job -> job.progress().getFirst().value() > 0).isPresent());

      assertEquals("", afterAWholeRound("compactor").lastError());
      Compactor own = new Compactor(fs);
      FixtureOutage.reclaim(own);
      assertEquals(Set.of("/fragmented"), own.failures().keySet());
    } finally {
      fs.unlink(Attr.ROOT, "fragmented");
      fs.unlink(Attr.ROOT, "sparse");
      cluster.start();
    }
  }

  private static Worker startJobs(Duration compactEvery) {
    return Maintenance.start(
        new Worker.Settings("worker", cluster.addresses().getFirst(), null, compactEvery));
  }

  private static Optional<JobStatus> job(String name) throws AshlarException {
    return fs.admin().jobs().stream().filter(job -> job.name().equals(name)).findAny();
  }

  private static JobStatus afterAWholeRound(String name) throws Exception {
    long rounds = job(name).orElseThrow().rounds();
    InProcessCluster.await(
        "a whole round", () -> job(name).filter(job -> job.rounds() > rounds + 1).isPresent());
    return job(name).orElseThrow();
  }

  @Test
  void scheduleStaysWithItsDirectoryWhenItsPathBecomesALink() throws Exception {
    long victim = fs.mkdirs("/projects", 0755).inode();
    fs.snapshots().create(victim, OLD);
    long own = schedule("/home/t/d/projects", "", HOUR_MS);
    fs.snapshots().create(own, OLD);
    long home = fs.resolve("/home/t").attr().inode();
    fs.symlink(home, "link", "/");
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
      client.once(
          TreeRequest.ListSchedules.class,
          (_, forward) ->
              forward
                  .get()
                  .thenApplyAsync(reply -> {
                    assertDoesNotThrow(() -> fs.rename(home, "d", home, "link", false, true));
                    return reply;
                  }));
      schedules(client.files()).run();
    }
    assertEquals(List.of(OLD), snapshots(victim));
    assertEquals(1, snapshots(own).size());
    assertNotEquals(List.of(OLD), snapshots(own));
  }

  @Test
  void manySchedulesOfOneTenantDoNotDelayAnotherTenant() throws Exception {
    for (int i = 0; i < 20; i++) {
      schedule("/tenants/busy/" + i, "", Long.MAX_VALUE);
    }
    long quiet = schedule("/tenants/quiet", "", HOUR_MS);
    List<Long> served = new CopyOnWriteArrayList<>();
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
      client.intercept((request, forward) -> {
        if (request instanceof TreeCommand.CreateSnapshot m) {
          served.add(m.directory());
        }
        return forward.get();
      });
      ScheduledSnapshots job = schedules(client.files());
      InProcessCluster.await(
          "all snapshots",
          () -> {
            job.run();
            return Set.copyOf(served).size() == 21;
          });
    }
    assertEquals(1, served.stream().distinct().toList().indexOf(quiet));
  }

  @Test
  void longPathsDoNotOverflowTheListOfSchedules() throws Exception {
    String deep = "/deep" + ("/" + "n".repeat(255)).repeat(190);
    long parent = fs.mkdirs(deep, 0755).inode();
    for (int i = 0; i < 90; i++) {
      long directory = fs.mkdir(parent, "d" + i, 0755).inode();
      fs.snapshots().schedule(new TreeCommand.SetSchedule(directory, "", HOUR_MS, 1));
    }
    List<TreeReply.Schedule> listed = fs.snapshots().schedules();
    assertEquals(90, listed.size());
    assertEquals(deep + "/d0", listed.getFirst().path());
    assertTrue(listed.getLast().path().matches("/deep/n+\\.\\.\\.n+/d89"), listed.getLast().path());
  }

  @Test
  void healthNamesAFailingVolumeWhileTheOthersAreServed() throws Exception {
    VolumeService volumes =
        new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofSeconds(30));
    volumes.create(new VolumeRef("sound", ""), 1 << 20, "");
    long directory = schedule("/.volumes", "sound", HOUR_MS);
    long old = put(fs, "/.volumes/sound@" + OLD).inode();
    fs.setxattr(old, "system.volume.guid", new byte[] {'x'}, false, false);
    fs.mkdir(directory, ".unfinished-directory", 0755);
    VolumeRef garbage = new VolumeRef("garbage", "");
    volumes.create(garbage, 1 << 20, "");
    try (FileHandle log = StoreFixture.leaseLog(fs, garbage)) {
      fs.append(log, ByteBuffer.allocate(StoreFixture.BLOCK));
    }
    put(fs, "/secret");
    fs.symlink(directory, "alias", "/secret");
    schedule("/.volumes", "alias", 1_000);

    try (Worker worker = InProcessCluster.worker(leader())) {
      worker.runOnPrimary("schedule", (files, _) -> schedules(files));
      worker.runOnPrimary(
          "cleaner", (files, _) -> new BackgroundReclamation(files, () -> WorkShare.ALL));
      InProcessCluster.await(
          "health to name both",
          () ->
              failing("schedule").contains("volume alias")
                  && failing("cleaner").contains("volume garbage"));
      InProcessCluster.await(
          "the old snapshot to go", () -> !volumes.names().contains(new VolumeRef("sound", OLD)));
      assertEquals(
          List.of("sound"),
          volumes.names().stream().filter(VolumeRef::isSnapshot).map(VolumeRef::volume).toList());

      volumes.remove(garbage);
      fs.unlink(directory, "alias");
      volumes.create(new VolumeRef("alias", ""), 1 << 20, "");
      InProcessCluster.await(
          "health to recover", () -> (failing("schedule") + failing("cleaner")).isEmpty());
    }
  }

  @Test
  void failingFileDoesNotStopTheCompactionOfItsBatch() throws Exception {
    fs.mkdirs("/compact", 0755);
    List<Long> files = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      files.add(fs.setPolicy(put(fs, "/compact/" + i).inode(), "mirror-3").inode());
    }
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
      client.intercept((request, forward) -> {
        Object query = request instanceof CommittedRequest committed ? committed.query() : request;
        return query instanceof ExtentRequest.GetExtents m && m.inode() == files.get(1)
            ? InterceptedClient.failure(ErrorCode.DATA_LOST, "planted")
            : forward.get();
      });
      Compactor compactor = new Compactor(client.files());
      assertThrows(AshlarException.class, () -> compactor.round(() -> true));
      assertEquals(0, fs.internal().usage(files.get(0)).usage().foreignBytes());
      assertEquals(0, fs.internal().usage(files.get(2)).usage().foreignBytes());
      assertEquals(Set.of("/compact/1"), compactor.failures().keySet());

      client.intercept(InterceptedClient.Interceptor.NONE);
      InProcessCluster.await(
          "a retry", () -> compactor.round(() -> true) >= 0 && compactor.failures().isEmpty());
      assertEquals(0, fs.internal().usage(files.get(1)).usage().foreignBytes());
    }
  }

  @Test
  void jobSurvivesABugAndMovesToTheNextLeader() throws Exception {
    AtomicBoolean broken = new AtomicBoolean(true);
    Map<Integer, Worker> tasks = new TreeMap<>();
    Set<Integer> running = ConcurrentHashMap.newKeySet();
    MASTERS.forEach((number, master) -> {
      tasks.put(number, InProcessCluster.worker(master));
      tasks
          .get(number)
          .runOnPrimary(
              "trial",
              (_, _) ->
                  () -> {
                    if (broken.get()) {
                      throw new IllegalStateException("planted");
                    }
                    running.add(number);
                  });
    });
    try {
      InProcessCluster.await("health to name the job", () -> failing("trial").contains("planted"));
      broken.set(false);
      InProcessCluster.await(
          "health to recover", () -> failing("trial").isEmpty() && !running.isEmpty());

      int first = cluster.leader();
      cluster.stopMaster(first);
      InProcessCluster.await(
          "the job to run on the new leader", () -> running.contains(cluster.leader()));
      InProcessCluster.await(
          "the job to run only there",
          () -> {
            Set<Integer> seen = Set.copyOf(running);
            running.clear();
            return seen.equals(Set.of(cluster.leader()));
          });
      MASTERS.put(first, cluster.startMaster(first));
      cluster.start();
    } finally {
      tasks.values().forEach(Worker::close);
    }
  }
}
