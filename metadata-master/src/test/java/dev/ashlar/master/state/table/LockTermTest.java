package dev.ashlar.master.state.table;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.message.ClockReading;
import org.junit.jupiter.api.Test;

class LockTermTest {
  private static final long DAY = 86_400_000;

  private static LockClock clock(long days, long aheadDays) {
    return new LockClock(
        new ClockReading(1, days * DAY, days * DAY, (days + aheadDays) * DAY),
        days * DAY,
        days * DAY);
  }

  @Test
  void clockThatIsAheadExtendsADefaultRetentionByATenthAtMost() {
    LockTerm term = LockTerm.fromRecentClock(clock(0, 20_000), 0, 30 * DAY);
    assertFalse(term.hasEnded(clock(29, 0)));
    assertTrue(term.hasEnded(clock(33, 0)));
  }

  @Test
  void dateIsKeptWhateverTheAgeOfTheStoredClock() {
    LockTerm term = LockTerm.untilDate(clock(0, 0), 100 * DAY, 101 * DAY);
    assertFalse(term.hasEnded(clock(100, 0)));
    assertTrue(term.hasEnded(clock(101, 0)));
  }
}
