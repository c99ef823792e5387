package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.migration.OldAttributes;
import dev.ashlar.volume.previous.Claim;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The space that snapshots and clones take while the cleaners and the defragmenter work. */
@Tag("extended")
class VolumeSharingTest extends VolumeClusterFixture {
  private static final int SIZE = 8 << 20;
  private static final int PIECE = 32 << 10;

  /** For footers, map pages and the garbage that a cleaner tolerates. */
  private static final long SLACK = 768 << 10;

  private Random random;
  private VolumeReclaimer cleaner;

  @Override
  void configure() {
    cluster.empty();
  }

  @BeforeEach
  void createCleaner() {
    random = Seed.random();
    cleaner = new VolumeReclaimer(fs, RealWorld.INSTANCE);
  }

  @AfterEach
  void removeVolumes() throws IOException {
    for (VolumeRef name : names(false)) {
      volumes.removeWithSnapshots(name);
    }
  }

  private List<VolumeRef> names(boolean snapshots) throws IOException {
    return volumes.names().stream().filter(name -> name.isSnapshot() == snapshots).toList();
  }

  /** The bytes of the distinct chunks that the logs refer to. */
  private long stored() throws IOException {
    Map<Long, Long> chunks = new HashMap<>();
    for (VolumeRef name : volumes.names()) {
      var request =
          new ExtentRequest.GetExtents(
              volumes.identity(name), ExtentCommand.LATEST, 0, Long.MAX_VALUE, 1_000, 0);
      fs.internal()
          .extents(request)
          .chunks()
          .forEach(chunk -> chunks.put(chunk.place().chunk(), chunk.place().storedLength()));
    }
    return chunks.values().stream().mapToLong(Long::longValue).sum();
  }

  private long storedAfterCleaning() throws IOException {
    Await.until(
        "the cleaner is idle",
        Duration.ofMinutes(2),
        () -> assertDoesNotThrow(cleaner::round).toSeconds() > 0);
    assertEquals(Map.of(), cleaner.failures());
    return stored();
  }

  /** Overwrites a share of the volume in random order, and returns the bytes. */
  private long scatter(VolumeRef name, int percent) throws IOException {
    List<Integer> pieces = new ArrayList<>(IntStream.range(0, SIZE / PIECE).boxed().toList());
    Collections.shuffle(pieces, random);
    pieces = pieces.subList(0, pieces.size() * percent / 100);
    byte[] data = new byte[PIECE];
    random.nextBytes(data);
    try (AttachedVolume volume = volumes.attach(name, () -> 32 << 20)) {
      for (int piece : pieces) {
        volume.write((long) piece * PIECE, ByteBuffer.wrap(data));
      }
    }
    return (long) pieces.size() * PIECE;
  }

  private VolumeRef create(String name) throws IOException {
    volumes.create(VolumeRef.parse(name), SIZE, "");
    var _ = scatter(VolumeRef.parse(name), 100);
    return VolumeRef.parse(name);
  }

  @Test
  void clonesShareUntilTheLastOtherFileIsGone() throws IOException {
    VolumeRef template = create("template");
    VolumeRef base = VolumeRef.parse("template@base");
    volumes.snapshot(base);
    long limit = stored();
    for (String clone : List.of("a", "b")) {
      volumes.cloneSnapshot(base, VolumeRef.parse(clone));
      limit += scatter(VolumeRef.parse(clone), clone.equals("a") ? 40 : 80) + SLACK;
    }
    volumes.remove(base);
    VolumeRef undo = VolumeRef.parse("a@undo");
    volumes.snapshot(undo);
    volumes.rollback(undo);
    volumes.remove(undo);
    limit += scatter(template, 40);
    long shared = storedAfterCleaning();
    assertTrue(shared <= limit, shared + " > " + limit);
    volumes.remove(template);
    assertTrue(storedAfterCleaning() < shared);
    volumes.remove(VolumeRef.parse("a"));
    assertTrue(storedAfterCleaning() < SIZE * 1.25, "the last clone keeps no garbage");
  }

  @Test
  void sharingThatAConversionHasOverestimatedIsNarrowedButKept() throws IOException {
    VolumeRef source = create("source");
    VolumeRef base = VolumeRef.parse("source@base");
    volumes.snapshot(base);
    volumes.cloneSnapshot(base, VolumeRef.parse("clone"));
    long limit = stored() + scatter(source, 60) + SLACK;
    Catalog catalog = volumes.attacher().catalog();
    VolumeRow row = catalog.row(volumes.identity(source)).orElseThrow().row();
    var _ =
        catalog.change(
            new VolumeCommand.NoteSharing(row.id(), row.log(), fs.getattr(row.log()).size()));
    volumes.remove(base);
    long shared = storedAfterCleaning();
    assertTrue(shared <= limit, shared + " > " + limit);
    assertEquals(
        row.content().sharedBytes(),
        catalog.row(row.id()).orElseThrow().row().content().sharedBytes());
  }

  @Test
  void readsTheAttributesOfLevel6() throws IOException {
    Properties stored = new Properties();
    try (InputStream in = getClass().getResourceAsStream("/compat/level-6-volume.properties")) {
      stored.load(in);
    }
    long inode = FixtureFiles.put(fs, "old", new byte[0], "").inode();
    for (String name : stored.stringPropertyNames()) {
      fs.setxattr(inode, name, stored.getProperty(name).getBytes(UTF_8), false, false);
    }
    assertTrue(new Claim(fs, inode, 6_999).isSuperseded());
    assertFalse(new Claim(fs, inode, 7_000).isSuperseded());
    assertFalse(new Claim(fs, inode, 7_000).isLast());
    assertEquals(Optional.of(8_421_376L), new OldAttributes(fs, inode).clonedBytes());
  }

  @Test
  void rotatingSnapshotsLeaveBoundedGarbage() throws IOException {
    VolumeRef name = create("rotated");
    for (int day = 1; day <= 8; day++) {
      var _ = scatter(name, 60);
      if (day > 1) {
        volumes.remove(new VolumeRef("rotated", "day" + (day - 1)));
      }
      volumes.snapshot(new VolumeRef("rotated", "day" + day));
      volumes.cloneSnapshot(new VolumeRef("rotated", "day" + day), VolumeRef.parse("backup"));
      volumes.remove(VolumeRef.parse("backup"));
      var _ = storedAfterCleaning();
    }
    assertTrue(volumes.info(name).storedBytes() < 3L * SIZE, volumes.info(name).toString());
  }

  @Test
  void onlyWritesRaiseTheSpaceOfARandomTree() throws IOException {
    var _ = create("root");
    long before = storedAfterCleaning();
    List<String> history = new ArrayList<>();
    Map<String, Integer> removals = new HashMap<>();
    for (int step = 0; step < 20 * Integer.getInteger("ashlar.seeds", 1); step++) {
      List<VolumeRef> all = names(false);
      List<VolumeRef> snapshots = names(true);
      VolumeRef volume = all.get(random.nextInt(all.size()));
      VolumeRef snapshot =
          snapshots.isEmpty() ? null : snapshots.get(random.nextInt(snapshots.size()));
      String fresh = "" + (char) ('g' + step % 20) + (char) ('g' + step / 20); // forms no series
      long written = 0;
      int kind = random.nextInt(snapshot == null ? 4 : 10);
      history.add(kind + " " + volume + " " + snapshot);
      switch (kind) {
        case 0, 1 -> volumes.snapshot(new VolumeRef(volume.volume(), fresh));
        case 2, 3, 4 -> written = scatter(volume, 20 + random.nextInt(70));
        case 5, 6 -> volumes.cloneSnapshot(snapshot, VolumeRef.parse(fresh));
        case 7 -> {
          if (removals.merge(snapshot.volume(), 1, Integer::sum) < 12) { // more count as a rotation
            volumes.remove(snapshot);
          }
        }
        case 8 -> volumes.rollback(snapshot);
        default -> {
          if (all.size() > 1) {
            volumes.removeWithSnapshots(volume);
          }
        }
      }
      long after = storedAfterCleaning();
      assertTrue(
          after <= before + written + SLACK, (after - before - written) + " more after " + history);
      before = after;
    }
  }
}
