package dev.ashlar.maintenance;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import java.time.Duration;
import org.junit.jupiter.api.Test;

final class BackgroundCompactionTest {
  @Test
  void onlyLongSearchesWithoutResultPostponeRounds() {
    assertEquals(0, BackgroundCompaction.roundsToSkip(0, null, Duration.ofMillis(100)));
    assertEquals(0, BackgroundCompaction.roundsToSkip(1, null, Duration.ofMinutes(5)));
    assertEquals(10, BackgroundCompaction.roundsToSkip(0, null, Duration.ofSeconds(5)));
    assertEquals(60, BackgroundCompaction.roundsToSkip(0, null, Duration.ofHours(1)));
  }

  @Test
  void waitingForAPolicyPostponesRoundsButOtherFailuresDoNot() {
    AshlarException failure = new AshlarException(ErrorCode.UNAVAILABLE, "Too few disks");
    AshlarException wait =
        NarrowPolicy.offer(NarrowPolicy.of(Policy.parse("rs-4-2"), 4, 1), failure);
    Duration search = Duration.ofSeconds(5);

    assertEquals(10, BackgroundCompaction.roundsToSkip(0, wait, search));
    assertEquals(0, BackgroundCompaction.roundsToSkip(1, wait, search));
    assertEquals(0, BackgroundCompaction.roundsToSkip(0, failure, search));
  }
}
