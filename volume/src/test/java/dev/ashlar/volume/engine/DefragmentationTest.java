package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.LogPosition;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.LogTail;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("extended")
final class DefragmentationTest {
  private static final int MIB = 1 << 20;
  private static final int SIZE = 8 * MIB;

  private long memoryBytes = 8 * MIB;
  private final VolumeConfig config =
      new VolumeConfig(
          2048, 256, 512, 1024, () -> memoryBytes, 1L << 40, () -> 0, Runnable::run, () -> {});
  private final byte[] model = new byte[SIZE];
  private final SplittableRandom random = new SplittableRandom(1);
  private final MemoryLog log = new MemoryLog();
  private Volume volume;
  private long sharedBytes;
  private long startLogBytes;
  private int bufferBytes = MIB;

  @BeforeEach
  void fill() throws AshlarException {
    volume = Volume.create(log, SIZE, config);
    write(0, SIZE);
    volume.flush();
  }

  private void write(int offset, int length) throws AshlarException {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    System.arraycopy(bytes, 0, model, offset, length);
    volume.write(offset, ByteBuffer.wrap(bytes));
  }

  /** Overwrites this percentage of the blocks in a range, in random order. */
  private void fragment(int offset, int length, int percent) throws AshlarException {
    List<Integer> blocks =
        new ArrayList<>(IntStream.range(0, length / BLOCK_BYTES).boxed().toList());
    Collections.shuffle(blocks, random);
    for (int block : blocks.subList(0, blocks.size() * percent / 100)) {
      write(offset + block * BLOCK_BYTES, BLOCK_BYTES);
    }
    volume.flush();
  }

  private void check(Volume source, int offset, int length, int requestBytes)
      throws AshlarException {
    ByteBuffer read = ByteBuffer.allocate(requestBytes);
    for (int at = offset; at < offset + length; at += requestBytes) {
      source.read(at, read);
      assertEquals(ByteBuffer.wrap(model, at, requestBytes), read, "at " + at);
    }
  }

  /**
   * Counts the log reads that a new reader needs for a range. Its memory is too small for
   * read-ahead.
   */
  private int requests(int offset, int length) throws AshlarException {
    volume.checkpoint();
    MemoryLog copy = log.committed();
    Volume reader = Volume.openReadOnly(copy, config);
    AtomicInteger count = new AtomicInteger();
    copy.hook = _ -> count.incrementAndGet();
    check(reader, offset, length, MIB);
    return count.get();
  }

  /** Returns the bytes that defragmentation has appended. */
  private long defragment() throws AshlarException {
    long before = log.blocksWritten;
    ByteBuffer buffer = ByteBuffer.allocate(bufferBytes);
    for (long at = volume.nextFragmented(0, SIZE, LogPosition.atByte(sharedBytes));
        at < SIZE;
        at = volume.nextFragmented(at, SIZE, LogPosition.atByte(sharedBytes))) {
      at = volume.defragment(at, SIZE, LogPosition.atByte(startLogBytes), buffer, () -> true);
      volume.flush();
      check(Volume.openReadOnly(log.committed(), config), 0, SIZE, SIZE);
    }
    return (log.blocksWritten - before) * BLOCK_BYTES;
  }

  @Test
  void onlyFragmentedRangesAreRewrittenOnce() throws AshlarException {
    fragment(0, SIZE / 2, 20);
    fragment(SIZE / 2, SIZE / 2, 1);
    assertTrue(requests(0, SIZE / 2) > 300);
    assertEquals(SIZE / 2 / MIB, defragment() / MIB);
    assertTrue(requests(0, SIZE / 2) < 20);
    assertEquals(0, defragment());
  }

  @Test
  void scatteredBlocksAreReadInTheOrderOfTheLog() throws AshlarException {
    fragment(0, SIZE, 50);
    List<Long> offsets = new ArrayList<>();
    LogSource recording =
        new LogSource() {
          @Override
          public long size() {
            return log.size();
          }

          @Override
          public void read(long offset, ByteBuffer target) throws AshlarException {
            offsets.add(offset);
            log.read(offset, target);
          }
        };
    Volume reader = Volume.openReadOnly(recording, config);
    check(reader, 0, MIB, MIB); // loads the map
    offsets.clear();
    check(reader, 0, MIB, MIB);
    assertTrue(offsets.size() > 100);
    assertEquals(offsets.stream().sorted().toList(), offsets);
  }

  @Test
  void holesAreKeptAndCauseNoFurtherRewrite() throws AshlarException {
    fragment(0, SIZE, 20);
    for (int at = 0; at < SIZE; at += 5 * BLOCK_BYTES) {
      volume.trim(at, BLOCK_BYTES);
      Arrays.fill(model, at, at + BLOCK_BYTES, (byte) 0);
    }
    assertTrue(defragment() > SIZE / 2);
    assertFalse(volume.allocation(5 * BLOCK_BYTES, BLOCK_BYTES).allocated());
    assertEquals(0, defragment());
  }

  @Test
  void aWriteOrTrimDuringTheCopyWins() throws AshlarException {
    fragment(0, MIB, 20);
    log.hook =
        _ -> {
          log.hook = _ -> {};
          write(3 * BLOCK_BYTES, 40 * BLOCK_BYTES);
          volume.trim(MIB / 2, MIB / 4);
          Arrays.fill(model, MIB / 2, 3 * MIB / 4, (byte) 0);
        };
    assertTrue(defragment() > MIB / 2);
  }

  @Test
  void onlyBlocksThatNoSnapshotSharesAreMoved() throws AshlarException {
    sharedBytes = log.size();
    bufferBytes = 3 * MIB;
    volume.setSharedLogBytes(sharedBytes);
    endSegment();
    fragment(0, SIZE, 80);
    long moved = defragment();
    assertTrue(moved > SIZE / 2 && moved < SIZE * 0.9, "moved " + moved);
    assertEquals(0, defragment());
  }

  /** Scatters this percentage of the blocks over segments that may be sorted. */
  private void scatter(int percent) throws AshlarException {
    endSegment();
    fragment(0, SIZE, percent);
    endSegment();
    write(0, BLOCK_BYTES);
    volume.flush();
    startLogBytes = log.size();
  }

  @Test
  void aSortStopsInTheMiddleOfASegment() throws AshlarException {
    scatter(100);
    long before = log.blocksWritten;
    LogTail tail = volume.state().tail;
    long end = tail.end();
    var _ =
        volume.defragment(
            0,
            SIZE,
            LogPosition.atByte(startLogBytes),
            ByteBuffer.allocate(MIB),
            () -> tail.end() == end);
    volume.flush();
    long copied = log.blocksWritten - before;
    assertTrue(copied > 0 && copied < 128, copied + " blocks");
    assertTrue(defragment() > SIZE);
  }

  @Test
  void aSortThatWouldLoadAMapPageForMostBlocksIsSkipped() throws AshlarException {
    scatter(10);
    ByteBuffer buffer = ByteBuffer.allocate(MIB);
    memoryBytes = 32 << 10;
    assertEquals(
        MIB, volume.defragment(0, SIZE, LogPosition.atByte(startLogBytes), buffer, () -> true));
    memoryBytes = 8 * MIB;
    assertEquals(
        MIB, volume.defragment(MIB, SIZE, LogPosition.atByte(startLogBytes), buffer, () -> true));
  }

  @Test
  void lostGarbageInAScatteredSegmentDoesNotStopThePass() throws AshlarException {
    long start = log.size() / BLOCK_BYTES;
    scatter(100);
    long overwritten = volume.state().lookup(1, 1).position();
    assertTrue(overwritten >= start);
    write(BLOCK_BYTES, BLOCK_BYTES);
    volume.checkpoint();
    log.lost.add(overwritten, overwritten + 1);
    assertTrue(defragment() > SIZE);
    assertEquals(SIZE, volume.nextFragmented(0, SIZE, LogPosition.atByte(0)));
  }

  @Test
  void theFinalCleaningLeavesSharedSegmentsAlone() throws AshlarException {
    for (int at = 0; at < SIZE; at += MIB) {
      write(at, MIB - 16 * BLOCK_BYTES);
    }
    endSegment();
    volume.checkpoint();
    volume.setSharedLogBytes(log.size());
    assertEquals(0, volume.cleanableBytes(log.size()));
    var _ = volume.cleanOneSegment();
    assertFalse(volume.isCopying());
  }

  @Test
  void sortingTheSegmentsFirstSavesMostSeeks() throws AshlarException {
    scatter(100);
    log.seeks = 0;
    assertTrue(defragment() < 2.2 * SIZE);
    assertTrue(log.seeks < SIZE / BLOCK_BYTES / 10, log.seeks + " seeks");
    assertEquals(0, defragment());
  }

  @Test
  void aSnapshotDuringTheReadsKeepsItsBlocks() throws AshlarException {
    fragment(0, SIZE, 20);
    long before = log.blocksWritten;
    var _ =
        volume.defragment(
            0,
            SIZE,
            LogPosition.atByte(0),
            ByteBuffer.allocate(MIB),
            () -> {
              volume.setSharedLogBytes(log.size());
              return true;
            });
    volume.flush();
    assertEquals(before, log.blocksWritten);
  }

  @Test
  void anAbandonedRewriteStopsReadingAndKeepsItsPlace() throws AshlarException {
    fragment(0, SIZE, 50);
    AtomicInteger operations = new AtomicInteger();
    log.hook = _ -> operations.incrementAndGet();
    assertEquals(
        0,
        volume.defragment(0, SIZE, LogPosition.atByte(0), ByteBuffer.allocate(SIZE), () -> false));
    volume.flush();
    assertTrue(operations.get() < 100, operations + " operations");
  }

  @Test
  void dataSharedWithTheOriginIsNotMoved() throws AshlarException {
    fragment(0, SIZE, 20);
    volume.setClonedLogBytes(log.size());
    assertEquals(0, defragment());
  }

  @Test
  void rewritingStopsBeforeAMeasurementShowsThatSpaceIsShort() throws AshlarException {
    fragment(0, SIZE, 20);
    volume.setFreeSpace(new FreeSpace(1000L * MIB, 252 * MIB, 260 * MIB));
    assertEquals(2, defragment() / MIB);
  }

  @Test
  void failuresAndCrashesDuringRewritingLoseNothing() throws AshlarException {
    for (int round = 0; round < 5; round++) {
      fragment(0, SIZE, 15);
      check(volume, 0, SIZE, MIB);
      log.hook =
          operation -> {
            if (random.nextInt(operation.equals("read") ? 200 : 4) == 0) {
              throw new AshlarException(ErrorCode.UNAVAILABLE, operation);
            }
          };
      for (boolean more = true; more; ) {
        try {
          more =
              volume.clean(true)
                  || volume.defragment(
                          0, SIZE, LogPosition.atByte(0), ByteBuffer.allocate(MIB), () -> true)
                      < SIZE;
          volume.flush();
        } catch (AshlarException e) {
          assertEquals(ErrorCode.UNAVAILABLE, e.code());
          check(Volume.openReadOnly(log.committed(), config), 0, SIZE, SIZE);
        }
      }
      log.hook = _ -> {};
      check(volume, 0, SIZE, SIZE);
    }
  }

  @Test
  void nothingIsRewrittenWhileSpaceIsShort() throws AshlarException {
    fragment(0, SIZE, 20);
    volume.setFreeSpace(new FreeSpace(1000L * MIB, 240 * MIB, 250 * MIB));
    assertEquals(0, defragment());
  }

  @Test
  void theCleanerCopiesInAddressOrder() throws AshlarException {
    volume.trim(0, SIZE);
    Arrays.fill(model, (byte) 0);
    while (volume.clean(true)) {
      volume.flush();
    }
    int length = 64 * BLOCK_BYTES;
    for (int at = length - BLOCK_BYTES; at >= 0; at -= BLOCK_BYTES) {
      write(at, BLOCK_BYTES);
      volume.flush();
    }
    int scattered = requests(0, MIB);
    while (volume.clean(true)) {
      volume.flush();
    }
    assertTrue(scattered >= 64, scattered + " requests before");
    assertTrue(requests(0, MIB) < 5);
  }

  private void endSegment() throws AshlarException {
    VolumeState state = volume.state();
    long end = log.size() / BLOCK_BYTES;
    state.change(() -> {
      state.tail.startSegmentFrom(end);
      state.checkpoint();
    });
    volume.flush();
  }
}
