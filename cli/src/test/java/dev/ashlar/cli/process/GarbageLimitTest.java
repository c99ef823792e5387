package dev.ashlar.cli.process;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Test;

@NullMarked
final class GarbageLimitTest {
  private long usedMib;

  @Test
  void collectsAboveThreeTimesTheBudgetAndThenOncePerBudgetOfGarbage() {
    List<Long> collectedAt = new ArrayList<>();
    GarbageLimit limit =
        new GarbageLimit(
            100 << 20,
            () -> usedMib << 20,
            () -> {
              collectedAt.add(usedMib);
              usedMib = Math.min(usedMib, 350); // the live data
            });
    for (int i = 0; i < 70; i++) {
      usedMib += 10;
      limit.check();
    }
    assertEquals(List.of(310L, 420L, 460L, 460L), collectedAt);
  }
}
