package dev.ashlar.master.raft.replication;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.raft.RaftSettings;
import org.junit.jupiter.api.Test;

final class TickScheduleTest {
  private static final long TICK_NS = RaftSettings.TICK.toNanos();

  private final TickSchedule schedule = new TickSchedule(0);
  private long nowNs;

  private int ticks(int periods, Runnable inEachPeriod) {
    int ticks = 0;
    for (int i = 0; i < periods; i++) {
      nowNs += TICK_NS;
      inEachPeriod.run();
      ticks += schedule.tryTick(nowNs) ? 1 : 0;
    }
    return ticks;
  }

  private void read() {
    schedule.read(nowNs);
  }

  @Test
  void ticksBecomeRareASecondAfterTheLastRead() {
    assertEquals(20, ticks(20, this::read));
    assertEquals(4, ticks(4, () -> {}));
    assertEquals(2, ticks(20, () -> {}));
  }

  @Test
  void streamOfCommandsReplacesTicksUntilItEnds() {
    Runnable readAndCommand =
        () -> {
          read();
          schedule.proposed(nowNs - TICK_NS / 8);
          schedule.answered();
        };
    assertEquals(2, ticks(20, readAndCommand));
    assertEquals(1, ticks(1, this::read));
  }

  @Test
  void commandWhoseLeaseMayEndBeforeTheNextTickReplacesNone() {
    schedule.proposed(TICK_NS * 6 / 10); // the shortest lease lasts 1.4 ticks
    schedule.answered();
    assertEquals(1, ticks(1, this::read));
  }

  @Test
  void ticksDoNotQueueBehindASlowCommand() {
    schedule.proposed(nowNs);
    assertEquals(0, ticks(5, this::read));
    schedule.answered();
    assertEquals(1, ticks(1, this::read));
  }
}
