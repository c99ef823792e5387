package dev.ashlar.master.raft.replication;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Detecting that the leader's own disk is the reason why nothing commits. */
class DiskStallDetectorTest {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

  private long now;
  private final DiskStallDetector detector = new DiskStallDetector(now);

  /** Polls the detector for ten seconds, five times a second. Returns the last stall time. */
  private long poll(long synced, long... followers) {
    long held = 0;
    for (int i = 0; i < 50; i++) {
      now += SECOND / 5;
      held = detector.stalledNs(now, synced, followers);
    }
    return held;
  }

  @Test
  void leaderThatLagsBehindItsFollowersIsDetected() {
    assertTrue(poll(7, 8, 8) > 9 * SECOND);
    assertEquals(0, detector.stalledNs(now, 8, new long[] {9, 9}), "it got on");
    assertTrue(poll(8, 9, 9, 9, 8) > 9 * SECOND, "three of five need it no more");
    assertEquals(0, detector.stalledNs(now, 8, null), "another leads");
  }

  @Test
  void noStallIsReportedIfAnotherLeaderWouldDoNoBetter() {
    assertEquals(0, poll(7), "it is alone");
    assertEquals(0, poll(7, 7, 7), "nothing to do");
    assertEquals(0, poll(7, 8, 7), "one follower is as slow");
    assertEquals(0, poll(7, 8), "one of two decides nothing");
    assertEquals(0, poll(7, 8, 8, 7, 7));
  }

  @Test
  void processPauseIsNotADiskStall() {
    detector.stalledNs(now, 7, new long[] {8, 8});
    detector.stalledNs(now, 7, new long[] {8, 8});
    assertTrue(detector.stalledNs(now + 3600 * SECOND, 7, new long[] {8, 8}) <= SECOND);
  }
}
