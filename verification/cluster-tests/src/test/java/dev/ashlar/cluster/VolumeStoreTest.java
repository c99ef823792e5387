package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.maintenance.ScheduledSnapshots;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.storage.WriteTuning;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.FrozenLengths;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How the stores of volumes meet the other features of a real cluster. */
@Tag("extended")
class VolumeStoreTest extends StoreFixture {
  private static final int BLOCKS = 2_048;

  /** The blocks for footers and map pages, which an estimate may count as changes. */
  private static final int LOG_OVERHEAD = 40;

  private String ashlar(String words) {
    var result = cluster.run(words.split(" ", -1)).mustSucceed();
    return result.out() + result.err();
  }

  /** Creates a volume whose first snapshot, s1, has been absorbed. */
  private int[] createWithStore(String volume) throws IOException {
    int[] tags = createFilled(volume, BLOCKS);
    volumes.snapshot(name(volume + "@s1"));
    absorbAll();
    return tags;
  }

  private void awaitFreed(String volume, int blocks) throws IOException {
    roundsUntil("the space", () -> laneBytes(volume) <= 1.15 * blocks * BLOCK + (1 << 20));
  }

  @Test
  void differencesAreExactAtEveryStepOfTheJob() throws IOException {
    int[] tags = createFilled("exact", BLOCKS);
    Random random = Seed.random();
    long defragmented = WriteTuning.DEFRAGMENTATION.bytes();
    try (AttachedVolume volume = volumes.attach(name("exact"), MEMORY)) {
      volumes.snapshot(name("exact@s0"));
      for (int number = 1; number <= 6; number++) {
        int[] before = tags.clone();
        for (int i = 0; i < 100; i++) {
          write(volume, tags, random.nextInt(BLOCKS), 1, 1 + number);
        }
        volume.flush();
        volumes.snapshot(name("exact@s" + number));
        if (number > 1) {
          absorbAll();
        }
        assertEquals(
            differences(before, tags), changes("exact@s" + (number - 1), "exact@s" + number));
      }
      BitSet last = changes("exact@s5", "exact@s6");

      roundsUntil("defragmentation", () -> WriteTuning.DEFRAGMENTATION.bytes() > defragmented);
      assertEquals(last, changes("exact@s5", "exact@s6"));
      assertEquals(new BitSet(), changes("exact@s6", "exact"));
      verify(volume, tags, "exact");
    }
  }

  @Test
  void lengthsInTheSnapshotsOfTheDirectoriesAreFound() throws IOException {
    var _ = createFilled("earlier", 1);
    long directory = directory().inode();
    var _ = fs.snapshots().create(Attr.ROOT, "without");
    int[] tags = createFilled("lengths", 16);
    long log = fs.resolve("/.volumes/lengths").attr().inode();
    assertEquals(0, new FrozenLengths(directory()).oldest(log));
    List<Long> lengths = new ArrayList<>();
    for (long above : List.of(directory, Attr.ROOT, directory)) {
      overwrite("lengths", tags, 0, 4, 2);
      lengths.add(fs.getattr(log).size());
      var _ = fs.snapshots().create(above, "s" + lengths.size());
    }
    assertEquals(lengths.get(0), new FrozenLengths(directory()).oldest(log));
    assertEquals(lengths.get(2), new FrozenLengths(directory()).newest(log));
    fs.snapshots().delete(directory, "s1");
    assertEquals(lengths.get(1), new FrozenLengths(directory()).oldest(log));
    for (TreeReply.Snapshot snapshot : fs.snapshots().list(0)) {
      fs.snapshots().delete(snapshot.directory(), snapshot.name());
    }
  }

  @Test
  void blocksThatAlternateBetweenTwoLanesAreReadInFewRequests() throws IOException {
    int[] tags = createWithStore("striped");
    volumes.cloneSnapshot(name("striped@s1"), name("striped-clone"));
    try (AttachedVolume volume = volumes.attach(name("striped-clone"), MEMORY)) {
      for (int block = 0; block < BLOCKS; block += 4) {
        write(volume, tags, block, 1, 2);
      }
    }
    volumes.snapshot(name("striped-clone@s2"));
    absorbAll();

    long before = fs.stats().blockReads();
    verify("striped-clone@s2", tags);
    long requests = fs.stats().blockReads() - before;
    assertTrue(requests <= BLOCKS / 16, requests + " requests");
  }

  private VolumeDirectory directory() throws AshlarException {
    return new VolumeDirectory(fs, RealWorld.INSTANCE, fs.resolve("/.volumes").attr().inode());
  }

  @Test
  void infoSaysWhatEachSnapshotHolds() throws IOException {
    int[] tags = createWithStore("info");
    overwrite("info", tags, 0, 300, 2);
    volumes.snapshot(name("info@s2"));
    try (AttachedVolume volume = volumes.attach(name("info"), MEMORY)) {
      volume.trim(0, 100L * BLOCK);
    }
    assertEquals((BLOCKS - 100L) * BLOCK, volumes.info(name("info")).usedBytes());
    roundsUntil("the figures", () -> volumes.details(name("info")).estimated().isEmpty());
    assertFrees("info", 0, 300, 100);
    assertEquals((BLOCKS - 100L) * BLOCK, volumes.info(name("info")).usedBytes());
    assertEquals((long) BLOCKS * BLOCK, volumes.info(name("info@s2")).usedBytes());
    volumes.cloneSnapshot(name("info@s1"), name("info-clone"));
    assertEquals(0, volumes.infoWithSavings(name("info")).snapshots().getFirst().freesBytes());
  }

  @Test
  void infoEstimatesWhatTheJobHasNotCounted() throws IOException {
    int[] tags = createFilled("guess", BLOCKS);
    volumes.snapshot(name("guess@s1"));
    assertFrees("guess", 0, 0);
    overwrite("guess", tags, 0, 300, 2);
    assertFrees("guess", LOG_OVERHEAD, 300);
    volumes.snapshot(name("guess@s2"));
    try (AttachedVolume volume = volumes.attach(name("guess"), MEMORY)) {
      volume.trim(0, 100L * BLOCK);
    }
    assertEquals(Set.of("s1", "s2"), volumes.details(name("guess")).estimated());
    assertFreesUntilCounted("guess", 300, 100);

    overwrite("guess", tags, 100, 400, 3);
    volumes.snapshot(name("guess@s3"));
    overwrite("guess", tags, 100, 50, 4);
    assertFrees("guess", LOG_OVERHEAD, 300, 300, 50);
    assertFreesUntilCounted("guess", 300, 300, 50);
  }

  @Test
  void infoIncludesTheChangesOfAVolumeSinceItsLastBase() throws IOException {
    int[] tags = createWithStore("recent");
    assertFrees("recent", 0, 0);
    overwrite("recent", tags, 0, 200, 2);
    try (AttachedVolume volume = volumes.attach(name("recent"), MEMORY)) {
      volume.trim(1_000L * BLOCK, 500L * BLOCK);
    }
    assertFrees("recent", 0, 700);
    assertFreesUntilCounted("recent", 700);
  }

  /** Checks the figures at each stage of the job's work. */
  private void assertFreesUntilCounted(String volume, int... blocks) throws IOException {
    roundsUntil(
        "the figures to be counted",
        () -> {
          assertFrees(volume, LOG_OVERHEAD, blocks);
          return volumes.details(name(volume)).estimated().isEmpty();
        });
    assertFrees(volume, 0, blocks);
  }

  private void assertFrees(String volume, int tolerance, int... blocks) throws AshlarException {
    List<VolumeInfo.Snapshot> snapshots = volumes.infoWithSavings(name(volume)).snapshots();
    assertEquals(blocks.length, snapshots.size());
    for (int i = 0; i < blocks.length; i++) {
      long frees = Objects.requireNonNull(snapshots.get(i).freesBytes()) / BLOCK;
      assertTrue(frees >= blocks[i] && frees <= blocks[i] + tolerance, snapshots.toString());
    }
  }

  @Test
  void cloneOutlivesItsOriginAndTheStoreGoesWithTheLastVolume() throws IOException {
    int[] tags = createWithStore("origin");
    int[] cloned = tags.clone();
    volumes.cloneSnapshot(name("origin@s1"), name("child"));

    overwrite("origin", tags, 0, BLOCKS, 2);
    volumes.snapshot(name("origin@s2"));
    absorbAll();

    volumes.remove(name("origin@s1"));
    for (int i = 0; i < 10; i++) {
      round();
      assertEquals(Map.of(), jobFailures()); // an invariant stops a job that would release the base
    }
    verify("child", cloned);

    volumes.removeWithSnapshots(name("origin"));
    awaitFreed("child", BLOCKS);
    verify("child", cloned);

    String store = ".store-%x-".formatted(baseOf("child").store());
    volumes.remove(name("child"));
    roundsUntil(
        "the store to go",
        () -> entries().stream().noneMatch(entry -> entry.name().startsWith(store)));
  }

  @Test
  void snapshotOfTheDirectoryOutlivesWhatTheStoreHasReleased() throws IOException {
    int[] tags = createWithStore("frozen");
    int[] kept = tags.clone();
    ashlar("snapshot create /.volumes@all");
    volumes.remove(name("frozen@s1"));
    overwrite("frozen", tags, 0, BLOCKS, 2);
    roundsUntil(
        "the old data to be released",
        () ->
            changes("frozen@all", "frozen").cardinality() == BLOCKS
                && fs.getattr(volumes.identity(name("frozen"))).size() > 64 << 20);
    awaitFreed("frozen", BLOCKS);
    verify("frozen@all", kept);

    volumes.cloneSnapshot(name("frozen@all"), name("thawed"));
    ashlar("cp /.volumes/.snapshots/all/frozen /.volumes/copied");

    volumes.snapshot(name("frozen@s2"));
    volumes.rollback(name("frozen@all"));
    ashlar("snapshot rm /.volumes@all");
    absorbAll();
    for (String volume : List.of("thawed", "copied", "frozen")) {
      verify(volume, kept);
    }
    verify("frozen@s2", tags);
  }

  @Test
  void fileCopyOfASnapshotOutlivesItsSource() throws IOException {
    int[] tags = createWithStore("first");
    ashlar("cp /.volumes/first@s1 /.volumes/second");
    volumes.removeWithSnapshots(name("first"));

    round();
    verify("second", tags);
  }

  @Test
  void spaceIsFreedWhileOtherVolumesKeepChangingTheDirectory() throws IOException {
    Map<String, int[]> states = new TreeMap<>();
    for (String volume : List.of("busy1", "busy2", "busy3")) {
      states.put(volume, createWithStore(volume));
    }
    for (int number = 2; number <= 9; number++) {
      for (String volume : states.keySet()) {
        overwrite(volume, states.get(volume), 0, BLOCKS, number);
        volumes.snapshot(name(volume + "@s" + number));
        volumes.remove(name(volume + "@s" + (number - 1)));
      }
      round();
    }
    for (String volume : states.keySet()) {
      assertTrue(laneBytes(volume) < 4L * BLOCKS * BLOCK, volume);
    }
  }

  @Test
  void shrunkenVolumeGrowsWithZeros() throws IOException {
    int[] tags = createWithStore("shrunk");
    volumes.resize(name("shrunk"), 256L * BLOCK, true);
    overwrite("shrunk", tags, 0, 1, 2);
    volumes.snapshot(name("shrunk@s2"));
    absorbAll();
    volumes.resize(name("shrunk"), (long) BLOCKS * BLOCK, false);
    Arrays.fill(tags, 256, BLOCKS, 0);
    verify("shrunk", tags);
  }

  @Test
  void rollbackIsNotComparedWithALogThatHasForgottenItsWrites() throws IOException {
    int[] tags = createWithStore("late");
    int[] first = tags.clone();
    overwrite("late", tags, 0, 10, 2);
    roundsUntil("a new base", () -> isBehind("late"));
    try (LeasedLog log =
        volumes
            .attacher()
            .leases()
            .acquireAfterWriter(name("late"))) { // a writer that has not seen it yet
      Volume volume =
          Volume.open(log, VolumeConfig.offline(RealWorld.INSTANCE, MEMORY.getAsLong()));
      write(volume, tags, 100, 10, 3);
      volume.checkpoint();
    }
    volumes.snapshot(name("late@s2"));
    roundsUntil("the next base", () -> isStub("late@s2") && isBehind("late"));

    volumes.rollback(name("late@s1"));
    overwrite("late", first, 5, 200, 4); // at the positions that the earlier log has used
    volumes.snapshot(name("late@s3"));
    absorbAll();
    verify("late", first);
    verify("late@s3", first);
  }

  private boolean isBehind(String volume) throws AshlarException {
    return row(volume).row().content().announced() != null;
  }

  @Test
  void replicaOfTheRootHasWholeVolumes(@TempDir Path dir) throws IOException {
    int[] tags = createWithStore("whole");
    int[] first = tags.clone();
    volumes.cloneSnapshot(name("whole@s1"), name("whole2"));
    try (InProcessCluster second = new InProcessCluster(dir, 1, 3).empty();
        AshlarFileSystem there = second.connect()) {
      second.start();
      VolumeService copies =
          new VolumeService(there, RealWorld.INSTANCE, "test", Duration.ofSeconds(30));
      for (int number = 2; number <= 3; number++) {
        overwrite("whole", tags, 10 * number, 500, number);
        volumes.snapshot(name("whole@s" + number));
        ashlar("replicate / --to " + second.address());
        var _ = new VolumeReclaimer(there, RealWorld.INSTANCE).round(); // must leave the copy alone
        for (var state :
            Map.of("whole", tags, "whole@s" + number, tags, "whole@s1", first, "whole2", first)
                .entrySet()) {
          try (AttachedVolume volume = copies.attachReadOnly(name(state.getKey()), MEMORY)) {
            verify(volume, state.getValue(), state.getKey());
          }
        }
        absorbAll();
      }
    }
    for (TreeReply.Snapshot snapshot : fs.snapshots().list(Attr.ROOT)) {
      for (String holder :
          fs.snapshots().protections(Attr.ROOT).values().stream()
              .flatMap(each -> each.holders().stream())
              .toList()) {
        var _ = fs.snapshots().release(Attr.ROOT, snapshot.name(), holder);
      }
      fs.snapshots().delete(Attr.ROOT, snapshot.name());
    }
  }

  @Test
  void rollbackKeepsASafetySnapshotThatBlocksNothing() throws IOException {
    int[] tags = createWithStore("undo");
    int[] first = tags.clone();
    overwrite("undo", tags, 0, 10, 2);
    String said = ashlar("volume rollback undo@s1");
    verify("undo", first);
    String safety = volumes.names("undo@before-rollback-").getFirst().toString();
    assertTrue(said.contains("'ashlar volume rollback " + safety + "'"), said);
    assertEquals("", ashlar("volume rollback --discard " + safety));
    verify("undo", tags);

    volumes.snapshot(name("undo@before-rollback-mine"));
    ashlar("volume rm undo@s1");
    assertEquals(1, cluster.run("volume", "rm", "undo").exit());
    ashlar("volume rm undo@before-rollback-mine");
    ashlar("volume rm undo");
    assertEquals(List.of(), volumes.names("undo"));
  }

  @Test
  void safetySnapshotExpiresUnlessItIsHeld() throws IOException {
    var _ = createWithStore("expiry");
    volumes.snapshot(name("expiry@before-rollback-mine"));
    VolumeRef held = volumes.rollbackWithSafety(name("expiry@s1")).orElseThrow();
    VolumeRef expired = volumes.rollbackWithSafety(name("expiry@s1")).orElseThrow();
    volumes.hold(held, "me", "");
    absorbAll();
    assertEquals(3, volumes.names("expiry@before-").size());
    long oldNs = Instant.now().minus(Duration.ofDays(4)).toEpochMilli() * 1_000_000;
    for (VolumeRef each : volumes.names("expiry@")) {
      var _ = fs.setattr(volumes.identity(each), AttrChange.NONE.modifiedNs(oldNs));
    }
    round();
    assertEquals(3, volumes.names("expiry@").size());
    assertFalse(volumes.names("expiry@").contains(expired));
  }

  @Test
  void severalVolumesGetOneSnapshotOrNone() throws IOException {
    for (String volume : List.of("disk1", "disk2")) {
      volumes.create(name(volume), 1 << 20, "");
    }
    ashlar("volume snapshot create disk2@taken");
    assertEquals(
        1, cluster.run("volume", "snapshot", "create", "disk1@taken", "disk2@taken").exit());
    assertEquals(List.of(), volumes.names("disk1@"));
    ashlar("volume snapshot create disk1@both disk2@both");
    assertOneMoment("both");

    ashlar("volume schedule disk1 disk2 --every 1d");
    ScheduledSnapshots schedules = new ScheduledSnapshots(() -> true, fs, RealWorld.INSTANCE);
    schedules.run();
    assertEquals(Map.of(), schedules.failures());
    assertOneMoment(volumes.names("disk1@auto-").getFirst().snapshot());
  }

  /** The files of one command have the same time. */
  private void assertOneMoment(String snapshot) throws AshlarException {
    assertEquals(
        fs.getattr(volumes.identity(name("disk1@" + snapshot))).modifiedNs(),
        fs.getattr(volumes.identity(name("disk2@" + snapshot))).modifiedNs());
  }

  @Test
  void discardingAllOfALargeVolumeWithAStoreCostsAFewBlocks() throws IOException {
    volumes.create(name("huge"), Volume.MAX_BYTES, "");
    overwrite("huge", new int[8], 0, 8, 1);
    volumes.snapshot(name("huge@s1"));
    absorbAll();
    try (AttachedVolume volume = volumes.attach(name("huge"), MEMORY)) {
      for (long at = 0; at < Volume.MAX_BYTES; at += 2L << 30) {
        volume.trim(at, 2L << 30);
      }
      assertEquals(
          new BlockDevice.Allocation(Volume.MAX_BYTES, false),
          volume.allocation(0, Volume.MAX_BYTES));
    }
    volumes.snapshot(name("huge@s2"));
    absorbAll();
    assertEquals(0, volumes.info(name("huge@s2")).usedBytes());
    assertTrue(allocatedBytes("huge") + laneBytes("huge") < 2 << 20);
  }

  @Test
  void snapshotOfAnUnchangedVolumeCostsTheJobNothing() throws IOException {
    int[] tags = createWithStore("still");
    roundsUntil(
        "the volume to be absorbed",
        () -> row("still").log().size() == row("still").row().content().absorbedBytes());

    long id = row("still").row().id();
    volumes.snapshot(name("still@s2"));

    assertEquals(0, fs.getattr(volumes.identity(name("still@s2"))).size());
    assertEquals(
        List.of(),
        catalog().rows().volumes().stream()
            .flatMap(volume -> volume.snapshots().stream())
            .filter(snapshot -> snapshot.row().name().equals("s2") && snapshot.row().volume() == id)
            .toList());
    verify("still@s2", tags);
  }
}
