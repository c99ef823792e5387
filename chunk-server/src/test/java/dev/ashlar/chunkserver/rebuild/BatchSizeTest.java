package dev.ashlar.chunkserver.rebuild;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class BatchSizeTest {
  @Test
  void growsToABlockWithinTheMemoryLimitAndShrinksWhenSlow() {
    BatchSize size = new BatchSize(4, Duration.ofSeconds(5));
    assertEquals(1, size.ranges(4));
    for (int i = 0; i < 20; i++) {
      size.record(100_000_000);
    }
    assertEquals(8, size.ranges(4));
    assertEquals(2, size.ranges(16));
    size.record(2_000_000_000);
    assertEquals(4, size.ranges(4));
  }
}
