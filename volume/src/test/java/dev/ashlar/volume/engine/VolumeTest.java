package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.Footer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
final class VolumeTest {
  private static final int BLOCKS = 2000;
  private static final int SIZE = BLOCKS * BLOCK_BYTES;

  private final SplittableRandom random = new SplittableRandom(1);
  private final VolumeConfig config =
      new VolumeConfig(
          128, 60, 256, 100, () -> 4 << 20, 960 * BLOCK_BYTES, () -> 0, Runnable::run, () -> {});
  private final MemoryLog log = new MemoryLog();

  static byte[] content(BlockDevice device) throws AshlarException {
    return read(device, 0, (int) device.size());
  }

  static byte[] read(BlockDevice device, long offset, int length) throws AshlarException {
    byte[] bytes = new byte[length];
    device.read(offset, ByteBuffer.wrap(bytes));
    return bytes;
  }

  static ByteBuffer filled(int value, int length) {
    byte[] bytes = new byte[length];
    Arrays.fill(bytes, (byte) value);
    return ByteBuffer.wrap(bytes);
  }

  static void settle(Volume volume) throws AshlarException {
    for (int steps = 0; volume.clean(true); steps++) {
      assertTrue(steps < 10_000, "cleaning does not end");
    }
    volume.flush();
  }

  private Volume fullVolume() throws AshlarException {
    Volume volume = Volume.create(log, SIZE, config);
    volume.write(0, filled(1, SIZE));
    volume.checkpoint();
    return volume;
  }

  @Test
  void writersBoundTheSpaceWithoutABackgroundCleaner() throws Exception {
    Volume volume = fullVolume();
    for (int i = 0; i < 5 * BLOCKS; i++) {
      volume.write((long) random.nextInt(BLOCKS) * BLOCK_BYTES, filled(i, BLOCK_BYTES));
      assertTrue(log.allocatedBlocks() <= 1.55 * BLOCKS, "blocks: " + log.allocatedBlocks());
    }
    assertTrue(log.blocksWritten < 3 * 6 * BLOCKS, "written: " + log.blocksWritten);
    settle(volume);
    assertTrue(log.allocatedBlocks() <= 1.3 * BLOCKS, "blocks: " + log.allocatedBlocks());
  }

  @Test
  void cleanerSkipsSegmentsUntilTheirSnapshotIsRemoved() throws Exception {
    Volume volume = fullVolume();
    volume.setSharedLogBytes(log.size());
    for (long block = 0; block < BLOCKS; block += 2) {
      volume.trim(block * BLOCK_BYTES, BLOCK_BYTES);
    }
    long before = log.blocksWritten;
    settle(volume);
    assertTrue(log.blocksWritten - before < 30);
    volume.setSharedLogBytes(0);
    settle(volume);
    assertTrue(log.allocatedBlocks() < 0.7 * BLOCKS);
  }

  @Test
  void aFlushedWriteCostsOneCommitOfTwoBlocksAndNoRead() throws Exception {
    Volume volume = fullVolume();
    log.blocksWritten = 0;
    log.syncs = 0;
    log.hook = operation -> assertNotEquals("read", operation);
    volume.write(BLOCK_BYTES, filled(2, BLOCK_BYTES));
    volume.flush();
    volume.flush();
    assertEquals(2, log.blocksWritten);
    assertEquals(1, log.syncs);
  }

  @Test
  void aFullClusterRefusesWritesKeepsAcceptedOnesAndRecoversAfterTrim() throws Exception {
    log.capacityBlocks = 500;
    Volume volume = Volume.create(log, SIZE, MemoryLog.tinyConfig(1 << 20));
    AtomicInteger accepted = new AtomicInteger();
    AshlarException refusal =
        assertThrows(
            AshlarException.class,
            () -> {
              while (true) {
                volume.write(accepted.get(), filled(7, BLOCK_BYTES));
                accepted.addAndGet(BLOCK_BYTES);
              }
            });
    assertEquals(ErrorCode.NO_SPACE, refusal.code());
    assertTrue(refusal.getMessage().endsWith(MemoryLog.FULL), refusal.getMessage());
    volume.flush();
    assertArrayEquals(
        filled(7, accepted.get()).array(),
        read(Volume.openReadOnly(log.committed(), config), 0, accepted.get()));
    MemoryLog stillFull = log.committed();
    stillFull.capacityBlocks = log.capacityBlocks;
    Volume reattached = Volume.open(stillFull, config);
    assertThrows(AshlarException.class, () -> reattached.write(SIZE / 2, filled(9, SIZE / 4)));
    volume.trim(0, 300 * BLOCK_BYTES);
    settle(volume);
    volume.write(0, filled(8, 200 * BLOCK_BYTES));
    volume.flush();
    assertTrue(log.allocatedBlocks() <= 500);
  }

  @Test
  void aReadThatRacesWithPunchingLooksTheBlockUpAgain() throws Exception {
    Volume volume = fullVolume();
    log.hook =
        _ -> {
          log.hook = _ -> {};
          volume.trim(BLOCK_BYTES, SIZE - BLOCK_BYTES);
          settle(volume);
        };
    assertArrayEquals(filled(1, BLOCK_BYTES).array(), read(volume, 0, BLOCK_BYTES));
    assertTrue(log.allocatedBlocks() < 24);
  }

  @Test
  void partialWritesToOneBlockDoNotUndoEachOther() throws Exception {
    Volume volume = fullVolume();
    log.hook =
        _ -> {
          log.hook = _ -> {};
          volume.write(1, filled(3, 1));
        };
    volume.write(0, filled(2, 1));
    assertArrayEquals(new byte[] {2, 3, 1}, read(volume, 0, 3));
  }

  @Test
  void anUnreadableSegmentIsKeptAndOthersAreStillCleaned() throws Exception {
    Volume volume = fullVolume();
    for (long block = 0; block < BLOCKS; block += 2) {
      volume.trim(block * BLOCK_BYTES, BLOCK_BYTES);
    }
    byte[] expected = content(volume);
    log.hook =
        operation -> {
          if (operation.equals("read")) {
            log.hook = _ -> {};
            throw new AshlarException(ErrorCode.DATA_LOST, "injected");
          }
        };
    settle(volume);
    assertTrue(log.allocatedBlocks() < 0.75 * BLOCKS);
    assertArrayEquals(expected, content(volume));
  }

  @Test
  void theMapOfTheLargestVolumeStaysWithinItsMemory() throws Exception {
    VolumeConfig small =
        new VolumeConfig(512, 16, 64, 100, () -> 128 << 10, 0, () -> 0, Runnable::run, () -> {});
    Volume volume = Volume.create(log, Volume.MAX_BYTES, small);
    long[] offsets = random.longs(8000, 0, Volume.MAX_BYTES / 8).map(slot -> slot * 8).toArray();
    for (long offset : offsets) {
      volume.write(offset, ByteBuffer.allocate(8).putLong(0, offset));
      assertTrue(volume.state().map.memoryBytes() < 1.2 * small.mapBytes());
    }
    settle(volume);
    Volume reopened = Volume.openReadOnly(log.committed(), small);
    for (long offset : offsets) {
      assertEquals(offset, ByteBuffer.wrap(read(reopened, offset, 8)).getLong());
      assertTrue(reopened.state().map.memoryBytes() < 1.2 * small.mapBytes());
    }
    volume.trim(0, Volume.MAX_BYTES);
    assertEquals(
        new BlockDevice.Allocation(Volume.MAX_BYTES, false),
        volume.allocation(0, Volume.MAX_BYTES));
  }

  @Test
  void aManifestMaySpanBatchesAndBeCutOffByACrash() throws Exception {
    VolumeConfig oneBlockSegments =
        new VolumeConfig(2, 1, 256, 100_000, () -> 4 << 20, 0, () -> 0, Runnable::run, () -> {});
    Volume volume = Volume.create(log, SIZE, oneBlockSegments);
    volume.write(0, filled(1, SIZE));
    volume.flush();
    List<MemoryLog> commits = new ArrayList<>();
    log.hook =
        operation -> {
          if (operation.equals("synced")) {
            commits.add(log.committed());
          }
        };
    volume.checkpoint();
    assertTrue(Footer.readLast(log).checkpoint() < Footer.readLast(log).start());
    for (MemoryLog commit : commits.subList(commits.size() - 3, commits.size())) {
      assertArrayEquals(filled(1, SIZE).array(), content(Volume.openReadOnly(commit, config)));
    }
  }

  @Test
  void growingAfterShrinkingExposesOnlyZeros() throws Exception {
    Volume volume = fullVolume();
    volume.resize(512);
    assertThrows(AshlarException.class, () -> read(volume, 512, 1));
    volume.resize(SIZE);
    assertArrayEquals(
        Arrays.copyOf(filled(1, 512).array(), SIZE), content(Volume.open(log.committed(), config)));
  }

  @Test
  @SuppressWarnings("ThreadPriorityCheck") // yielding during I/O only varies the interleaving
  @Tag("extended")
  void threadsReadTheirOwnWritesWhileOthersWriteAndClean() throws Exception {
    int threads = 6;
    int slotBytes = 6000; // neighbouring slots share a block
    byte[] expected = new byte[threads * 40 * slotBytes];
    Volume volume = Volume.create(log, expected.length, MemoryLog.tinyConfig(32 << 10));
    List<Callable<Void>> workers = new ArrayList<>();
    for (int t = 0; t < threads; t++) {
      int thread = t;
      SplittableRandom own = random.split();
      workers.add(() -> {
        for (int i = 0; i < 1000; i++) {
          int offset = (own.nextInt(40) * threads + thread) * slotBytes;
          assertEquals(
              ByteBuffer.wrap(expected, offset, slotBytes),
              ByteBuffer.wrap(read(volume, offset, slotBytes)));
          Arrays.fill(expected, offset, offset + slotBytes, (byte) i);
          volume.write(offset, filled(i, slotBytes));
          switch (own.nextInt(12)) {
            case 0 -> volume.flush();
            case 1 -> volume.clean(true);
            default -> volume.writeBehind();
          }
        }
        return null;
      });
    }
    log.hook = _ -> Thread.yield();
    try (ExecutorService pool = Executors.newVirtualThreadPerTaskExecutor()) {
      for (Future<Void> worker : pool.invokeAll(workers)) {
        worker.get();
      }
    }
    volume.flush();
    assertArrayEquals(expected, content(Volume.open(log.committed(), config)));
  }
}
