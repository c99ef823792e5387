package dev.ashlar.volume.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import dev.ashlar.testing.Seed;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class DefragmentationBudgetTest {
  @Test
  void allVolumesTogetherWorkForAQuarterOfTheTime() {
    AtomicLong now = new AtomicLong(-500);
    DefragmentationBudget budget = new DefragmentationBudget(now::get);
    Random random = Seed.random();
    long worked = 0;
    while (now.incrementAndGet() < 100_000) {
      if (budget.tryAcquire() != null) {
        assertNull(budget.tryAcquire(), "a second volume must wait");
        long startNs = now.getAndAdd(random.nextInt(1, 200));
        worked += now.get() - startNs;
        budget.charge(startNs, 1);
        budget.release();
      }
    }
    assertEquals(0.25, worked / 100_000.0, 0.005);
  }
}
