package dev.ashlar.master.leader;

import static dev.ashlar.master.leader.DeletionWait.LIMIT_NS;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class DeletionWaitTest {
  private long nowNs;
  private boolean freeing = true;
  private final DeletionWait wait = new DeletionWait(() -> freeing, () -> nowNs);

  private boolean retriesAfter(long ns) {
    nowNs += ns;
    return wait.shouldRetry();
  }

  @Test
  void aWriteIsRefusedAtOnceWithoutDeletions() {
    freeing = false;
    assertFalse(retriesAfter(0));
  }

  @Test
  void endlessDeletionsDelayWritesOnlyOnce() {
    assertTrue(retriesAfter(0));
    assertTrue(retriesAfter(LIMIT_NS / 2));
    for (int i = 0; i < 5; i++) {
      assertFalse(retriesAfter(LIMIT_NS / 2));
    }
    assertTrue(retriesAfter(LIMIT_NS), "a later shortage has its own limit");
  }
}
