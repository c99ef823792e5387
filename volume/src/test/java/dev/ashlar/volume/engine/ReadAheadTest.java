package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("extended")
final class ReadAheadTest {
  private static final int MIB = 1 << 20;
  private static final int SIZE = 40 * MIB;
  private static final int READ_BYTES = 64 << 10;

  private final byte[] model = new byte[SIZE];
  private final SplittableRandom random = new SplittableRandom(1);
  private final MemoryLog log = new MemoryLog();
  private final AtomicInteger reads = new AtomicInteger();
  private final AtomicInteger windows = new AtomicInteger();
  private Volume volume;

  @BeforeEach
  void fill() throws AshlarException {
    Executor counted =
        task -> {
          windows.incrementAndGet();
          task.run();
        };
    VolumeConfig config = config(40 * MIB, counted);
    volume = Volume.create(log, SIZE, config);
    write(0, SIZE);
    log.hook = operation -> reads.addAndGet(operation.equals("read") ? 1 : 0);
  }

  /** The standard geometry, but with segments of 8 MiB, so that the volume spans several. */
  private static VolumeConfig config(long memoryBytes, Executor readAhead) {
    VolumeConfig standard = VolumeConfig.offline(RealWorld.INSTANCE, memoryBytes);
    int segmentBlocks = 8 * MIB / BLOCK_BYTES;
    long ampleReserveBytes = 1L << 40;
    LongSupplier stoppedClock = () -> 0;
    return new VolumeConfig(
        segmentBlocks,
        standard.batchBlocks(),
        standard.pageRows(),
        standard.replayBatches(),
        standard.memoryBytes(),
        ampleReserveBytes,
        stoppedClock,
        readAhead,
        standard.onBatchFull());
  }

  private void write(int offset, int length) throws AshlarException {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    System.arraycopy(bytes, 0, model, offset, length);
    volume.write(offset, ByteBuffer.wrap(bytes));
    volume.flush();
  }

  private void check(int offset) throws AshlarException {
    ByteBuffer read = ByteBuffer.allocate(READ_BYTES);
    volume.read(offset, read);
    assertEquals(ByteBuffer.wrap(model, offset, READ_BYTES), read, "at " + offset);
  }

  @Test
  void aSequentialReaderIsServedFromFewLargeReadsEvenOutOfOrder() throws AshlarException {
    for (int i = 0; i < SIZE / READ_BYTES; i++) {
      check((i ^ 3) * READ_BYTES);
    }
    assertTrue(reads.get() < SIZE / READ_BYTES / 5, reads + " reads");
  }

  @Test
  void readAheadFollowsAJumpInTheLog() throws AshlarException {
    write(18 * MIB, 14 * MIB);
    for (int offset = 0; offset < 32 * MIB; offset += READ_BYTES) {
      reads.set(offset == 18 * MIB ? 0 : reads.get());
      check(offset);
    }
    assertTrue(reads.get() < 14 * MIB / READ_BYTES / 3, reads + " reads");
  }

  @Test
  void windowsAreAlignedWithStoredPieces() throws AshlarException {
    log.pieceBytes = 700 << 10;
    for (int offset = 0; offset < SIZE; offset += READ_BYTES) {
      check(offset);
    }
    assertTrue(windows.get() > 50, windows + " windows");
    assertTrue(log.straddlingReads <= 2, log.straddlingReads + " reads crossed a piece boundary");
  }

  @Test
  void aReaderDoesNotWaitForTheLookupsOfReadAhead() throws AshlarException {
    Queue<Runnable> background = new ArrayDeque<>();
    VolumeConfig config = config(40 * MIB, background::add);
    volume = Volume.openReadOnly(log, config);
    for (int offset = 0; offset < 4 * MIB; offset += READ_BYTES) {
      check(offset);
    }
    assertEquals(0, log.alignments);
    background.remove().run();
    assertTrue(log.alignments > 0);
  }

  @Test
  void readAheadGrowsWithTheRun() throws AshlarException {
    volume = Volume.openReadOnly(log, config(160 * MIB, Runnable::run));
    for (int offset = 0; offset < 14 * MIB; offset += READ_BYTES) {
      check(offset);
      assertTrue(offset > 2 * MIB || log.alignments <= 2, log.alignments + " windows");
    }
    assertTrue(log.alignments >= 9, log.alignments + " windows"); // three of them were read
  }

  @Test
  void smallRandomReadsStartNoReadAhead() throws AshlarException {
    for (int i = 0; i < 5_000; i++) {
      volume.read(
          random.nextInt(SIZE / BLOCK_BYTES) * (long) BLOCK_BYTES,
          ByteBuffer.allocate(BLOCK_BYTES));
    }
    assertTrue(windows.get() <= 5, windows + " windows");
  }

  @Test
  void writesAndCleaningJustAheadOfTheReaderAreSeen() throws AshlarException {
    for (int offset = 0; offset < SIZE - MIB; offset += READ_BYTES) {
      write(offset + random.nextInt(MIB / 2), 1 + random.nextInt(BLOCK_BYTES));
      volume.clean(true);
      check(offset);
    }
    assertTrue(windows.get() > 5, windows + " windows");
  }

  @Test
  void lostBytesAheadFailOnlyTheReadThatNeedsThem() throws AshlarException {
    long position = 6 * MIB / BLOCK_BYTES;
    log.lost.add(position, position + 1);
    int failed = 0;
    for (int offset = 0; offset < 10 * MIB; offset += READ_BYTES) {
      try {
        check(offset);
      } catch (AshlarException e) {
        assertEquals(ErrorCode.DATA_LOST, e.code());
        failed++;
      }
    }
    assertEquals(1, failed);
  }
}
