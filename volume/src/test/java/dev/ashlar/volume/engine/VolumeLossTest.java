package dev.ashlar.volume.engine;

import static dev.ashlar.volume.engine.VolumeTest.content;
import static dev.ashlar.volume.engine.VolumeTest.filled;
import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogEntry;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.log.RangeSet.Range;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests reading and salvaging a volume after parts of its log are permanently lost. */
@NullMarked
@Timeout(120)
final class VolumeLossTest {
  private static final int BLOCKS = 200;
  private static final int SIZE = BLOCKS * BLOCK_BYTES;
  private static final int LOST = -1;

  private final VolumeConfig config = MemoryLog.tinyConfig(1 << 20);
  private MemoryLog log = new MemoryLog();

  /** The version of each block, 0 for zeros, after each operation. */
  private final List<int[]> history = new ArrayList<>(List.of(new int[BLOCKS]));

  private void write(Volume volume, int block) throws AshlarException {
    int[] next = history.getLast().clone();
    next[block] = history.size();
    volume.write(
        (long) block * BLOCK_BYTES,
        ByteBuffer.allocate(BLOCK_BYTES).putInt(0, next[block]).putInt(4, block));
    history.add(next);
  }

  private void trim(Volume volume, int block) throws AshlarException {
    int[] next = history.getLast().clone();
    next[block] = 0;
    volume.trim((long) block * BLOCK_BYTES, BLOCK_BYTES);
    history.add(next);
  }

  /**
   * Creates a checkpointed volume. Its blocks are written in reverse order, so that each is a
   * separate extent.
   */
  private Volume fullVolume() throws AshlarException {
    Volume volume = Volume.create(log, SIZE, config);
    for (int block = BLOCKS - 1; block >= 0; block--) {
      write(volume, block);
    }
    volume.checkpoint();
    return volume;
  }

  private static int[] versions(BlockDevice volume) throws AshlarException {
    int[] versions = new int[BLOCKS];
    for (int block = 0; block < BLOCKS; block++) {
      ByteBuffer bytes = ByteBuffer.allocate(BLOCK_BYTES);
      try {
        volume.read((long) block * BLOCK_BYTES, bytes);
        versions[block] = bytes.getInt(0);
        assertEquals(versions[block] == 0 ? 0 : block, bytes.getInt(4));
      } catch (AshlarException e) {
        assertEquals(ErrorCode.DATA_LOST, e.code());
        assertTrue(e.getMessage().startsWith("Volume bytes " + block * BLOCK_BYTES + " to "));
        versions[block] = LOST;
      }
    }
    return versions;
  }

  private void loseBatch(Footer footer) {
    log.lost.add(footer.start(), footer.position() + 1);
  }

  private Salvage.Report salvage(boolean keepLaterWrites) throws AshlarException {
    MemoryLog copy = log.committed();
    Salvage.Report report =
        Salvage.repair(log, copy, Salvage.survey(log, _ -> {}), config, keepLaterWrites);
    log = copy;
    assertTrue(Salvage.survey(log, _ -> {}).isEmpty(), "the log still has lost parts");
    return report;
  }

  @Test
  void lostLastBatchLosesOnlyItsOwnWrites() throws Exception {
    Volume volume = fullVolume();
    int[] before = history.getLast();
    write(volume, 5);
    volume.flush();
    loseBatch(Footer.readLast(log));

    assertTrue(
        assertThrows(AshlarException.class, () -> Volume.open(log, config))
            .getMessage()
            .contains("volume salvage"));
    Volume reader = Volume.openWithFallback(log, config, false);
    assertArrayEquals(before, versions(reader));
    assertEquals(new Damage(2 * BLOCK_BYTES, false, List.of()), reader.damage().orElseThrow());
    assertEquals(List.of(), salvage(true).lost());
    assertArrayEquals(before, versions(Volume.open(log, config)));
  }

  @Test
  void writesAfterALostBatchAreKeptOnlyOnRequest() throws Exception {
    Volume volume = fullVolume();
    int[] before = history.getLast();
    write(volume, 5);
    volume.flush();
    Footer middle = Footer.readLast(log);
    write(volume, 6);
    volume.flush();
    loseBatch(middle);

    Volume consistent = Volume.openWithFallback(log, config, false);
    assertArrayEquals(before, versions(consistent));
    assertEquals(new Damage(4 * BLOCK_BYTES, true, List.of()), consistent.damage().orElseThrow());
    Volume everything = Volume.openWithFallback(log, config, true);
    int[] expected = history.getLast().clone();
    expected[5] = before[5];
    assertArrayEquals(expected, versions(everything));
    assertFalse(everything.damage().orElseThrow().isConsistent());
  }

  @Test
  void lostManifestOrMapPageLosesNoData() throws Exception {
    var _ = fullVolume();
    Footer last = Footer.readLast(log);
    Footer pages = Footer.read(log, last.previous());
    assertEquals(LogEntry.Kind.MAP_PAGE, pages.entries().getFirst().kind());
    for (long position : List.of(last.position() - 1, pages.start())) {
      log.lost = RangeSet.of(position, position + 1);
      Volume reader = Volume.openWithFallback(log, config, false);
      assertArrayEquals(history.getLast(), versions(reader));
      assertEquals(new Damage(0, false, List.of()), reader.damage().orElseThrow());
    }
  }

  @Test
  void lostDataIsReportedByVolumeOffsetAndSalvagedAsZeros() throws Exception {
    Volume volume = Volume.create(log, SIZE - 512, config);
    long first = log.size() / BLOCK_BYTES;
    volume.write(SIZE - 3 * BLOCK_BYTES, filled(1, 3 * BLOCK_BYTES - 512));
    volume.checkpoint();
    log.lost.add(first, first + 1);
    log.lost.add(first + 2, first + 3);
    List<Range> lost =
        List.of(
            new Range(SIZE - 3 * BLOCK_BYTES, SIZE - 2 * BLOCK_BYTES),
            new Range(SIZE - BLOCK_BYTES, SIZE - 512));
    byte[] expected = new byte[SIZE - 512];
    filled(1, BLOCK_BYTES).get(expected, SIZE - 2 * BLOCK_BYTES, BLOCK_BYTES);

    LenientReader reader = new LenientReader(Volume.openReadOnly(log, config));
    assertArrayEquals(expected, content(reader));
    assertEquals(lost, reader.lost());
    Salvage.Report report = new Salvage.Report(null, lost);
    assertEquals(report, Salvage.inspect(log, Salvage.survey(log, _ -> {}), config));
    assertEquals(report, salvage(true));
    assertArrayEquals(expected, content(Volume.open(log, config)));
  }

  @Test
  void importThatLostItsFinalResizeEndsAtItsLastWrite() throws Exception {
    Volume volume = Volume.create(log, Volume.MAX_BYTES, config);
    write(volume, 9);
    volume.flush();
    volume.resize(SIZE);
    loseBatch(Footer.readLast(log));
    assertEquals(10 * BLOCK_BYTES, Volume.openWithFallback(log, config, false).size());
    var _ = salvage(true);
    assertEquals(10 * BLOCK_BYTES, Volume.open(log, config).size());
  }

  @Test
  void unreachableServersCauseNoFallback() throws Exception {
    var _ = fullVolume();
    log.hook =
        _ -> {
          log.hook = _ -> {};
          throw new AshlarException(ErrorCode.DATA_AWAY, "away");
        };
    assertEquals(
        ErrorCode.DATA_AWAY,
        assertThrows(AshlarException.class, () -> Volume.openWithFallback(log, config, true))
            .code());
  }

  @Test
  @Tag("extended")
  void randomLossesNeverSilentlyExposeOlderData() throws Exception {
    for (int seed = 0; seed < 25 * Integer.getInteger("ashlar.seeds", 2); seed++) {
      try {
        new VolumeLossTest().loseRandomly(new SplittableRandom(seed));
      } catch (AssertionError | RuntimeException | AshlarException e) {
        throw new AssertionError("seed " + seed, e);
      }
    }
  }

  private void loseRandomly(SplittableRandom random) throws AshlarException {
    Volume volume = fullVolume();
    for (int i = random.nextInt(600); i > 0; i--) {
      switch (random.nextInt(20)) {
        case 0, 1 -> trim(volume, random.nextInt(BLOCKS));
        case 2, 3 -> volume.flush();
        case 4 -> volume.clean(true);
        default -> write(volume, random.nextInt(BLOCKS));
      }
    }
    if (random.nextBoolean()) {
      volume.checkpoint();
    }
    volume.flush();
    long end = log.size() / BLOCK_BYTES;
    for (int i = random.nextInt(1, 4); i > 0; i--) {
      long at = Math.max(0, end - 1 - random.nextLong(1L << random.nextInt(11)));
      log.lost.add(at, Math.min(end, at + random.nextInt(1, 30)));
    }

    boolean keepLater = random.nextBoolean();
    Volume reader = Volume.openWithFallback(log, config, keepLater);
    var _ = versions(reader); // finds lost pages
    int[] seen = versions(reader);
    Damage damage = reader.damage().orElse(new Damage(0, false, List.of()));
    RangeSet uncertain = new RangeSet();
    damage.uncertain().forEach(range -> uncertain.add(range.start(), range.end()));
    List<int[]> candidates = damage.droppedBytes() > 0 ? history : List.of(history.getLast());
    assertTrue(
        candidates.stream()
            .anyMatch(state ->
                IntStream.range(0, BLOCKS)
                    .allMatch(block ->
                        seen[block] == LOST
                            || seen[block] == state[block]
                            || uncertain.overlaps(
                                (long) block * BLOCK_BYTES, (block + 1L) * BLOCK_BYTES))),
        damage.toString());

    Salvage.Report report = salvage(keepLater);
    assertEquals(
        IntStream.of(seen).filter(version -> version == LOST).count() * BLOCK_BYTES,
        report.lostBytes());
    int[] expected = IntStream.of(seen).map(version -> Math.max(0, version)).toArray();
    Volume salvaged = Volume.open(log, config);
    assertArrayEquals(expected, versions(salvaged));
    history.add(expected);
    for (int i = 0; i < 150; i++) {
      write(salvaged, random.nextInt(BLOCKS));
    }
    VolumeTest.settle(salvaged);
    assertArrayEquals(history.getLast(), versions(Volume.openReadOnly(log.committed(), config)));
  }
}
