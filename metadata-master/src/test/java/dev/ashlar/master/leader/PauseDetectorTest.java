package dev.ashlar.master.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

final class PauseDetectorTest {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
  private long now;

  @Test
  void pauseIsReportedOnceInAnyThreadOrder() {
    PauseDetector detector = new PauseDetector(() -> now);
    now += 60 * SECOND;
    assertEquals(60 * SECOND, detector.takePausedNs());
    assertEquals(0, detector.takePausedNs());
    now += 60 * SECOND;
    detector.tick();
    now += SECOND;
    assertEquals(60 * SECOND, detector.takePausedNs());
  }

  /** Otherwise, dead servers would count as alive for as long as the leader's duties are slow. */
  @Test
  void slowWorkDoesNotCountAsAPause() {
    PauseDetector detector = new PauseDetector(() -> now);
    for (int i = 0; i < 120; i++) {
      now += PauseDetector.TICK_NS;
      detector.tick();
    }
    assertEquals(0, detector.takePausedNs());
  }
}
