package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.testing.Seed;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Long random command histories, checked at each step against {@link NaiveFs}, {@link Invariants},
 * a second replica on another kind of store, and {@link DiskRecord}. To repeat a failure, add its
 * seed to the list of the first test.
 */
@Tag("extended")
final class RandomHistoryTest {
  @TempDir Path dir;

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void agreesWithTheModel(long seed) {
    run(seed, 1500, FeatureLevel.LATEST);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void agreesWithTheModelAtLevel1(long seed) {
    run(seed, 1500, OldLevel.INITIAL);
  }

  @Tag("slow")
  @ParameterizedTest
  @ValueSource(ints = {OldLevel.INITIAL, FeatureLevel.LATEST})
  void agreesWithTheModelOverLongHistories(int level) {
    run(Seed.value(), 5_000, level);
  }

  private void run(long seed, int steps, int level) {
    try (StateFixture one = new StateFixture(new MemoryStore(), "rs-3-2", level);
        StateFixture two = new StateFixture(StoreKind.LMDB.open(dir), "rs-3-2", level)) {
      RandomHistory history = new RandomHistory(seed, one, two);
      for (int i = 0; i < steps; i++) {
        try {
          history.step(i);
        } catch (AssertionError | RuntimeException e) {
          throw new AssertionError(
              "seed "
                  + seed
                  + ", step "
                  + i
                  + ", command "
                  + history.last()
                  + ": "
                  + e.getMessage(),
              e);
        }
      }
      assertTrue(history.done > steps / 4, () -> "too little succeeded: " + history.done);
    }
  }
}
