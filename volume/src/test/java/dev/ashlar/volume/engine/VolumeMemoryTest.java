package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.SegmentTable;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Test;

/** Segment tables, maps and read-ahead stay within the memory that the volumes share. */
@NullMarked
class VolumeMemoryTest {
  private static final int SEGMENT = 8192;
  private static final long SIZE = 4L << 40;

  private static VolumeConfig config(LongSupplier memory) {
    return new VolumeConfig(
        SEGMENT, 256, 512, 1024, memory, 1L << 30, () -> 0, Runnable::run, () -> {});
  }

  private static long heldBytes(Volume volume) {
    VolumeState state = volume.state();
    return state.segments.memoryBytes()
        + state.map.memoryBytes()
        + state.prefetcher.fitIntoMemory();
  }

  /** The checkpoint of a full volume with 28 % of garbage, at which the cleaner starts. */
  private static MemoryLog fullLog() throws AshlarException {
    MemoryLog log = new MemoryLog();
    Volume volume = Volume.create(log, SIZE, config(() -> 64 << 20));
    VolumeState state = volume.state();
    int live = SEGMENT * 100 / 128;
    state.change(() -> {
      long position = SEGMENT;
      for (long block = 0; block < SIZE / BLOCK_BYTES; block += live, position += SEGMENT) {
        state.segments.extendThrough(position + SEGMENT - 1);
        state.map.assign(block, new Extent(position, live));
      }
      state.tail.startSegmentFrom(position);
    });
    volume.checkpoint();
    return log;
  }

  @Test
  void sixtyFourVolumesOfFourTibFitIntoTheDefault() throws AshlarException {
    long total = VolumeConfig.DEFAULT_MEMORY_BYTES / 6 * 5; // beside a full extent cache
    VolumeMemory memory = new VolumeMemory(() -> total);
    MemoryLog log = fullLog();
    List<Volume> volumes = new ArrayList<>();
    for (int i = 0; i < 64; i++) {
      VolumeMemory.Share share = memory.open();
      Volume volume = Volume.openReadOnly(log, config(share));
      share.setFixedBytes(volume.fixedMemoryBytes());
      share.setBusy(i % 8 == 0);
      volumes.add(volume);
      for (long offset = 0; offset < SIZE; offset += 4L << 30) { // touches every page of the map
        assertTrue(volume.allocation(offset, 1).allocated());
      }
    }
    long held = 0;
    for (Volume volume : volumes) {
      volume.releaseMemory();
      held += heldBytes(volume);
    }
    assertTrue(held > total / 2 && held <= total, held + " of " + total);
  }

  @Test
  void readAheadCountsAgainstTheLimitAndFollowsItDown() throws AshlarException {
    MemoryLog log = fullLog();
    AtomicLong limit = new AtomicLong(8 << 20);
    Volume volume = Volume.openReadOnly(log, config(limit::get));
    for (long offset = 0; offset < 8 << 20; offset += 1 << 20) {
      volume.read(offset, ByteBuffer.allocate(1 << 20));
    }
    AtomicLong reads = new AtomicLong();
    log.hook = _ -> reads.incrementAndGet();
    long last = (8 << 20) - BLOCK_BYTES;
    volume.read(last, ByteBuffer.allocate(BLOCK_BYTES));
    assertEquals(0, reads.get(), "the block is in a window");
    limit.set(1 << 20);
    volume.read(last, ByteBuffer.allocate(BLOCK_BYTES));
    assertEquals(1, reads.get(), "the window was dropped");
  }

  @Test
  void closedShareReturnsItsMemory() {
    VolumeMemory memory = new VolumeMemory(() -> 100 << 20);
    VolumeMemory.Share staying = memory.open();
    VolumeMemory.Share leaving = memory.open();
    leaving.setFixedBytes(20 << 20);
    leaving.setBusy(true);
    assertEquals(List.of(20L << 20, 60L << 20), List.of(staying.getAsLong(), leaving.getAsLong()));
    leaving.close();
    leaving.setFixedBytes(20 << 20); // a late report
    assertEquals(100 << 20, staying.getAsLong());
  }

  @Test
  void packedTableKeepsFullSegmentsUpToItsLastPosition() {
    long end = (1L << 60) / BLOCK_BYTES;
    SegmentTable table = new SegmentTable(SEGMENT);
    for (long start : List.of(0L, end - SEGMENT)) {
      table.extendThrough(start + SEGMENT - 1);
      table.adjustLive(start, SEGMENT);
      assertEquals(SEGMENT, table.liveBlocks(start + 1));
      assertEquals(start + SEGMENT, table.end());
    }
    assertFalse(table.contains(SEGMENT) || table.contains(end));
    assertThrows(IllegalArgumentException.class, () -> table.extendThrough(end));
  }
}
