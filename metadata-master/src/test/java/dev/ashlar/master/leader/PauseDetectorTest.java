package dev.ashlar.master.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

final class PauseDetectorTest {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
  private long now;

  @Test
  void pauseIsReportedOnceInAnyThreadOrder() {
    PauseDetector pulse = new PauseDetector(() -> now);
    now += 60 * SECOND;
    assertEquals(60 * SECOND, pulse.takePausedNs());
    assertEquals(0, pulse.takePausedNs());
    now += 60 * SECOND;
    pulse.tick();
    now += SECOND;
    assertEquals(60 * SECOND, pulse.takePausedNs());
  }

  /** Otherwise, dead servers would count as alive for as long as the leader's duties are slow. */
  @Test
  void slowWorkDoesNotCountAsAPause() {
    PauseDetector pulse = new PauseDetector(() -> now);
    for (int i = 0; i < 120; i++) {
      now += PauseDetector.TICK_NS;
      pulse.tick();
    }
    assertEquals(0, pulse.takePausedNs());
  }
}
