package dev.ashlar.cluster;

import static dev.ashlar.cluster.ReleasedSite.LIMIT;
import static dev.ashlar.cluster.StoreFixture.BLOCK;
import static dev.ashlar.cluster.StoreFixture.MEMORY;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Sizes;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.Retention;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.Replica;
import dev.ashlar.replication.internal.JobNote;
import dev.ashlar.replication.internal.JobSettings;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.AttachedVolume;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.VolumeReclaimer;
import dev.ashlar.volume.internal.files.LogHead;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Upgrades two sites of 0.6.0 in either order, which converts their jobs and their volumes. */
@Tag("slow")
final class SiteConversionTest {
  private static final String RELEASE = "0.6.0";
  private static final String DIRECTORY = "/data";
  private static final String VOLUME = "--volume=vm";
  private static final List<String> JOBS = List.of(DIRECTORY, VOLUME);
  private static final int BLOCKS = 256;

  @TempDir Path dir;
  private final int[] tags = new int[BLOCKS];
  private int changes;
  private OldSite first;
  private OldSite second;

  @BeforeEach
  void startJobsOfTheRelease() throws Exception {
    first = new OldSite("first");
    second = new OldSite("second");
    first.awaitDisks();
    second.awaitDisks();
    first.run("mkdir " + DIRECTORY);
    first.put("large", BLOCKS);
    first.volumes().create(VolumeName.parse("vm"), (long) BLOCKS * BLOCK, "");
    first.write(0, BLOCKS);
    for (String job : JOBS) {
      Path log = Files.createTempFile(dir, "job", ".log");
      String line = replicate(job, second) + " --every=1h --keep=3 --retain=5d --lock=1h";
      Process service = first.start(log, first.arguments(line));
      Await.until(
          "the first round",
          LIMIT,
          () -> {
            assertTrue(service.isAlive(), Files.readString(log));
            return Files.readString(log).contains("Replicated");
          });
      service.destroy();
      assertTrue(service.waitFor(LIMIT));
    }
  }

  @AfterEach
  void stopAll() {
    Stream.of(first, second).filter(site -> site != null).forEach(OldSite::close);
  }

  @Test
  void copyIsUpgradedFirst() throws Exception {
    second.upgrade();
    second.assertRoles("copy", "copy");
    for (int round = 0; round < 2; round++) {
      second.assertReadOnly();
      second.run("volume snapshot vm@own" + round);
      second.clean();
      change(first);
      for (String job : JOBS) {
        assertChangesOnly(first.released(replicate(job, second)));
      }
      assertContent(second);
    }

    // The release also starts a new job there, and promotes its copy.
    first.released(replicate(VOLUME, second) + " --as=late");
    second.clean();
    change(first);
    assertChangesOnly(first.released(replicate(VOLUME, second) + " --as=late"));
    second.released("promote --volume=late");
    second.awaitConverted("late");
    first.run(replicate(VOLUME, second) + " --as=late --end");
    JOBS.forEach(job -> assertChangesOnly(first.run(replicate(job, second))));
    second.awaitConverted("vm");

    first.upgrade();
    first.awaitConverted("vm");
    mergeJobs();
  }

  @Test
  void sourceIsUpgradedFirst() throws Exception {
    first.upgrade();
    first.assertRoles("source", "source");
    for (int round = 0; round < 2; round++) {
      first.awaitConverted("vm");
      roundOfEachJob(first, second);
    }
    second.released("volume export vm " + dir.resolve("vm.raw"));

    for (String job : JOBS) {
      second.released("promote " + job);
      String refusal = first.attempt(replicate(job, second)).err();
      assertTrue(refusal.contains("The copy has been promoted"), refusal);
    }
    first.assertRoles("demoted", "demoted");
    first.assertReadOnly();

    // The directory returns before the upgrade of the second site, and the volume after it.
    change(second);
    failBack(DIRECTORY);
    second.upgrade();
    second.assertRoles("copy", "promoted");
    second.awaitConverted("vm");
    failBack(VOLUME);
    assertContent(first);
    mergeJobs();
  }

  private void failBack(String job) {
    assertChangesOnly(second.run(replicate(job, first) + " --force"));
    first.run("promote " + job);
    String said = first.run(replicate(job, second));
    assertTrue(said.contains("(0 B of data)"), said);
  }

  private void roundOfEachJob(OldSite from, OldSite to) throws IOException {
    change(from);
    JOBS.forEach(job -> assertChangesOnly(from.run(replicate(job, to))));
    assertContent(to);
  }

  private void mergeJobs() throws IOException {
    first.assertRoles("source", "source");
    second.assertRoles("copy", "copy");
    assertIntervals(Duration.ofHours(1));

    change(first);
    String said = first.run(replicate("--job=site " + DIRECTORY + " --volumes", second));
    assertTrue(said.contains("(" + Sizes.human(2 * BLOCK) + " of data in 2 "), said);
    assertContent(second);
    second.assertReadOnly();
    assertIntervals(Duration.ZERO); // health calls only a job with an interval overdue
    for (OldSite site : List.of(first, second)) {
      String list = site.run("replication list");
      assertTrue(
          list.matches("(?s).*\nsite +" + (site == first ? "source" : "copy") + " .*"), list);
      assertFalse(list.contains("\nvm ") || list.contains("\n" + DIRECTORY + " "), list);
    }
    for (Replica copy :
        List.of(
            new DirectoryReplica(second.fs, RealWorld.INSTANCE, DIRECTORY, _ -> {}),
            second.volumes().replica(VolumeName.parse("vm"), _ -> {}))) {
      assertEquals(
          new JobSettings(3, Retention.parse("5d"), Duration.ofHours(1), false), settings(copy));
    }
  }

  private static JobSettings settings(Replica copy) throws IOException {
    return Objects.requireNonNull(copy.protector()).protections().values().stream()
        .flatMap(protection -> protection.holds().stream())
        .filter(hold -> hold.holder().equals(CopyHolds.COPY))
        .map(hold -> JobNote.parse(hold.note()).orElseThrow().job().settings())
        .findFirst()
        .orElseThrow();
  }

  private void assertIntervals(Duration every) throws AshlarException {
    for (OldSite site : List.of(first, second)) {
      assertEquals(
          List.of(every.toMillis(), every.toMillis()),
          site.sides().stream().map(ReplicaState::everyMs).toList());
    }
  }

  private static String replicate(String job, OldSite to) {
    return "replicate " + job + " --to=" + to.cluster.address();
  }

  /** Writes one block to the directory, and one to the volume. */
  private void change(OldSite site) throws IOException {
    site.put("f" + ++changes, 1);
    site.write(changes, 1);
  }

  private static void assertChangesOnly(String said) {
    assertTrue(said.contains("(" + Sizes.human(BLOCK) + " of data)"), said);
  }

  private void assertContent(OldSite site) throws IOException {
    try (AttachedVolume volume = site.volumes().attachReadOnly(VolumeName.parse("vm"), MEMORY)) {
      StoreFixture.verify(volume, tags, "vm");
    }
    for (int file = 1; file <= changes; file++) {
      assertArrayEquals(
          FixtureFiles.bytes(file, BLOCK), site.attempt("cat " + DIRECTORY + "/f" + file).out());
    }
  }

  private final class OldSite extends ReleasedSite {
    private final AtomicLong skippedNs = new AtomicLong();
    private VolumeReclaimer cleaner;

    OldSite(String name) throws IOException {
      super(RELEASE, dir.resolve(name));
    }

    @Override
    void upgrade() throws IOException {
      super.upgrade();
      cleaner = new VolumeReclaimer(fs, ShiftedWorld.of(() -> System.nanoTime() + skippedNs.get()));
    }

    /** Runs the cluster's cleaner for more rounds than a conversion needs to begin. */
    void clean() throws AshlarException {
      for (int round = 0; round < 20; round++) {
        skippedNs.addAndGet(Duration.ofSeconds(4).toNanos());
        var _ = cleaner.round();
      }
      assertEquals(Map.of(), cleaner.failures());
    }

    void awaitConverted(String volume) {
      Await.until(
          "the conversion of " + volume,
          LIMIT,
          () -> {
            clean();
            long log = volumes().identity(VolumeName.parse(volume));
            return LogHead.read(fs, RealWorld.INSTANCE, log).base().hasData();
          });
    }

    void write(int block, int count) throws AshlarException {
      try (AttachedVolume volume = volumes().attach(VolumeName.parse("vm"), MEMORY)) {
        StoreFixture.write(volume, tags, block, count, changes + 1);
      }
    }

    void put(String name, int blocks) throws IOException {
      Path local = Files.write(dir.resolve("local"), FixtureFiles.bytes(changes, blocks * BLOCK));
      run("put " + local + " " + DIRECTORY + "/" + name);
    }

    List<ReplicaState> sides() throws AshlarException {
      return fs.snapshots().replicas(0, "").stream()
          .filter(side -> List.of(DIRECTORY, "vm").contains(side.name()))
          .toList();
    }

    void assertRoles(String directory, String volume) {
      String list = run("replication list");
      assertEquals(
          List.of(DIRECTORY + " " + directory, "vm " + volume),
          list.lines()
              .map(line -> line.replaceFirst("(\\S+) +(\\S+).*", "$1 $2"))
              .filter(line -> line.startsWith(DIRECTORY + " ") || line.startsWith("vm "))
              .sorted()
              .toList(),
          list);
    }

    void assertReadOnly() {
      String refusal = attempt("mkdir " + DIRECTORY + "/new").err();
      assertTrue(refusal.contains("read-only"), refusal);
      AshlarException failure = assertThrows(AshlarException.class, () -> write(0, 1));
      assertEquals(ErrorReason.READ_ONLY_COPY, failure.reason(), failure::toString);
    }
  }
}
