package dev.ashlar.master.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

final class PulseTest {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
  private long now;

  @Test
  void aPauseIsToldOnceWhoeverRunsFirstAgain() {
    Pulse pulse = new Pulse(() -> now);
    now += 60 * SECOND;
    assertEquals(60 * SECOND, pulse.stoodStill());
    assertEquals(0, pulse.stoodStill());
    now += 60 * SECOND;
    pulse.beat();
    now += SECOND;
    assertEquals(60 * SECOND, pulse.stoodStill());
  }

  /** Else servers that are gone would count as alive for as long as duties take long. */
  @Test
  void workThatTakesLongIsNoPause() {
    Pulse pulse = new Pulse(() -> now);
    for (int i = 0; i < 120; i++) {
      now += Pulse.BEAT_NS;
      pulse.beat();
    }
    assertEquals(0, pulse.stoodStill());
  }
}
