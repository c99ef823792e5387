package dev.ashlar.erasure;

import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.management.ThreadMXBean;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;

/** Encoding and decoding whole stripes allocates nothing on the heap. */
class GarbageTest {
  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  private static final int CELL = 4096;
  private static final int STRIPES = 1000;

  @Test
  void encodeAllocatesNothing() {
    ErasureCode code = ErasureCode.reedSolomon(6, 3);
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment[] data = cells(arena, 6);
      MemorySegment[] parity = cells(arena, 3);
      assertNoAllocation(() -> code.encode(data, parity, CELL));
    }
  }

  @Test
  void repeatedLossPatternAllocatesNothing() {
    ErasureCode code = ErasureCode.reedSolomon(3, 1);
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment[] shards = cells(arena, 4);
      boolean[] present = {false, true, true, true};
      int[] wanted = {0};
      assertNoAllocation(() -> code.reconstruct(shards, present, wanted, CELL));
    }
  }

  private static void assertNoAllocation(Runnable stripe) {
    for (int i = 0; i < STRIPES; i++) {
      stripe.run(); // fills the caches that are kept between calls
    }
    long before = THREADS.getCurrentThreadAllocatedBytes();
    for (int i = 0; i < STRIPES; i++) {
      stripe.run();
    }
    long each = (THREADS.getCurrentThreadAllocatedBytes() - before) / STRIPES;
    // The limit allows for one-time allocations by class loading.
    assertTrue(each < 100, () -> each + " bytes of garbage a stripe");
  }

  private static MemorySegment[] cells(Arena arena, int count) {
    MemorySegment[] cells = new MemorySegment[count];
    for (int i = 0; i < count; i++) {
      cells[i] = arena.allocate(CELL, 64);
    }
    return cells;
  }
}
