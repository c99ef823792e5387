package dev.ashlar.chunkserver.store.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

final class HardDiskProbeTest {
  private final HardDiskProbe probe = new HardDiskProbe();

  private Boolean round(long growingMs, long overwritingMs) throws IOException {
    AtomicInteger syncs = new AtomicInteger();
    return probe.round(
        _ -> (syncs.getAndIncrement() % 2 == 0 ? growingMs : overwritingMs) * 1_000_000);
  }

  @Test
  void disturbedRoundsDoNotHideAHardDisk() throws IOException {
    assertNull(round(26, 19));
    assertNull(round(16, 8));
    assertEquals(true, round(26, 19));
  }

  @Test
  void quickSyncDecidesAtOnce() throws IOException {
    assertEquals(false, round(30, 1));
  }

  @Test
  void diskThatIsOnlySlowIsProbedTwentyTimes() throws IOException {
    for (int i = 1; i < 20; i++) {
      assertNull(round(9, 5));
    }
    assertEquals(false, round(9, 5));
  }
}
