package dev.ashlar.master.raft.replication;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.raft.RaftSettings;
import java.time.Duration;
import org.junit.jupiter.api.Test;

final class TickScheduleTest {
  private final TickSchedule schedule = new TickSchedule(0);
  private long nowNs;

  private int ticks(Duration period, boolean probing) {
    int ticks = 0;
    for (long endNs = nowNs + period.toNanos(); nowNs < endNs; ) {
      nowNs += RaftSettings.TICK.toNanos();
      if (schedule.isDue(nowNs, probing)) {
        schedule.proposed(nowNs);
        ticks++;
      }
    }
    return ticks;
  }

  @Test
  void idleMonthHasOneTickInFiveMinutes() {
    assertEquals(30 * 24 * 12, ticks(Duration.ofDays(30), false));
  }

  @Test
  void commandsReplaceTicks() {
    for (int i = 0; i < 60; i++) {
      assertEquals(0, ticks(Duration.ofMinutes(1), false));
      schedule.proposed(nowNs);
    }
  }

  @Test
  void slowDiskIsProbedOften() {
    assertEquals(30, ticks(Duration.ofMinutes(1), true));
  }
}
