package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.replication.Replicator;
import dev.ashlar.replication.StreamReader;
import dev.ashlar.replication.StreamWriter;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.Volumes;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.MapComparison;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.replica.VolumeReplica;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Differences and streams of randomly written volumes. */
@Tag("extended")
class VolumeReplicationTest {
  private static final int BLOCK = 4096;
  private static final int SIZE = 24 << 20;

  @TempDir static Path clusterDir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem fs;
  private static VolumeService volumes;
  private static int tests;

  private final Random random = Seed.random();
  private final VolumeRef name = new VolumeRef("v" + ++tests, "");
  private final VolumeRef copyName = new VolumeRef(name + "-copy", "");
  private final Replica source = new VolumeReplica(volumes, name, _ -> {});
  private final Replica copy =
      new Volumes(fs, RealWorld.INSTANCE, "test", Duration.ofMinutes(1))
          .replica(new VolumeName(copyName.volume(), ""), _ -> {});

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(clusterDir, 1, 3);
    cluster.start();
    fs = cluster.connect();
    volumes = new VolumeService(fs, RealWorld.INSTANCE, "the test", Duration.ofSeconds(30));
  }

  @AfterAll
  static void stop() {
    fs.close();
    cluster.close();
  }

  @BeforeEach
  void createVolume() throws IOException {
    volumes.create(name, SIZE, "");
    write(name, 2_000); // enough for a map of two levels
  }

  /** Returns the blocks that were touched. */
  private BitSet write(VolumeRef volume, int count) throws IOException {
    BitSet touched = new BitSet();
    try (AttachedVolume device = volumes.attach(volume, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      for (int i = 0; i < count; i++) {
        int block = random.nextInt((int) (device.size() / BLOCK) - 2);
        int blocks = 1 + random.nextInt(2);
        touched.set(block, block + blocks);
        if (random.nextInt(5) == 0) {
          device.trim((long) block * BLOCK, (long) blocks * BLOCK);
        } else {
          device.write(
              (long) block * BLOCK,
              ByteBuffer.wrap(FixtureFiles.bytes(random.nextInt(), blocks * BLOCK)));
        }
      }
    }
    return touched;
  }

  private static byte[] content(String volume) throws IOException {
    try (AttachedVolume device =
        volumes.attachReadOnly(VolumeRef.parse(volume), () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      ByteBuffer all = ByteBuffer.allocate((int) device.size());
      device.read(0, all);
      return all.array();
    }
  }

  /** Checks that the difference has every block whose content differs. */
  private static BitSet changedBlocks(String before, String after) throws IOException {
    BitSet changed = new BitSet();
    try (VolumeDiff diff = volumes.diff(VolumeRef.parse(before), VolumeRef.parse(after))) {
      for (long at = 0; at < diff.size(); ) {
        MapComparison.Run run = diff.run(at, diff.size() - at);
        changed.set((int) (at / BLOCK), (int) ((at + run.length()) / BLOCK), run.changed());
        at += run.length();
      }
    }
    byte[] a = content(before);
    byte[] b = content(after);
    for (int at = 0; at < SIZE; at += BLOCK) {
      assertTrue(
          changed.get(at / BLOCK) || Arrays.equals(a, at, at + BLOCK, b, at, at + BLOCK),
          "offset " + at);
    }
    return changed;
  }

  private byte[] stream(Replica.Point base, Replica.Point snapshot) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    StreamWriter writer = new StreamWriter(bytes);
    writer.accept(source.header(base, snapshot));
    source.send(base, snapshot, writer);
    return bytes.toByteArray();
  }

  private void receive(byte[] stream, boolean force) throws IOException {
    copy.receive(new StreamReader(new ByteArrayInputStream(stream)), force, _ -> {});
  }

  @Test
  void differenceCoversAllChangesAcrossRollbacksAndClones() throws IOException {
    source.snapshot("a", true);
    BitSet touched = write(name, 5);
    source.snapshot("b", true);
    BitSet changed = changedBlocks(name + "@a", name + "@b");
    changed.andNot(touched);
    assertEquals(new BitSet(), changed);

    volumes.cloneSnapshot(VolumeRef.parse(name + "@a"), copyName);
    write(copyName, 5);
    assertTrue(changedBlocks(name + "@b", copyName.toString()).cardinality() <= 20);

    volumes.rollback(VolumeRef.parse(name + "@a"));
    write(name, 5);
    assertTrue(changedBlocks(name + "@b", name.toString()).cardinality() <= 20);
  }

  @Test
  void clonesDifferInABlockThatTheyStoreAtTheSameLogPosition() throws IOException {
    source.snapshot("a", true);
    for (int i = 1; i <= 2; i++) {
      VolumeRef clone = VolumeRef.parse(name + "-" + i);
      volumes.cloneSnapshot(VolumeRef.parse(name + "@a"), clone);
      try (AttachedVolume device = volumes.attach(clone, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
        device.write(0, ByteBuffer.wrap(FixtureFiles.bytes(i, BLOCK)));
      }
    }
    assertTrue(changedBlocks(name + "-1", name + "-2").get(0));
  }

  @Test
  void aCopyKeepsThePolicyThatItWasGiven() throws IOException {
    Replica.Point base = source.snapshot("a", true);
    receive(stream(null, base), false);
    cluster.run("policy", "set", "/.volumes/" + copyName, "mirror-2").mustSucceed();
    receive(stream(base, source.snapshot("b", true)), false);
    assertEquals("mirror-2", volumes.info(copyName).policy());
  }

  @Test
  void aCopyFollowsWritesAndSizes() throws IOException {
    Replica.Point base = null;
    for (long size : new long[] {SIZE, SIZE / 2 + 512, 2L * SIZE, SIZE}) {
      volumes.resize(name, size, true);
      write(name, 50);
      Replica.Point next = source.snapshot("s" + source.snapshots().size(), true);
      receive(stream(base, next), false);
      assertArrayEquals(content(name.toString()), content(copyName.toString()));
      assertArrayEquals(content(name.toString()), content(copyName + "@" + next.name()));
      assertEquals(volumes.info(name).usedBytes(), volumes.info(copyName).usedBytes());
      base = next;
    }
  }

  @Test
  void aBadStreamOrAChangedCopyLosesNothing() throws IOException {
    Replica.Point first = source.snapshot("a", true);
    write(name, 50);
    byte[] changes = stream(first, source.snapshot("b", true));
    assertEquals(
        ErrorCode.CONFLICT,
        assertThrows(AshlarException.class, () -> receive(changes, true)).code());
    receive(stream(null, first), false);
    assertEquals(
        ErrorCode.CORRUPT,
        assertThrows(
                AshlarException.class,
                () -> receive(Arrays.copyOf(changes, changes.length - 1), false))
            .code());
    assertArrayEquals(content(name + "@a"), content(copyName.toString()));
    assertEquals(1, volumes.info(copyName).snapshots().size());

    write(copyName, 5);
    byte[] changed = content(copyName.toString());
    assertThrows(
        AshlarException.class, () -> receive(Arrays.copyOf(changes, changes.length - 1), true));
    assertEquals(1, volumes.info(copyName).snapshots().size());
    assertEquals(
        ErrorCode.CONFLICT,
        assertThrows(AshlarException.class, () -> receive(changes, false)).code());
    receive(changes, true);
    assertArrayEquals(content(name + "@b"), content(copyName.toString()));
    assertArrayEquals(changed, content(copyName + "@" + copy.snapshots().get(1).name()));
  }

  @Test
  void anInterruptedTransferSendsOnlyTheRest() throws IOException {
    volumes.resize(name, 128 << 20, false);
    try (AttachedVolume device = volumes.attach(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      device.write(SIZE, ByteBuffer.wrap(FixtureFiles.bytes(1, 70 << 20)));
    }
    AtomicLong sent = new AtomicLong();
    Replicator interrupted =
        new Replicator(
            RealWorld.INSTANCE,
            source,
            copy,
            "test",
            2,
            change -> {
              if (sent.addAndGet(change.dataBytes()) > 70 << 20) {
                throw new CancellationException();
              }
            });
    assertThrows(CancellationException.class, () -> interrupted.round(false, true));
    assertEquals(List.of(), copy.snapshots());
    sent.set(0);
    interrupted.round(false, true);
    assertTrue(sent.get() < 30 << 20, sent + " bytes");
    assertArrayEquals(content(name.toString()), content(copyName.toString()));
  }

  @Test
  void endingAJobDiscardsItsUnfinishedTransfer() throws IOException {
    Replicator job = new Replicator(RealWorld.INSTANCE, source, copy, "test", 2, _ -> {});
    Replica.Point base = job.round(false, true);
    copy.receive(source.header(base, source.snapshot("next", true)), false).close();
    VolumeRef marker = VolumeRef.parse(copyName + "@receive-in-progress");
    assertTrue(volumes.names().contains(marker));
    job.end();
    assertFalse(volumes.names().contains(marker));
  }

  @Test
  void storedStreamOfAClonedVolumeIsReceived() throws IOException {
    for (String volume : List.of("origin", "clone")) {
      try (InputStream in =
          getClass().getResourceAsStream("/compat/volume-" + volume + ".stream")) {
        new VolumeReplica(volumes, VolumeRef.parse("stored-" + volume), _ -> {})
            .receive(new StreamReader(in), false, _ -> {});
      }
    }
    byte[] expected = new byte[2 * BLOCK];
    expected[0] = 1;
    expected[BLOCK] = 2;
    assertArrayEquals(expected, content("stored-clone@monday"));

    // The cleaners of both volumes must know what they share.
    Catalog catalog = volumes.attacher().catalog();
    long shared = fs.getattr(volumes.identity(VolumeRef.parse("stored-origin"))).size();
    for (String volume : List.of("stored-origin", "stored-clone")) {
      VolumeRow row = catalog.row(volumes.identity(VolumeRef.parse(volume))).orElseThrow().row();
      assertEquals(shared, row.content().sharedBytes(), volume);
    }
  }

  @Test
  void forceComparesVolumesWithoutACommonSnapshot() throws IOException {
    Replica.Point origin = source.snapshot("a", true);
    volumes.cloneSnapshot(VolumeRef.parse(name + "@a"), copyName);
    source.remove(origin);
    volumes.resize(copyName, SIZE + (1 << 20), false);
    write(copyName, 30);
    write(name, 30);
    byte[] replaced = content(copyName.toString());
    AtomicLong sent = new AtomicLong();
    Replicator replicator =
        new Replicator(
            RealWorld.INSTANCE,
            source,
            copy,
            "test",
            2,
            change -> sent.addAndGet(change.dataBytes()));
    assertThrows(AshlarException.class, () -> replicator.round(false, true));
    assertEquals(List.of(), source.snapshots());

    replicator.round(true, true);
    assertTrue(sent.get() <= 120 * BLOCK, sent + " bytes");
    assertArrayEquals(content(name.toString()), content(copyName.toString()));
    assertArrayEquals(replaced, content(copyName + "@" + copy.snapshots().getFirst().name()));
  }

  private boolean isAbandoned() throws IOException {
    return fs.admin().health().reasons().stream()
        .anyMatch(reason ->
            reason.code().equals("RECEIVE_ABANDONED") && reason.message().contains(copyName + "@"));
  }

  @Test
  void interruptedTransferOfAnotherSnapshotIsNotResumed() throws IOException {
    try (Replica.Receiver abandoned =
        copy.receive(source.header(null, source.snapshot("a", true)), false)) {
      assertEquals(0, abandoned.delivered());
      assertFalse(isAbandoned());
    }
    Await.until("the health warning", VolumeRig.LIMIT, this::isAbandoned);
    volumes.resize(name, SIZE / 2, true);
    receive(stream(null, source.snapshot("b", true)), false);
    assertArrayEquals(content(name + "@b"), content(copyName.toString()));
  }

  /** Runs {@code volume send ARGUMENTS | volume receive COPY OPTIONS}. */
  private Shell.Result pipe(String arguments, String options) {
    String volume = String.join("' '", Shell.command("volume", "--cluster", cluster.address()));
    String script =
        "'%1$s' send %2$s | '%1$s' receive %3$s %4$s"
            .formatted(volume, arguments, copyName, options);
    return Shell.run(VolumeRig.LIMIT, List.of("bash", "-o", "pipefail", "-c", script));
  }

  @Test
  void commandsSendChangesAndReplaceAChangedCopyOnlyByForce() throws IOException {
    source.snapshot("a", true);
    pipe(name + "@a", "").mustSucceed();
    try (AttachedVolume device = volumes.attach(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      device.trim(0, SIZE / 2);
    }
    write(name, 5);
    source.snapshot("b", true);
    write(copyName, 5);
    byte[] changed = content(copyName.toString());
    Shell.Result refused = pipe(name + "@b --since a", "");
    assertTrue(refused.exit() != 0 && refused.err().contains("--force"), refused.toString());
    assertArrayEquals(changed, content(copyName.toString()));
    pipe(name + "@b --since a", "--force").mustSucceed();
    assertArrayEquals(content(name + "@b"), content(copyName.toString()));
  }

  @Test
  void aSnapshotOfAllVolumesCanBeReadClonedAndRolledBackTo() throws IOException {
    long directory = fs.resolve("/.volumes").attr().inode();
    byte[] frozen;
    try (AttachedVolume device = volumes.attach(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      device.write(0, ByteBuffer.wrap(FixtureFiles.bytes(2, BLOCK)));
      device.flush();
      fs.snapshots().create(directory, "group");
      frozen = new byte[SIZE];
      device.read(0, ByteBuffer.wrap(frozen));
      device.trim(0, SIZE);
    }
    VolumeRef snapshot = VolumeRef.parse(name + "@group");
    assertArrayEquals(frozen, content(snapshot.toString()));
    assertEquals(
        ErrorCode.INVALID,
        assertThrows(AshlarException.class, () -> volumes.remove(snapshot)).code());
    volumes.cloneSnapshot(snapshot, copyName);
    volumes.rollback(snapshot);
    fs.snapshots().delete(directory, "group");
    assertArrayEquals(frozen, content(copyName.toString()));
    assertArrayEquals(frozen, content(name.toString()));
  }
}
