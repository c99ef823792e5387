package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.block.image.RawImages;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeUse;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.engine.LenientReader;
import dev.ashlar.volume.engine.Salvage;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.log.RangeSet.Range;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Volumes with a store lose single chunks of their lanes, indexes and logs. */
@NullMarked
@Tag("extended")
class StoreLossTest extends StoreFixture {
  private static final int BLOCKS = 1_024;

  /** A read of a lost chunk is retried for this long. */
  private static final Duration BLOCK_TIMEOUT = Duration.ofSeconds(2);

  @Override
  void configure() {
    cluster.empty().layout(1, "mirror-2");
  }

  @BeforeAll
  void shortenTimeouts() throws AshlarException {
    fs.close();
    fs =
        AshlarFileSystem.connect(
            ClientConfig.of(cluster.address()).withBlockTimeout(BLOCK_TIMEOUT));
    volumes = new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofSeconds(30));
  }

  @AfterEach
  void removingTheVolumesRemovesEveryLoss() throws IOException {
    for (var name : volumes.names()) {
      if (!name.isSnapshot()) {
        volumes.removeWithSnapshots(name);
      }
    }
    roundsUntil("the stores to go", () -> entries().isEmpty() && loss().lostChunks() == 0);
  }

  @Test
  void lostDataIsNamedSalvagedAndThenFreed() throws Exception {
    int[] tags = createFilled("v", BLOCKS);
    int[] before = snapshot("v@before", tags);
    overwrite("v", tags, 256, 256, 2);
    overwrite("v", tags, 768, 256, 3); // another chunk of the same segment
    int[] clone = snapshot("v@after", tags);
    volumes.cloneSnapshot(name("v@after"), name("c"));
    overwrite("c", clone, 256, 44, 4);
    Attr lane = files(StoreFileRow.Kind.LANE).getFirst();
    loss().destroy(lane, offsetOf(lane, 2, 256));

    String report = cluster.run("fsck").out();
    assertEquals(
        List.of(lostLine("c", 300, 512), lostLine("v", 256, 512), lostLine("v@after", 256, 512)),
        report.lines().filter(line -> line.endsWith(" are lost")).toList(),
        report);
    assertFalse(report.contains("volume v@before") || report.contains("volume .store"), report);
    InProcessCluster.await(
        "health to protect the store's files",
        () -> fs.admin().health().toString().contains("Run 'ashlar volume salvage' for a volume"));
    verify("v@before", before);

    Arrays.fill(tags, 256, 512, 0);
    Arrays.fill(clone, 300, 512, 0);
    assertEquals(List.of(bytes(256, 512)), export("v@after", tags));
    assertEquals(new Salvage.Report(null, List.of(bytes(256, 512))), salvage("v"));
    assertEquals(List.of(bytes(300, 512)), salvage("c").lost());
    rounds(20);
    assertEquals(1, loss().lostChunks(), "a snapshot still needs the chunk");

    volumes.remove(name("v@after"));
    awaitNoLoss();
    verify("v", tags);
    verify("c", clone);
    verify("v@before", before);
  }

  @Test
  void lostPartOfOneIndexCopyIsHarmlessAndRepaired() throws Exception {
    int[] tags = snapshot("v@s", createFilled("v", BLOCKS));
    Attr index = files(StoreFileRow.Kind.INDEX).getFirst();
    loss().destroy(index, index.size() - 1);

    String report = cluster.run("fsck").out();
    assertTrue(report.contains("volume v: One copy of its index has lost chunks"), report);
    assertFalse(report.contains(" are lost"), report);
    awaitNoLoss();
    verify("v@s", tags);
  }

  @Test
  @Tag("slow")
  void readableBlocksOfALostChunkAreKept() throws Exception {
    int[] tags = new int[BLOCKS];
    volumes.create(name("v"), (long) BLOCKS * BLOCK, "rs-2-1");
    overwrite("v", tags, 0, BLOCKS, 1);
    var _ = snapshot("v@s", tags);
    Attr lane = files(StoreFileRow.Kind.LANE).getFirst();
    loss().destroy(lane, offsetOf(lane, 1, 0), 1);

    assertTrue(cluster.run("fsck").out().contains("volume v@s: volume bytes 0 to "));
    List<Range> lost = lostRanges("v");
    assertEquals(lost, salvage("v").lost());
    lost.forEach(
        range -> Arrays.fill(tags, (int) (range.start() / BLOCK), (int) (range.end() / BLOCK), 0));
    assertTrue(Arrays.stream(tags).sum() >= BLOCKS / 2 - 1, lost.toString());
    assertEquals(Optional.empty(), volumes.salvage(name("v"), true, _ -> {}));
    volumes.remove(name("v@s"));
    awaitNoLoss();
    verify("v", tags);
  }

  @Test
  @Tag("slow")
  void idleVolumeThatLostItsLogFallsBackToItsBase() throws Exception {
    int[] tags = createFilled("v", BLOCKS);
    var _ = snapshot("v@s", tags);
    overwrite("v", tags, 5, 10, 2);
    awaitRebased("v");
    Attr log = file("v");
    loss().destroy(log, log.size() - 1);

    assertEquals(List.of(), export("v", tags));
    Salvage.Report report = salvage("v");
    assertEquals(List.of(), report.lost());
    assertTrue(report.damage() != null && report.damage().isConsistent());
    overwrite("v", tags, 7, 10, 3);
    awaitNoLoss();
    verify("v", tags);
  }

  @Test
  @Tag("slow")
  void cloneThatLostAllCheckpointsKeepsItsWrites() throws Exception {
    int[] tags = createFilled("v", BLOCKS);
    int[] old = snapshot("v@s", tags);
    volumes.cloneSnapshot(name("v@s"), name("c"));
    try (AttachedVolume clone = volumes.attach(name("c"), MEMORY)) {
      write(clone, tags, 5, 10, 2);
      write(clone, tags, 20, 100, 2); // too large for a journal, which the checkpoint would share
      clone.flush();
    }
    loss().destroy(file("c"), 0);
    loss().destroy(file("c"), file("c").size() - 1);

    Salvage.Report report = salvage("c");
    assertTrue(report.damage() != null && report.damage().isConsistent());
    awaitNoLoss();
    verify("c", tags);
    verify("v@s", old);
  }

  @Test
  @Tag("slow")
  void lostLogThatWasJustAbsorbedFallsBackToTheAnnouncedBase() throws Exception {
    int[] tags = createFilled("v", BLOCKS);
    var _ = snapshot("v@s", tags);
    overwrite("v", tags, 5, 10, 2);
    Attr log = file("v");
    roundsUntil("the log to be absorbed", () -> floorBytes("v") == log.size());
    loss().destroy(log, log.size() - 1);
    rounds(10);

    assertEquals(List.of(), salvage("v").lost());
    awaitNoLoss();
    verify("v", tags);
  }

  @Test
  @Tag("slow")
  void pageLostInBothIndexCopiesIsReportedAndCostsOnlyItsRange() throws Exception {
    int[] tags = new int[4 * BLOCKS];
    volumes.create(name("v"), (long) tags.length * BLOCK, "");
    try (AttachedVolume volume = volumes.attach(name("v"), MEMORY)) {
      for (int block = 0; block < tags.length; block += 2) {
        write(volume, tags, block, 1, 1);
      }
    }
    var _ = snapshot("v@a", tags);
    overwrite("v", tags, 0, 1, 2); // writes the first leaf and the root again
    var _ = snapshot("v@b", tags);
    for (Attr copy : files(StoreFileRow.Kind.INDEX)) {
      loss().destroy(copy, 0);
    }
    long stored = laneBytes("v");

    roundsUntil("the job to report the loss", () -> !jobFailures().isEmpty());
    rounds(10);
    assertEquals(
        List.of(ErrorCode.DATA_LOST),
        jobFailures().values().stream().map(e -> ((AshlarException) e).code()).toList());
    assertEquals(stored, laneBytes("v"));
    assertEquals(2, loss().lostChunks());

    // Writers must not be slowed for a sweep that cannot end.
    catalog().run(new StoreCommand.SetPressure(row("v").row().id(), VolumeUse.Pressure.OVERLOADED));
    restartJob();
    roundsUntil("the next job to report the loss", () -> !jobFailures().isEmpty());
    assertEquals(VolumeUse.Pressure.NONE, row("v").use().pressure());

    List<Range> lost = lostRanges("v@b");
    assertEquals(1, lost.size());
    int first = (int) (lost.getFirst().start() / BLOCK);
    assertTrue(first > 0, "the first leaf is intact");
    assertTrue(cluster.run("fsck").out().contains(lostLine("v@b", first, tags.length)));
    Arrays.fill(tags, first, tags.length, 0);
    assertEquals(lost, export("v@b", tags));
    assertEquals(lost, salvage("v").lost());
    verify("v", tags);
  }

  @Test
  @Tag("slow")
  void storeThatLostItsRootInBothCopiesGoesWithItsVolume() throws Exception {
    var _ = snapshot("v@s", createFilled("v", BLOCKS));
    for (Attr copy : files(StoreFileRow.Kind.INDEX)) {
      loss().destroy(copy, copy.size() - 1);
    }
    restartJob();
    roundsUntil("the job to report the loss", () -> !jobFailures().isEmpty());
    assertEquals(2, files(StoreFileRow.Kind.INDEX).size());
    assertEquals(
        ErrorCode.DATA_LOST, assertThrows(AshlarException.class, () -> salvage("v")).code());
  }

  private ChunkLoss loss() {
    return new ChunkLoss(cluster, fs);
  }

  /** Takes a snapshot, waits until it is absorbed, and returns a copy of its content. */
  private int[] snapshot(String snapshot, int[] tags) throws IOException {
    volumes.snapshot(name(snapshot));
    absorbAll();
    return tags.clone();
  }

  private void rounds(int count) throws IOException {
    for (int i = 0; i < count; i++) {
      round();
    }
  }

  private long floorBytes(String volume) throws AshlarException {
    return row(volume).row().content().newest().floor() * BLOCK;
  }

  private void awaitRebased(String volume) throws IOException {
    long written = file(volume).size();
    roundsUntil("the log to be absorbed", () -> floorBytes(volume) >= written);
    absorbAll();
  }

  private void awaitNoLoss() throws IOException {
    roundsUntil(
        "the lost chunks to be freed",
        () -> loss().lostChunks() == 0 && jobFailures().equals(Map.of()));
  }

  private Attr file(String name) throws AshlarException {
    return fs.resolve("/.volumes/" + name).attr();
  }

  private List<Attr> files(StoreFileRow.Kind kind) throws AshlarException {
    return storeFiles("v", kind).stream().map(VolumeReply.StoreFile::file).toList();
  }

  /** Where a lane has a block with a tag. */
  private long offsetOf(Attr lane, int tag, int block) throws AshlarException {
    ByteBuffer content = ByteBuffer.allocate((int) lane.size());
    try (FileReader reader = fs.reader(lane.inode())) {
      reader.read(new long[] {0}, new ByteBuffer[] {content});
    }
    int offset = 0;
    while (content.getInt(offset) != tag || content.getInt(offset + 4) != block) {
      offset += BLOCK;
    }
    return offset;
  }

  /** Reads as {@code export --skip-errors} does, compares the content, and returns the losses. */
  private List<Range> export(String volume, int[] tags) throws IOException {
    try (AttachedVolume attached = volumes.attachReadOnly(name(volume), MEMORY, true)) {
      verify(new LenientReader(attached), tags, volume);
    }
    return lostRanges(volume);
  }

  private List<Range> lostRanges(String volume) throws IOException {
    try (AttachedVolume attached = volumes.attachReadOnly(name(volume), MEMORY, true)) {
      LenientReader reader = new LenientReader(attached);
      RawImages.exportStream(reader, Channels.newChannel(OutputStream.nullOutputStream()), _ -> {});
      return reader.lost();
    }
  }

  private Salvage.Report salvage(String volume) throws AshlarException {
    Optional<Salvage.Report> report = volumes.salvage(name(volume), true, _ -> {});
    assertTrue(report.isPresent(), volume + " has lost nothing");
    return report.get();
  }

  private static Range bytes(long fromBlock, long toBlock) {
    return new Range(fromBlock * BLOCK, toBlock * BLOCK);
  }

  private static String lostLine(String volume, long fromBlock, long toBlock) {
    return "volume %s: volume bytes %d to %d are lost"
        .formatted(volume, fromBlock * BLOCK, toBlock * BLOCK);
  }
}
