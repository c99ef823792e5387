package dev.ashlar.volume.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.storage.WriteTuning;
import dev.ashlar.volume.log.LogPosition;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class DefragmentationPassTest {
  private static final int MIB = 1 << 20;
  private static final int BLOCK = 4096;
  private static final int SIZE = 64 * MIB;
  private static final VolumeConfig CONFIG =
      new VolumeConfig(
          512, 256, 512, 1024, () -> 8 * MIB, 1L << 40, () -> 0, Runnable::run, () -> {});

  private final AtomicLong now = new AtomicLong();
  private final DefragmentationPass pass =
      new DefragmentationPass(now::get, new DefragmentationBudget(now::get));
  private MemoryLog log = new MemoryLog();
  private Volume volume;

  DefragmentationPassTest() throws AshlarException {
    volume = Volume.create(log, 4L * SIZE, CONFIG);
  }

  /** Writes a MiB backwards, between the pieces of a stream that is three times as large. */
  private void writeMixed(long scattered, long stream) throws AshlarException {
    byte[] bytes = new byte[3 * BLOCK];
    Arrays.fill(bytes, (byte) 1);
    for (int at = 0; at < MIB; at += 16 * BLOCK) {
      for (int block = 15; block >= 0; block--) {
        volume.write(scattered + at + (long) block * BLOCK, ByteBuffer.wrap(bytes, 0, BLOCK));
      }
      for (int piece = 0; piece < 16; piece++) {
        volume.write(stream + 3L * (at + piece * BLOCK), ByteBuffer.wrap(bytes));
      }
    }
    volume.flush();
  }

  /** Runs a pass as a gateway does, and returns the number of its failures. */
  private int run() throws AshlarException {
    int failures = 0;
    pass.startIfDue(log.size(), volume.size());
    while (pass.isRunning()) {
      try {
        if (!volume.clean(true) && pass.search(volume, 0)) {
          pass.work(volume, () -> true);
        }
      } catch (AshlarException e) {
        failures++;
      }
    }
    return failures;
  }

  @Test
  void aPassLeavesNoOldCopiesForTheNextSnapshot() throws AshlarException {
    writeMixed(0, 8 * MIB);
    byte[] bytes = new byte[MIB];
    Arrays.fill(bytes, (byte) 1);
    for (int at = 16 * MIB; at < 24 * MIB; at += MIB) {
      volume.write(at, ByteBuffer.wrap(bytes));
    }
    volume.flush();
    long before = storedBytes();

    assertEquals(0, run());

    assertEquals(volume.size(), volume.nextFragmented(0, volume.size(), LogPosition.atByte(0)));
    assertTrue(storedBytes() - before < MIB / 4, storedBytes() - before + " bytes more");
  }

  private long storedBytes() {
    return log.storedRanges().stream().mapToLong(range -> range.end() - range.start()).sum();
  }

  @Test
  void unreadableDataEndsThePassEarly() throws AshlarException {
    for (int i = 0; i < 6; i++) {
      writeMixed(40L * MIB * i, 40L * MIB * i + MIB);
    }
    failReads();
    assertEquals(3, run());
  }

  private void failReads() {
    log.hook =
        operation -> {
          if (operation.equals("read")) {
            throw new AshlarException(ErrorCode.DATA_LOST, "lost");
          }
        };
  }

  @Test
  void aFullClusterKeepsItsReserve() throws AshlarException {
    writeMixed(0, 8 * MIB);
    log.capacityBlocks = 0;
    log.reserveBlocks = SIZE;
    volume.trim(8 * MIB, BLOCK);
    volume.flush();
    long before = log.size();
    assertEquals(0, run());
    assertEquals(before, log.size());
  }

  @Test
  void aVolumeThatIsNeverIdleGetsItsTurnAfterADay() {
    assertTrue(pass.mayWork(true));
    now.addAndGet(Duration.ofHours(23).toNanos());
    assertFalse(pass.mayWork(false));
    now.addAndGet(Duration.ofHours(1).toNanos());
    assertTrue(pass.mayWork(false));
    assertTrue(pass.mayWork(true));
    assertFalse(pass.mayWork(false));
  }

  @Test
  void aPassThatShortPausesCannotFinishGoesOnUnderLoadAfterADay() {
    pass.startIfDue(log.size(), volume.size());
    for (int hour = 0; hour < 24; hour++) {
      assertTrue(pass.mayWork(true));
      assertFalse(pass.mayWork(false));
      now.addAndGet(Duration.ofHours(1).toNanos());
    }
    assertTrue(pass.mayWork(false));
  }

  @Test
  void aStepThatClientsInterruptIsChargedAsIdleWork() throws AshlarException {
    writeMixed(0, 8 * MIB);
    pass.startIfDue(log.size(), volume.size());
    assertTrue(pass.mayWork(true) && pass.search(volume, 0));
    pass.work(
        volume,
        () -> {
          now.addAndGet(1_000);
          return pass.mayWork(false);
        });
    now.addAndGet(3_000);
    assertTrue(pass.search(volume, 0));
  }

  @Test
  void aFinalCleaningThatGainsNothingEndsThePass() throws AshlarException {
    writeMixed(0, 8 * MIB);
    pass.startIfDue(log.size(), volume.size());
    while (volume.nextFragmented(0, MIB, LogPosition.atByte(0)) == 0 && pass.search(volume, 0)) {
      pass.work(volume, () -> true);
    }
    volume.checkpoint();
    int attempts = 0;
    // The background job opens the volume for each step, and so forgets unreadable segments.
    for (Volume opened = volume; pass.search(opened, 0); opened = Volume.open(log, CONFIG)) {
      failReads();
      pass.work(opened, () -> true);
      log.hook = _ -> {};
      attempts++;
    }
    assertEquals(1, attempts);
  }

  @Test
  void aTrickleOfWritesIsNotMultiplied() throws AshlarException {
    log = new MemoryLog();
    volume = Volume.create(log, 8 * MIB, CONFIG);
    byte[] bytes = new byte[8 * MIB];
    Arrays.fill(bytes, (byte) 1);
    volume.write(0, ByteBuffer.wrap(bytes));
    SplittableRandom random = new SplittableRandom(1);
    long before = WriteTuning.DEFRAGMENTATION.bytes();
    for (int i = 0; i < 1_000; i++) {
      volume.write((long) random.nextInt(2048) * BLOCK, ByteBuffer.wrap(bytes, 0, BLOCK));
      volume.flush();
      assertEquals(0, run());
    }
    long rewritten = WriteTuning.DEFRAGMENTATION.bytes() - before;
    assertTrue(rewritten > 0 && rewritten < 4 * 1_000 * BLOCK, rewritten + " bytes");
  }

  @Test
  void theMetricCountsTheRewrittenBytes() throws AshlarException {
    writeMixed(0, 8 * MIB);
    long before = WriteTuning.DEFRAGMENTATION.bytes();
    assertEquals(0, run());
    assertEquals(MIB, WriteTuning.DEFRAGMENTATION.bytes() - before);
  }
}
