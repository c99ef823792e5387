package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.engine.MapComparison;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** A writer that has not heard of a snapshot yet must not turn its cleaning into changes. */
final class MovedBlocksTest {
  private static final int BLOCKS = 1024;
  private static final int SEGMENT_BLOCKS = 256;
  private static final VolumeConfig CONFIG =
      new VolumeConfig(
          SEGMENT_BLOCKS, 64, 512, 1024, () -> 8 << 20, 1L << 40, () -> 0, Runnable::run, () -> {});

  private final Random random = Seed.random();
  private final MemoryFamily family = new MemoryFamily(CONFIG, Store.PAGE_ROWS);
  private final Tags tags = new Tags(new int[BLOCKS]);
  private int lastTag;

  MovedBlocksTest() throws AshlarException {}

  private void overwrite(Volume volume, int count) throws AshlarException {
    for (int i = 0; i < count; i++) {
      tags.write(volume, random.nextInt(BLOCKS), 1, ++lastTag);
    }
    volume.flush();
  }

  /** Returns the blocks by which the log has grown. */
  private static long clean(Volume volume) throws AshlarException {
    long before = volume.logBytes();
    while (volume.clean(true)) {}
    volume.flush();
    return (volume.logBytes() - before) / BLOCK_BYTES;
  }

  private void assertExactChanges(Tags earlier, Epoch before, Epoch after) throws AshlarException {
    Volume later = family.read(family.stub(after, tags.bytes()));
    MapComparison maps =
        new MapComparison(family.read(family.stub(before, tags.bytes())), later, 0);
    for (int block = 0; block < BLOCKS; block++) {
      assertEquals(
          earlier.blocks()[block] != tags.blocks()[block],
          maps.run((long) block * BLOCK_BYTES, BLOCK_BYTES).changed(),
          "block " + block);
    }
    tags.verify(later);
  }

  @Test
  void blocksThatWereMovedAfterTheFirstSnapshotAreNoChanges() throws AshlarException {
    MemoryFile file = new MemoryFile(() -> {});
    Volume volume = Volume.create(file, tags.bytes(), CONFIG);
    tags.write(volume, 0, BLOCKS, ++lastTag);
    overwrite(volume, BLOCKS / 2);
    MemoryFamily.Absorbed first = family.absorb(file, null, 1);
    Tags earlier = tags.copy();

    assertTrue(clean(volume) > BLOCKS / 8);
    overwrite(volume, 50);
    tags.patch(volume, 7, ++lastTag);
    volume.layering().rebase(new LogBase(MemoryFamily.ID, Epoch.EMPTY, 0));

    assertExactChanges(earlier, first.epoch(), family.absorb(file, first, 1).epoch());
    assertEquals(Tags.distinct(List.of(earlier, tags)), family.store.liveBytes() / BLOCK_BYTES);
  }

  @Test
  void logWithAStoreLeavesItsGarbageToTheJob() throws AshlarException {
    MemoryFile file = family.stub(Epoch.EMPTY, tags.bytes());
    Volume volume = family.open(file);
    tags.write(volume, 0, BLOCKS, ++lastTag);
    overwrite(volume, BLOCKS / 2);
    MemoryFamily.Absorbed first = family.absorb(file, null, 1);
    Tags earlier = tags.copy();

    var _ = clean(volume);
    overwrite(volume, 50);

    assertExactChanges(earlier, first.epoch(), family.absorb(file, first, 1).epoch());
  }

  @Test
  void blocksThatWereMovedWhileTheJobWasBehindAreNoChanges() throws AshlarException {
    MemoryFile file = family.stub(Epoch.EMPTY, tags.bytes());
    Volume volume = family.open(file);
    tags.write(volume, 0, BLOCKS, ++lastTag);
    overwrite(volume, 3 * BLOCKS);
    MemoryFamily.Absorbed first = family.absorb(file, null, 1);
    Tags earlier = tags.copy();
    assertTrue(clean(volume) > BLOCKS / 32);
    overwrite(volume, 50);
    assertExactChanges(earlier, first.epoch(), family.absorb(file, first, 1).epoch());
  }

  @Test
  void logCleansItselfWhileTheJobIsAway() throws AshlarException {
    MemoryFile file = family.stub(Epoch.EMPTY, tags.bytes());
    Volume volume = family.open(file);
    for (int round = 0; round < 10; round++) {
      overwrite(volume, BLOCKS);
      var _ = clean(volume);
    }
    assertTrue(file.syncedBlocks().size() <= 1.4 * BLOCKS + 5 * SEGMENT_BLOCKS);
    tags.verify(volume);
  }
}
