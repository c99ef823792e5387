package dev.ashlar.chunkserver.store.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ZeroAheadTest {
  /** Which of the last 100 of 200 syncs, 20 ms apart, are preceded by zeros. */
  private static List<Integer> fills(long start, int bytes, long growingSyncMs) {
    ZeroAhead zeros = new ZeroAhead();
    zeros.grew(growingSyncMs * 1_000_000);
    List<Integer> fills = new ArrayList<>();
    long filled = 0;
    for (int i = 0; i < 200; i++) {
      long end = start + (long) i * bytes;
      long size = zeros.beforeSync(end, filled, 20L * i);
      filled = Math.max(filled, Math.max(end, size));
      if (size > 0 && i >= 100) {
        fills.add(i);
      }
    }
    return fills;
  }

  @Test
  void theDisksOfAStripeWriteTheirZerosTogether() {
    List<Integer> fills = fills(0, 256 << 10, 25);
    assertEquals(8, fills.size());
    assertEquals(fills, fills(3_000_000, 260 << 10, 25));
  }

  @Test
  void fastDevicesGetZerosOnlyForTinySyncs() {
    assertEquals(List.of(), fills(0, 256 << 10, 1));
    assertFalse(fills(0, 32 << 10, 1).isEmpty());
  }

  @Test
  void streamingGetsNoZeros() {
    assertEquals(List.of(), fills(0, 2 << 20, 25));
  }
}
