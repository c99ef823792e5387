package dev.ashlar.chunkserver.rebuild;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class BatchSizeTest {
  private final BatchSize size = new BatchSize(Duration.ofSeconds(5));

  private void run(boolean succeeded, long tookNs) {
    assertTrue(size.tryBegin(1));
    size.end(1, succeeded, tookNs);
  }

  @Test
  void growsToABlockAndShrinksWhenSlow() {
    run(false, 0);
    assertEquals(1, size.ranges(4));
    for (int i = 0; i < 20; i++) {
      run(true, 100_000_000);
    }
    assertEquals(8, size.ranges(4));
    assertEquals(8, size.ranges(16));
    assertEquals(4, size.ranges(32));
    run(true, 2_000_000_000);
    assertEquals(4, size.ranges(4));
  }

  @Test
  void aBatchWaitsUntilItsMemoryIsFree() {
    assertTrue(size.tryBegin(48));
    assertTrue(size.tryBegin(48));
    assertFalse(size.tryBegin(48));
    size.end(48, false, 0);
    assertTrue(size.tryBegin(48));
  }
}
