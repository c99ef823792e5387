package dev.ashlar.master.raft.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import org.junit.jupiter.api.Test;

final class VotePromiseTest {
  private final VotePromise promise = new VotePromise(Duration.ofNanos(100), 0);

  @Test
  void noVoteIsGivenUntilTheLastPromiseEnds() {
    assertEquals(100, promise.give(1, () -> 1, 1000));
    assertEquals(100, promise.give(1, () -> 1, 950));
    assertFalse(promise.beginVote(1099));
    assertTrue(promise.beginVote(1100));
  }

  @Test
  void noPromiseIsGivenDuringOrAfterAVote() {
    assertTrue(promise.beginVote(0));
    assertEquals(0, promise.give(1, () -> 1, 0));
    promise.endVote();
    assertEquals(0, promise.give(1, () -> 2, 0));
    assertFalse(promise.binds(1));
    assertEquals(100, promise.give(2, () -> 2, 0));
  }

  @Test
  void promiseDoesNotOutlastTheDelayOfARestart() {
    assertEquals(
        VotePromise.MAX_LENGTH.toNanos(),
        new VotePromise(Duration.ofSeconds(10), 0).give(1, () -> 1, 0));
  }
}
