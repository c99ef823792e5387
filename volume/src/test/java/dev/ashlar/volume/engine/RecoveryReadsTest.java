package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import java.nio.ByteBuffer;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Test;

/** Counts the log reads of a recovery, because they dominate the restart time of a gateway. */
@NullMarked
final class RecoveryReadsTest {
  private static final int BLOCKS = 4096;

  @Test
  void aThousandSmallCommitsAreRecoveredWithFewReads() throws AshlarException {
    VolumeConfig config =
        VolumeConfig.standard(RealWorld.INSTANCE, 1L << 40, () -> 16 << 20, () -> {});
    MemoryLog log = new MemoryLog();
    Volume volume = Volume.create(log, BLOCKS * BLOCK_BYTES, config);
    BlockDevice device = new WriteThrough(volume);
    SplittableRandom random = new SplittableRandom(1);
    byte[] block = new byte[BLOCK_BYTES];
    for (int i = 0; i < 1000; i++) {
      random.nextBytes(block);
      device.write(random.nextLong(BLOCKS) * BLOCK_BYTES, ByteBuffer.wrap(block));
    }

    MemoryLog crashed = log.committed();
    AtomicInteger reads = new AtomicInteger();
    crashed.hook = _ -> reads.incrementAndGet();
    Volume recovered = Volume.open(crashed, config);
    assertEquals(
        ErrorCode.TOO_LARGE,
        assertThrows(
                AshlarException.class, () -> Volume.openReadOnly(log.committed(), config, 1_000))
            .code());
    assertTrue(reads.get() < 100, reads + " reads");
    assertArrayEquals(VolumeTest.content(volume), VolumeTest.content(recovered));
  }
}
