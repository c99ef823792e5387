package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

final class PunchRateTest {
  private static final long MIB = 1 << 20;
  private static final long TICK_NS = 50_000_000;

  /** The bytes punched in ten seconds of requests, with a constant backlog. */
  private static long punchedWhileBusy(long backlog) {
    PunchRate rate = new PunchRate(0);
    long punched = 0;
    for (int tick = 1; tick <= 200; tick++) {
      for (long left = rate.allowance(tick * TICK_NS, tick, backlog);
          left > 0 && punched < backlog;
          left -= MIB) {
        rate.spend(MIB);
        punched += MIB;
      }
    }
    return punched;
  }

  @Test
  void aBusyDiskSpreadsItsBacklogOverTwoMinutes() {
    assertEquals(1000, (int) (punchedWhileBusy(12_000 * MIB) / MIB), 20);
    assertEquals(44, (int) (punchedWhileBusy(200 * MIB) / MIB), 2, "but at least 4 MiB a second");
  }

  @Test
  void anIdleDiskIsNotLimited() {
    PunchRate rate = new PunchRate(0);
    assertEquals(PunchRate.BURST_BYTES, rate.allowance(TICK_NS, 1, 100 * MIB));
    assertEquals(PunchRate.BURST_BYTES, rate.allowance(100 * TICK_NS, 1, 100 * MIB));
    assertEquals(Long.MAX_VALUE, rate.allowance(101 * TICK_NS, 1, 100 * MIB));
  }
}
