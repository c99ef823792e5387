package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.maintenance.ScheduledSnapshots;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeCommand.ConfigureSchedule;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The schedule commands, and the leader's job on a wall clock that the test sets. */
@Tag("extended")
class ScheduleTest {
  private static final long HOUR_MS = 3_600_000;

  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem fs;
  private static VolumeService volumes;
  private ScheduledSnapshots job;
  private long wallMs;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3);
    cluster.start();
    fs = cluster.connect();
    volumes = new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofSeconds(30));
  }

  @AfterAll
  static void stop() {
    fs.close();
    cluster.close();
  }

  @BeforeEach
  void startJob() {
    World world =
        (World)
            Proxy.newProxyInstance(
                World.class.getClassLoader(),
                new Class<?>[] {World.class},
                (_, method, arguments) ->
                    method.getName().equals("wallMs")
                        ? wallMs
                        : method.invoke(RealWorld.INSTANCE, arguments));
    job = new ScheduledSnapshots(() -> true, fs, world);
  }

  @AfterEach
  void endSchedules() throws IOException {
    for (TreeReply.Schedule s : fs.snapshots().schedules()) {
      fs.snapshots().schedule(new TreeCommand.SetSchedule(s.directory(), s.volume(), 0, 1));
    }
  }

  private void runAt(String... times) throws IOException {
    for (String time : times) {
      wallMs = Instant.parse(time + ":00Z").toEpochMilli();
      job.run();
      assertEquals(Set.of(), Set.copyOf(job.failures().values()));
    }
  }

  private static String ashlar(String words) {
    return cluster.run(words.split(" ", -1)).mustSucceed().out();
  }

  private static List<ConfigureSchedule> schedules() throws IOException {
    return fs.snapshots().scheduleDetails().stream()
        .map(TreeReply.ScheduleDetails::settings)
        .toList();
  }

  private static List<String> names(long directory) throws IOException {
    return fs.snapshots().list(directory).stream().map(TreeReply.Snapshot::name).toList();
  }

  @Test
  void onlyAnExplicitLimitRemovesSnapshotsAndTheCommandCountsThem() throws IOException {
    long directory = fs.mkdirs("/long", 0755).inode();
    for (int day = 1; day <= 30; day++) {
      fs.snapshots().create(directory, "auto-202001%02d-000000".formatted(day));
    }
    assertFalse(ashlar("snapshot schedule /long --retain 24h").contains("removed"));
    ashlar("snapshot schedule /long --off");
    ashlar("snapshot schedule /long --every 1d");
    runAt("2020-01-31T00:00");
    assertEquals(31, names(directory).size());
    ashlar("snapshot schedule /long --retain 2m --lock 1h");
    ashlar("snapshot schedule /long --every 1h");
    assertEquals(
        List.of(new ConfigureSchedule(directory, "", HOUR_MS, 31, "2m", HOUR_MS)), schedules());
    fs.snapshots().hold(directory, "auto-20200105-000000", "backup", "");
    String output = ashlar("snapshot schedule /long --keep 20 --lock none");
    assertTrue(output.contains("9 of its 31 snapshots will be removed"), output);
    runAt("2020-01-31T00:30");
    assertEquals(22, names(directory).size());
    assertEquals(
        List.of("auto-20200101-000000", "auto-20200105-000000", "auto-20200112-000000"),
        names(directory).subList(0, 3));
  }

  @Test
  void oldSetScheduleCommandKeepsTheRetentionAndTheLock() throws IOException {
    long directory = fs.mkdirs("/released", 0755).inode();
    fs.snapshots().configure(new ConfigureSchedule(directory, "", HOUR_MS, 1, "30d", HOUR_MS));
    fs.snapshots().schedule(new TreeCommand.SetSchedule(directory, "", 2 * HOUR_MS, 24));
    assertEquals(
        List.of(new ConfigureSchedule(directory, "", 2 * HOUR_MS, 24, "30d", HOUR_MS)),
        schedules());
    assertEquals(54, fs.snapshots().schedules().getFirst().keep());
  }

  @Test
  void refusesAScheduleThatCannotBeFollowed() throws IOException {
    fs.mkdirs("/refused", 0755);
    for (String options : List.of("--every 5m --lock 7d", "--every 4w --lock 400d", "--keep 3")) {
      assertNotEquals(
          0, cluster.run(("snapshot schedule /refused " + options).split(" ", -1)).exit());
    }
    assertEquals(List.of(), schedules());
  }

  @Test
  void scheduleContinuesAfterItsClockWasAheadAndLosesNoPeriod() throws IOException {
    long directory = fs.mkdirs("/clock", 0755).inode();
    fs.snapshots().configure(new ConfigureSchedule(directory, "", HOUR_MS, 1, "2m", 0));
    runAt(
        "2020-01-01T00:00",
        "2020-02-01T00:00",
        "2999-01-01T00:00",
        "2020-02-01T00:30",
        "2020-02-01T01:00");
    assertEquals(
        List.of(
            "auto-20200101-000000",
            "auto-20200201-000000",
            "auto-29990101-000000",
            "auto-20200201-010000"),
        names(directory));
  }

  @Test
  void lockedSnapshotsAreKeptBeyondTheKeepCount() throws IOException {
    long directory = fs.mkdirs("/locked", 0755).inode();
    VolumeRef volume = new VolumeRef("locked", "");
    volumes.create(volume, 1 << 20, "");
    ashlar("snapshot schedule /locked --every 1h --keep 1 --lock 1d");
    ashlar("volume schedule locked --every 1h --keep 1 --lock 1d");
    Set<String> expected = Set.of("auto-20200101-000000", "auto-20200101-010000");
    for (String time : List.of("2020-01-01T00:00", "2020-01-01T01:00")) {
      runAt(time, time); // a slow run may stop before the second schedule
    }
    assertEquals(expected, fs.snapshots().protections(directory).keySet());
    assertEquals(expected, volumes.protections(volume).keySet());
  }

  @Test
  void scheduleThatCannotLockStillTakesItsSnapshotsAndReportsIt() throws IOException {
    long directory = fs.mkdirs("/unlockable", 0755).inode();
    fs.snapshots().configure(new ConfigureSchedule(directory, "", HOUR_MS, 1, "none", HOUR_MS));
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
      client.intercept((request, forward) ->
          request instanceof TreeCommand.CreateLockedSnapshot
                  || request instanceof TreeCommand.LockSnapshot
              ? CompletableFuture.failedFuture(
                  new AshlarException(ErrorCode.INVALID, "above --max-lock"))
              : forward.get());
      ScheduledSnapshots refused =
          new ScheduledSnapshots(() -> true, client.files(), RealWorld.INSTANCE);
      refused.run();
      assertEquals(1, names(directory).size());
      assertEquals(Set.of("/unlockable"), refused.failures().keySet());
    }
  }

  @Test
  void scheduleStaysWithItsVolumeAndNotWithTheName() throws IOException {
    VolumeRef volume = new VolumeRef("second", "");
    VolumeRef snapshot = new VolumeRef("second", "s");
    volumes.create(new VolumeRef("first", ""), 1 << 20, "");
    long directory = fs.resolve("/.volumes").attr().inode();
    fs.snapshots().configure(new ConfigureSchedule(directory, "first", HOUR_MS, 1, "7d", 0));
    volumes.rename(new VolumeRef("first", ""), volume);
    volumes.snapshot(snapshot);
    volumes.rollback(snapshot);
    assertEquals(
        List.of(new ConfigureSchedule(directory, "second", HOUR_MS, 1, "7d", 0)), schedules());
    volumes.remove(snapshot);
    volumes.remove(volume);
    volumes.create(volume, 1 << 20, "");
    assertEquals(List.of(), schedules());
  }
}
