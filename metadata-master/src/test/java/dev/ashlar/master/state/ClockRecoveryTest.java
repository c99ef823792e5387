package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.message.Attr;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClockRecoveryTest {
  @ParameterizedTest
  @CsvSource({"5, P200D, true", "5, PT31S, true", "5, PT30S, false", "4, P200D, false"})
  void timeFollowsACorrectedClock(int level, Duration error, boolean recovers) {
    try (World w = new World(new MemoryStore(), "rs-2-1", level)) {
      w.open(World.CLIENT);
      long trueNs = w.nowNs;
      w.nowNs += error.toNanos();
      long expected = recovers ? trueNs : w.nowNs;
      w.mkdir(Attr.ROOT, "during");
      assertEquals(error.toHours() > 1 ? error.toNanos() : 0, w.state.applied().gapNs());
      w.nowNs = trueNs;
      long after = w.mkdir(Attr.ROOT, "after");
      assertEquals(expected, w.query(q -> q.attr(after)).modifiedNs());
      assertEquals(expected, w.query(q -> q.attr(Attr.ROOT)).changedNs());
    }
  }
}
