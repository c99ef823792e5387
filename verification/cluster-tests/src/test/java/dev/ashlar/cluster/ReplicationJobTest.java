package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.job.ReplicationJob;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.replica.VolumeReplica;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The snapshots, holds and locks of {@code ashlar replicate} between two sites. */
@Tag("extended")
class ReplicationJobTest {
  private static final int BYTES = 8_192;

  @TempDir static Path dir;
  private static Site first;
  private static Site second;
  private static int names;

  @BeforeAll
  static void start() throws IOException {
    first = new Site(Files.createDirectory(dir.resolve("first")));
    second = new Site(Files.createDirectory(dir.resolve("second")));
    first.startVolumeJob();
    second.startVolumeJob();
  }

  @AfterAll
  static void stop() {
    try (var _ = first) {
      second.close();
    }
  }

  /** A directory with one file, or a volume. */
  private record Data(Site site, boolean volume, String name) {
    static Data create(boolean volume) throws IOException {
      Data data = new Data(first, volume, (volume ? "n" : "/n") + ++names);
      if (volume) {
        first.volumes.create(VolumeRef.parse(data.name), 1 << 20, "");
      } else {
        first.fs.mkdirs(data.name, 0755);
      }
      data.write(1);
      return data;
    }

    Data at(Site other, String suffix) {
      return new Data(other, volume, name + suffix);
    }

    Replica replica() {
      return volume
          ? new VolumeReplica(site.volumes, new VolumeRef(name, ""), _ -> {})
          : new DirectoryReplica(site.fs, RealWorld.INSTANCE, name, _ -> {});
    }

    String command(String options) {
      return "replicate " + (volume ? "--volume " : "") + name + options;
    }

    String command(Data copy, String options) {
      return command(copy.site.target() + " --as " + copy.name + " " + options);
    }

    String replicate(Data copy, String options) {
      return site.run(command(copy, options)).text();
    }

    void promote() {
      site.administer("promote " + (volume ? "--volume " : "") + name);
    }

    void write(int seed) throws IOException {
      ByteBuffer bytes = ByteBuffer.wrap(FixtureFiles.bytes(seed, BYTES));
      if (volume) {
        try (AttachedVolume device =
            site.volumes.attach(VolumeRef.parse(name), () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
          device.write(0, bytes);
        }
      } else {
        try (FileWriter writer = site.fs.stage(name + "/file", StageOptions.DEFAULT)) {
          writer.write(bytes);
          writer.commit();
        }
      }
    }

    /** Checks the content of a snapshot, or the live content if the name is empty. */
    void expect(String snapshot, int seed) throws IOException {
      assertArrayEquals(FixtureFiles.bytes(seed, BYTES), read(snapshot));
    }

    boolean has(int seed) throws IOException {
      return Arrays.equals(FixtureFiles.bytes(seed, BYTES), read(snapshots("replica-").getLast()));
    }

    private byte[] read(String snapshot) throws IOException {
      ByteBuffer bytes = ByteBuffer.allocate(BYTES);
      if (volume) {
        try (AttachedVolume device =
            site.volumes.attachReadOnly(
                new VolumeRef(name, snapshot), () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
          device.read(0, bytes);
        }
      } else {
        try (FileReader reader =
            site.fs.reader(
                name + (snapshot.isEmpty() ? "" : "/.snapshots/" + snapshot) + "/file")) {
          reader.read(0, bytes);
        }
      }
      return bytes.array();
    }

    List<String> snapshots(String prefix) throws IOException {
      return replica().snapshots().stream()
          .map(Replica.Point::name)
          .filter(each -> each.startsWith(prefix))
          .toList();
    }

    List<String> holders() throws IOException {
      return replica().protector().protections().values().stream()
          .flatMap(each -> each.holders().stream())
          .toList();
    }

    List<String> locked() throws IOException {
      return replica().protector().protections().entrySet().stream()
          .filter(each -> each.getValue().lockedUntilMs() != 0)
          .map(each -> each.getKey())
          .sorted()
          .toList();
    }

    void releaseAll() throws IOException {
      Replica.Protector protector = replica().protector();
      for (var each : protector.protections().entrySet()) {
        for (String holder : each.getValue().holders()) {
          protector.release(replica().named(each.getKey()), holder);
        }
      }
    }

    /** Releases and removes every snapshot that it can. */
    void destroyHistory() throws IOException {
      releaseAll();
      for (Replica.Point point : replica().snapshots()) {
        try {
          replica().remove(point);
        } catch (AshlarException e) {
          assertTrue(Snapshots.isProtected(e) || e.code() == ErrorCode.NOT_FOUND, e::toString);
        }
      }
    }
  }

  @Test
  @Tag("slow")
  void jobsOfAFanOutAndAChainKeepEachOthersSnapshots() throws IOException {
    Data source = Data.create(false);
    Data copy = source.at(second, "");
    Data seeded = source.at(second, "-seeded");
    Data chained = source.at(first, "-chained");
    source.replicate(copy, "--keep 2");
    String base = source.snapshots("").getFirst();
    byte[] seed = first.run("send " + source.name + "@" + base).out();
    second.run("receive " + seeded.name, seed);
    first.run("receive " + chained.name, seed);
    for (int round = 2; round <= 3; round++) {
      source.write(round);
      source.replicate(seeded, "--keep 1");
      copy.replicate(chained, "--keep 1");
      source.replicate(copy, "");
    }
    seeded.expect("", 3);
    copy.expect("", 3);
    chained.expect("", 2);
    assertEquals(
        List.of(2, 3, 1, 1),
        List.of(
            source.snapshots("").size(),
            copy.snapshots("").size(),
            seeded.snapshots("").size(),
            chained.snapshots("").size()));
    assertTrue(
        first
            .refused("snapshot rm " + source.name + "@" + source.snapshots("").getLast())
            .contains("replication-to-"));
  }

  @Test
  void deletionAtTheCopyAfterTheLastFetchOfAFailbackIsNotUndoneSilently() throws IOException {
    Data source = Data.create(false);
    Data copy = source.at(second, "");
    source.replicate(copy, "");
    copy.promote();
    copy.replicate(source, "--force");
    second.fs.unlink(second.fs.resolve(copy.name).attr().inode(), "file");
    source.promote();
    assertTrue(first.refused(source.command(copy, "")).contains("--force"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void failoverAndFailbackKeepTheSettingsAndLeaveNothingBehind(boolean volume) throws IOException {
    Data source = Data.create(volume);
    Data copy = source.at(second, "");
    source.replicate(copy, "--keep 3");
    source.replicate(copy, "");
    List<String> history = copy.snapshots("");
    source.write(2);
    copy.promote();
    copy.write(3);
    assertTrue(second.refused(copy.command(source, "")).contains("--force"));
    assertEquals(history, copy.snapshots(""));

    copy.replicate(source, "--force --keep 1");
    source.expect("", 3);
    source.expect(source.snapshots("before-restore-").getFirst(), 2);
    assertTrue(copy.snapshots("").containsAll(history));
    source.promote();

    source.write(4);
    source.replicate(copy, "");
    source.replicate(copy, "");
    copy.expect("", 4);
    String prefix = history.getFirst().substring(0, "replica-12345678-".length());
    assertEquals(3, copy.snapshots(prefix).size());
    assertEquals(copy.snapshots(prefix), copy.snapshots(""));
    assertEquals(List.of(copy.snapshots("").getLast()), source.snapshots("replica-"));
    assertEquals(List.of("replication-copy"), copy.holders());
    assertEquals(1, source.holders().size());

    source.replicate(copy, "--end");
    assertEquals(List.of(), source.snapshots("replica-"));
    assertEquals(List.of(), copy.holders());
    assertEquals(3, copy.snapshots("").size());
    assertTrue(second.run(copy.command(" --end --keep 0")).text().contains("Removed 3 of"));
    assertEquals(List.of(), copy.snapshots(""));
    assertTrue(first.refused(source.command(copy, "--end")).contains("No job writes"));
  }

  @Test
  @Tag("slow")
  void onlyAnExplicitLimitShortensTheHistory() throws IOException {
    Data source = Data.create(false);
    Data copy = source.at(second, "");
    for (int round = 0; round < 3; round++) {
      source.replicate(copy, "");
    }
    assertEquals(3, copy.snapshots("").size()); // the first of the week, and the last two

    // Version 0.4.0 leaves a job without holds.
    source.releaseAll();
    copy.releaseAll();
    List<String> found = copy.snapshots("");
    assertTrue(source.replicate(copy, "").contains("(0 B of data)"));
    assertTrue(copy.snapshots("").containsAll(List.of(found.getFirst(), found.getLast())));
    assertTrue(copy.snapshots("").size() >= 4);

    assertTrue(first.refused(source.command(copy, "--keep 1000")).contains("room for"));
    assertTrue(source.replicate(copy, "--keep 1 --retain none").contains("The new limits remove "));
    source.replicate(copy, "");
    assertEquals(1, copy.snapshots("").size());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("slow")
  void snapshotsOfTheSourceArriveInOrder(boolean volume) throws IOException {
    Data source = Data.create(volume);
    Data copy = source.at(second, "");
    source.replica().snapshot("release", true);
    source.write(2);
    Replica.Point scheduled = source.replica().snapshot("auto-20260101-000000", true);
    source.replicate(copy, "--with-snapshots --keep 1");
    source.write(3);
    source.replica().snapshot("auto-20260102-000000", true);
    source.write(4);
    source.replicate(copy, "");
    assertEquals(source.snapshots(""), copy.snapshots(""));
    copy.expect("release", 1);
    copy.expect("auto-20260101-000000", 2);
    copy.expect("auto-20260102-000000", 3);
    copy.expect("", 4);

    source.replica().remove(scheduled);
    source.replica().remove(source.replica().named("release"));
    source.replicate(copy, "");
    assertEquals(List.of("release", "auto-20260102-000000"), copy.snapshots("").subList(0, 2));
    source.replicate(copy, "--end --keep 0");
    assertEquals(List.of("release"), copy.snapshots(""));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void snapshotsCannotBeRemovedWhileTheyAreSent(boolean volume) throws IOException {
    Data source = Data.create(volume);
    Replica replica = source.replica();
    Replica.Point base = replica.snapshot("a", true);
    source.write(2);
    Replica.Point snapshot = replica.snapshot("b", true);
    replica.send(
        base,
        snapshot,
        change -> {
          for (Replica.Point point :
              change instanceof Change.Data ? List.of(base, snapshot) : List.<Replica.Point>of()) {
            assertTrue(
                Snapshots.isProtected(
                    assertThrows(AshlarException.class, () -> replica.remove(point))));
          }
        });
    replica.remove(base);
    replica.remove(snapshot);
  }

  @Test
  void scheduleThatPrunesDuringARoundDoesNotFailIt() throws IOException {
    Data source = Data.create(false);
    Data copy = source.at(second, "");
    Replica replica = source.replica();
    replica.snapshot("auto-20260101-000000", true);
    Replica.Point pruned = replica.snapshot("auto-20260102-000000", true);
    ReplicationJob job =
        new ReplicationJob(
            RealWorld.INSTANCE,
            new ReplicationJob.Side(replica, "here", ""),
            new ReplicationJob.Side(copy.replica(), "there", ""),
            change -> {
              if (change instanceof Change.Data) {
                assertDoesNotThrow(() -> replica.remove(pruned));
              }
            },
            _ -> {});
    job.round(new JobSettings.Options(null, null, null, true), false, true);
    assertEquals(source.snapshots(""), copy.snapshots(""));
    assertEquals(List.of("replication-to-there"), source.holders());
  }

  @Test
  void backlogOfScheduledSnapshotsIsRetainedAndLockedByItsDates() throws IOException {
    Data source = Data.create(false);
    Data copy = source.at(second, "");
    List<String> months =
        List.of("auto-20200101-000000", "auto-20200201-000000", "auto-20200301-000000");
    for (String name : months) {
      source.replica().snapshot(name, true);
    }
    source.replicate(copy, "--with-snapshots --keep 1 --retain 12m --lock 7d");
    assertTrue(copy.locked().containsAll(months), copy.locked()::toString);
  }

  @Test
  void renamedCopyLeavesNoBaseBehindAndCollidingIdsAreRefused() throws IOException {
    Data source = Data.create(false);
    Data copy = source.at(second, "Aa");
    source.replicate(copy, "");
    assertTrue(first.refused(source.command(source.at(second, "BB"), "")).contains("same ID"));
    second.run("mv " + copy.name + " " + source.name + "-moved");
    source.replicate(source.at(second, "-moved"), "");
    assertEquals(1, source.snapshots("").size());
    assertEquals(1, source.holders().size());
  }

  @Test
  void sourceWithoutItsSnapshotsIsWarnedThatTheCopyMayBeNewer() throws IOException {
    Data source = Data.create(false);
    Data copy = source.at(second, "");
    source.replicate(copy, "");
    source.destroyHistory();
    assertTrue(first.refused(source.command(copy, "")).contains("in the other direction"));
    copy.replicate(source, "--force");
    source.replicate(copy, "");
    source.replicate(copy, "");
    assertTrue(source.replicate(copy, "--end").contains("without --to"));
  }

  @Test
  void cloneOfAVolumeSendsOnlyItsOwnChanges() throws IOException {
    Data origin = Data.create(true);
    Data clone = origin.at(first, "-clone");
    first.run("volume snapshot " + origin.name + "@gold");
    first.run("volume clone " + origin.name + "@gold " + clone.name);
    origin.replicate(origin.at(second, ""), "");
    assertTrue(clone.replicate(clone.at(second, ""), "").contains("(0 B of data)"));
    clone.at(second, "").expect("", 1);

    String since = " --since " + origin.name + "@" + origin.snapshots("replica-").getFirst();
    byte[] stream =
        first.run("volume send " + clone.name + "@" + clone.snapshots("").getFirst() + since).out();
    assertTrue(stream.length < BYTES);
    second.run("volume receive " + clone.name + "-piped", stream);
    clone.at(second, "-piped").expect("", 1);
  }

  /** The attacker also has the credentials with which the first site writes to the second. */
  @Test
  @Tag("slow")
  void lockedSnapshotsOutliveRansomwareAtBothSites() throws IOException {
    Data files = Data.create(false);
    Data disk = Data.create(true);
    long root = first.fs.resolve(files.name).attr().inode();
    Random random = Seed.random();
    try (PosixFileSystem posix = new PosixFileSystem(first.fs)) {
      RandomTree tree = new RandomTree(first.fs, posix, root, random);
      tree.change(40);
      List<String> good = RandomTree.describe(first.fs, root);
      first.run("snapshot create " + files.name + "@good --lock 7d");
      first.run("volume snapshot " + disk.name + "@good --lock 7d");
      for (Data data : List.of(files, disk)) {
        data.replicate(data.at(second, ""), "--lock 7d");
      }

      tree.change(40);
      for (Data data : List.of(files, disk)) {
        Data copy = data.at(second, "");
        AtomicBoolean attacking = new AtomicBoolean(true);
        CompletableFuture<Void> rounds =
            CompletableFuture.runAsync(() -> {
              while (attacking.get()) {
                var _ =
                    first.attempt(
                        data.command(copy, ""), new byte[0]); // the attack may fail a round
              }
            });
        try {
          data.write(666);
          InProcessCluster.await("a round to carry the damage", () -> copy.has(666));
          InProcessCluster.await(
              "the history to be destroyed",
              () -> {
                data.destroyHistory();
                return true;
              });
        } finally {
          attacking.set(false);
          rounds.orTimeout(2, TimeUnit.MINUTES).join();
        }
        data.replicate(copy, "--force --keep 1 --retain none --lock none");
        copy.expect("", 666);
        copy.destroyHistory();
        assertEquals(List.of("good"), data.locked());
        assertFalse(copy.locked().isEmpty());
      }
      for (MasterReply.Entry entry : first.fs.stream(root).toList()) {
        first.run("rm -r " + files.name + "/" + entry.name());
      }
      long volumes = first.fs.resolve("/.volumes").attr().inode();
      assertThrows(AshlarException.class, () -> first.fs.unlink(volumes, disk.name));
      assertThrows(
          AshlarException.class,
          () -> first.volumes.removeWithSnapshots(VolumeRef.parse(disk.name)));

      first.run("snapshot restore " + files.name + "@good");
      first.run("volume rollback " + disk.name + "@good");
      assertEquals(good, RandomTree.describe(first.fs, root));
      disk.expect("", 1);

      Data filesThere = files.at(second, "");
      Data diskThere = disk.at(second, "");
      second.run("snapshot restore " + files.name + "@" + filesThere.snapshots("").getFirst());
      second.run("volume rollback " + disk.name + "@" + diskThere.snapshots("").getFirst());
      filesThere.replicate(files.at(first, "-recovered"), "");
      diskThere.replicate(disk.at(first, "-recovered"), "");
      assertEquals(
          good,
          RandomTree.describe(
              first.fs, first.fs.resolve(files.name + "-recovered").attr().inode()));
      disk.at(first, "-recovered").expect("", 1);
    }
  }
}
