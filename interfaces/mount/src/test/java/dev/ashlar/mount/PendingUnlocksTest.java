package dev.ashlar.mount;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class PendingUnlocksTest {
  @Test
  void runningUnlockDelaysRequestsForItsFileOnly() {
    PendingUnlocks unlocks = new PendingUnlocks();
    try (var _ = unlocks.begin(1000)) {
      unlocks.begin(1000).close();
      Thread.currentThread().interrupt(); // only a call that waits notices this
      assertThrows(IOException.class, () -> unlocks.await(1000));
      assertTrue(Thread.interrupted());
      assertDoesNotThrow(() -> unlocks.await(1001));
    }
    assertDoesNotThrow(() -> unlocks.await(1000));
  }
}
