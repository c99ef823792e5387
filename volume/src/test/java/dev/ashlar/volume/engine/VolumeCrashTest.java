package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.Footer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionException;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/**
 * Random operations with failures and crashes inside every call to the log file. A recovered volume
 * must equal the model after some prefix of the block writes that includes all flushed ones, and
 * with {@link WriteThrough} all acknowledged ones.
 *
 * <p>{@code -Dashlar.seeds=N} runs more seeds.
 */
@Tag("extended")
final class VolumeCrashTest {
  private static final int BLOCKS = 400;
  private static final int SIZE = BLOCKS * BLOCK_BYTES - 1000;
  private static final int OPERATIONS = 1500;
  private static final int MIN_CRASHES = 5;

  @TestFactory
  Stream<DynamicTest> recoversAPrefixWithEveryFlushedWrite() {
    return LongStream.range(0, 8 * Long.getLong("ashlar.seeds", 2))
        .mapToObj(
            seed -> DynamicTest.dynamicTest("seed " + seed, () -> new Run(seed, false).run()));
  }

  @TestFactory
  Stream<DynamicTest> writeThroughRecoversEveryAcknowledgedWriteWithoutAFlush() {
    return LongStream.range(0, 4 * Long.getLong("ashlar.seeds", 2))
        .mapToObj(seed -> DynamicTest.dynamicTest("seed " + seed, () -> new Run(seed, true).run()));
  }

  /** A change within one block, which is atomic. */
  private record Change(int offset, byte[] bytes) {
    void applyTo(byte[] image) {
      System.arraycopy(bytes, 0, image, offset, bytes.length);
    }
  }

  private static final class Crash extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  private static final class Run {
    private final SplittableRandom random;
    private final VolumeConfig config;
    private final boolean writeThrough;
    private final List<Change> unflushed = new ArrayList<>();
    private final byte[] flushed = new byte[SIZE];
    private byte[] current = new byte[SIZE];
    private MemoryLog log = new MemoryLog();
    private Volume volume;
    private int crashes;

    Run(long seed, boolean writeThrough) throws AshlarException {
      this.writeThrough = writeThrough;
      random = new SplittableRandom(seed);
      long memory = 16_384L << random.nextInt(6);
      config =
          new VolumeConfig(
              random.nextInt(40, 100),
              random.nextInt(10, 20),
              random.nextInt(8, 40),
              random.nextInt(4, 60),
              () -> memory,
              Long.MAX_VALUE,
              () -> 0,
              Runnable::run,
              () -> {});
      volume = Volume.create(log, SIZE, config);
    }

    void run() throws AshlarException {
      for (int i = 0; i < OPERATIONS || crashes < MIN_CRASHES; i++) {
        log.hook = this::injectFault;
        try {
          step();
        } catch (Crash | CompletionException e) {
          assertTrue(e instanceof Crash || e.getCause() instanceof Crash, e::toString);
          recover();
        }
      }
      recover();

      assertEquals(log.allocatedBlocks(), Footer.readLast(log).logBlocks(), "accounted blocks");
      volume.trim(0, SIZE);
      VolumeTest.settle(volume);
      assertTrue(log.allocatedBlocks() < 24, "leaked blocks: " + log.allocatedBlocks());
    }

    private void injectFault(String operation) throws AshlarException {
      int roll = random.nextInt(operation.equals("read") ? 1500 : 200);
      if (roll == 0) {
        throw new Crash();
      } else if (roll < 5) {
        throw new AshlarException(ErrorCode.TIMEOUT, "injected");
      }
    }

    private void step() {
      BlockDevice device = writeThrough ? new WriteThrough(volume) : volume;
      int unit = random.nextInt(4) == 0 ? 1 : BLOCK_BYTES;
      int offset = random.nextInt(SIZE / unit) * unit;
      int longest = (random.nextInt(25) == 0 ? 80 : 2) * BLOCK_BYTES;
      byte[] bytes = new byte[Math.min(SIZE - offset, (1 + random.nextInt(longest / unit)) * unit)];
      switch (random.nextInt(20)) {
        case 0 -> {
          if (!writeThrough) {
            repeatUntilDone(volume::flush);
            expectDurable();
          }
        }
        case 1 -> repeatUntilDone(volume::writeBehind);
        case 2, 3 -> repeatUntilDone(() -> volume.clean(random.nextBoolean()));
        case 4, 5 -> {
          record(offset, bytes);
          repeatUntilDone(() -> device.trim(offset, bytes.length));
        }
        case 6, 7, 8 -> {
          Arrays.fill(bytes, (byte) 1);
          repeatUntilDone(() -> device.read(offset, ByteBuffer.wrap(bytes)));
          assertEquals(
              -1, Arrays.mismatch(current, offset, offset + bytes.length, bytes, 0, bytes.length));
        }
        default -> {
          random.nextBytes(bytes);
          record(offset, bytes);
          repeatUntilDone(() -> device.write(offset, ByteBuffer.wrap(bytes)));
        }
      }
      if (writeThrough) {
        expectDurable();
      }
    }

    private void expectDurable() {
      unflushed.forEach(change -> change.applyTo(flushed));
      unflushed.clear();
    }

    private void record(int offset, byte[] bytes) {
      for (int from = 0; from < bytes.length; ) {
        int to = Math.min(bytes.length, from + BLOCK_BYTES - (offset + from) % BLOCK_BYTES);
        unflushed.add(new Change(offset + from, Arrays.copyOfRange(bytes, from, to)));
        unflushed.getLast().applyTo(current);
        from = to;
      }
    }

    private static void repeatUntilDone(Calls.Action<AshlarException> operation) {
      while (true) {
        try {
          operation.run();
          return;
        } catch (AshlarException e) {
          assertEquals("injected", e.getMessage());
        }
      }
    }

    private void recover() throws AshlarException {
      crashes++;
      log = log.committed();
      volume = Volume.open(log, config);
      current = VolumeTest.content(volume);
      Iterator<Change> changes = unflushed.iterator();
      while (!Arrays.equals(flushed, current)) {
        assertTrue(changes.hasNext(), "the recovered volume is not a prefix of the writes");
        changes.next().applyTo(flushed);
      }
      unflushed.clear();
    }
  }
}
