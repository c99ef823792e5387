package dev.ashlar.master.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.health.Problem;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class ClusterClockTest {
  private static final long DAY = Duration.ofDays(1).toMillis();

  private long trueMs = 20_000 * DAY;
  private long errorMs;

  private ClusterClock lead(long gapMs) {
    return new ClusterClock(
        () -> (trueMs - 20_005 * DAY) * 1_000_000, () -> trueMs + errorMs, gapMs);
  }

  @Test
  void forwardJumpIsTrustedOnlyAfterADay() {
    ClusterClock clock = lead(0);
    errorMs = 200 * DAY;
    trueMs += DAY;
    clock.record("a", "same host", trueMs + errorMs);
    assertEquals(trueMs, clock.trustedMs());
    trueMs += 1;
    assertEquals(trueMs + errorMs, clock.trustedMs());
    errorMs = 0;
    assertEquals(trueMs, clock.trustedMs());
  }

  @Test
  void termThatStartsFarAfterTheLogContinuesItsTime() {
    errorMs = 200 * DAY;
    ClusterClock clock = lead(errorMs);
    trueMs += 5_000;
    assertEquals(trueMs, clock.trustedMs());
  }

  @Test
  void otherHostsOutvoteTheLeaderForGood() {
    errorMs = 200 * DAY;
    ClusterClock clock = lead(0);
    List.of("a1", "a2", "a3").forEach(server -> clock.record(server, "a", trueMs + errorMs));
    List.of("b", "c").forEach(server -> clock.record(server, server, trueMs));
    assertEquals(trueMs, clock.trustedMs());
    assertEquals(trueMs, clock.agreedMs());
  }

  @Test
  void oneWrongHostIsNamedAndChangesNoTime() {
    ClusterClock clock = lead(0);
    clock.record("a", "a", trueMs - 2_000);
    clock.record("b", "b", trueMs + 2_000);
    clock.record("chunk server c", "c", DAY);
    assertEquals(trueMs, clock.trustedMs());
    List<Problem> reasons = clock.healthReasons("m1");
    assertEquals(List.of("CLOCK_SKEW"), reasons.stream().map(Problem::code).toList());
    assertTrue(reasons.getFirst().message().contains("chunk server c shows 1970-01-02"));
    clock.record("chunk server c", "c", trueMs);
    assertEquals(List.of(), clock.healthReasons("m1"));
  }
}
