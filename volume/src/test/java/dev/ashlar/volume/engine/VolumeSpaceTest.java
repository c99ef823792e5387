package dev.ashlar.volume.engine;

import static dev.ashlar.volume.engine.VolumeTest.filled;
import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.util.SplittableRandom;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A volume on a cluster that is full, or nearly so. */
@NullMarked
@Timeout(120)
final class VolumeSpaceTest {
  private static final int CAPACITY = 10_000;
  private static final int RESERVE = 2048;
  private static final long SECOND = 1_000_000_000;

  private final SplittableRandom random = new SplittableRandom(1);
  private final MemoryLog log = new MemoryLog();
  private long now;
  private final VolumeConfig config =
      new VolumeConfig(
          8192,
          256,
          512,
          1024,
          () -> 8 << 20,
          RESERVE * BLOCK_BYTES,
          () -> now,
          Runnable::run,
          () -> {});
  private final Volume volume;
  private long measuredAt;

  VolumeSpaceTest() throws AshlarException {
    log.capacityBlocks = CAPACITY;
    log.reserveBlocks = RESERVE;
    volume = Volume.create(log, 2L * CAPACITY * BLOCK_BYTES, config);
  }

  private void passSecond() throws AshlarException {
    now += SECOND;
    measuredAt = log.blocksWritten;
    long free = (long) (CAPACITY - log.allocatedBlocks()) * BLOCK_BYTES;
    volume.setFreeSpace(
        new FreeSpace(CAPACITY * BLOCK_BYTES, Math.max(0, free), free + RESERVE * BLOCK_BYTES));
  }

  /** Writes durably and retries as a gateway does. Returns false if there is no space. */
  private boolean write(long block, int blocks) throws AshlarException {
    while (true) {
      try {
        volume.write(block * BLOCK_BYTES, filled(1, blocks * BLOCK_BYTES));
        volume.flush();
        if (log.blocksWritten - measuredAt > 500) {
          passSecond();
        }
        return true;
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.NO_SPACE) {
          return false;
        }
        assertEquals(ErrorCode.RETRY, e.code());
        passSecond();
      }
    }
  }

  /** Writes until there is no space, and returns the first block that was not written. */
  private int fill(int from, int blocksPerWrite) throws AshlarException {
    int block = from;
    while (write(block, blocksPerWrite)) {
      block += blocksPerWrite;
    }
    return block;
  }

  @Test
  @Tag("extended")
  void overwritesSucceedAtNinetyPercent() throws Exception {
    int blocks = CAPACITY * 9 / 10;
    assertTrue(write(0, blocks));
    for (int size : new int[] {1, 16}) {
      for (int i = 0; i < CAPACITY / size; i++) {
        assertTrue(write(random.nextInt(blocks - size), size), "random write " + i);
      }
      for (int block = 0; block + size <= blocks; block += size) {
        assertTrue(write(block, size), "sequential write at " + block);
      }
    }
  }

  @Test
  void fullClusterAcceptsOverwritesAndAFewSmallWrites() throws Exception {
    int end = fill(0, 64);
    assertTrue(end > CAPACITY * 0.97 && end < CAPACITY + RESERVE / 8, "filled " + end);
    for (int i = 0; i < 16; i++) {
      assertTrue(write(2 * CAPACITY - 1 - i, 1), "a new journal block");
    }
    for (int i = 0; i < 3 * RESERVE; i++) {
      assertTrue(write(random.nextInt(end), 1), "overwrite " + i);
    }
    for (int block = 0; block < end; block += 2) {
      volume.trim((long) block * BLOCK_BYTES, BLOCK_BYTES);
    }
    assertTrue(write(end, CAPACITY / 3));
  }

  @Test
  void anOverwriteWaitsForTheReserveEvenAfterNewDataHasWaitedInVain() throws Exception {
    assertTrue(write(0, 1));
    log.capacityBlocks = log.allocatedBlocks();
    assertTrue(write(0, 1));
    volume.setFreeSpace(new FreeSpace(CAPACITY * BLOCK_BYTES, 0, 0));
    assertEquals(ErrorCode.RETRY, refusalOfBlock(1));
    now += 30 * SECOND;
    assertEquals(ErrorCode.NO_SPACE, refusalOfBlock(1));
    assertEquals(ErrorCode.RETRY, refusalOfBlock(0));
  }

  private ErrorCode refusalOfBlock(long block) {
    return assertThrows(
            AshlarException.class, () -> volume.write(block * BLOCK_BYTES, filled(1, BLOCK_BYTES)))
        .code();
  }

  @Test
  void writeThatWaitsForRoomWhileTheClusterFillsStaysOutOfTheReserve() throws Exception {
    assertTrue(write(0, 1));
    log.capacityBlocks = log.allocatedBlocks();
    volume.write(0, filled(1, 257 * BLOCK_BYTES)); // two batches exceed the buffer
    assertFalse(write(CAPACITY, 256));
    assertEquals(257, volume.state().map.mappedBlocks());
  }

  @Test
  void repeatedAttemptsToAddDataLeaveRoomToOverwriteAndTrim() throws Exception {
    int end = fill(0, 64);
    for (int attempt = 0; attempt < 40; attempt++) {
      passSecond();
      end = fill(end, 8);
    }
    assertTrue(log.allocatedBlocks() < CAPACITY + RESERVE / 2);
    assertTrue(write(0, 4));
    volume.trim(0, (long) end / 2 * BLOCK_BYTES);
    assertTrue(write(end, CAPACITY / 4));
  }

  /** A mapping repeats a refused write several times a second, so no allowance is renewed. */
  @Test
  void journalAdvancesSlowlyBesideWritesThatWait() throws Exception {
    int end = fill(0, 256);
    passSecond();
    end = fill(end, 8);
    int journal = CAPACITY * 3 / 2;
    int written = 0;
    for (int i = 0; i < 16; i++) {
      now += SECOND / 4;
      assertFalse(write(end, 256));
      written += write(journal + written, 8) ? 8 : 0;
    }
    assertTrue(written >= 32 && written <= 80, written + " blocks in 4 s");
  }

  @Test
  void slowProbeForSpaceRenewsNoAllowance() throws Exception {
    int end = fill(0, 40);
    log.hook = operation -> now += operation.equals("sync") ? SECOND / 2 : 0;
    now += SECOND / 2;
    assertFalse(write(end, 40));
  }

  @Test
  void overwritingSnapshotDataCountsAsNewData() throws Exception {
    var _ = fill(0, 64);
    volume.setSharedLogBytes(log.size());
    assertFalse(write(0, RESERVE / 4));
  }

  @Test
  void idleVolumeFreesItsGarbageWhenSpaceIsLow() throws Exception {
    assertTrue(write(0, CAPACITY / 2));
    for (int block = 0; block < CAPACITY / 2; block += 8) {
      volume.trim((long) block * BLOCK_BYTES, BLOCK_BYTES);
    }
    VolumeTest.settle(volume);
    assertTrue(log.allocatedBlocks() > CAPACITY / 2);
    for (int steps = 0; steps < 1000; steps++) {
      volume.setFreeSpace(new FreeSpace(1L << 40, 1 << 30, 2L << 30));
      var _ = volume.clean(true);
    }
    assertFalse(volume.clean(true));
    assertTrue(log.allocatedBlocks() < CAPACITY * 0.46, "blocks: " + log.allocatedBlocks());
  }
}
