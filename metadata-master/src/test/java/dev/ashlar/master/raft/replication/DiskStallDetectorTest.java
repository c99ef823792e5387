package dev.ashlar.master.raft.replication;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.replication.DiskStallDetector.Action;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Runs the detector on a model of logs whose syncs take a given time. */
class DiskStallDetectorTest {
  private static final long HANGS = Long.MAX_VALUE / 2;
  private static final long STEP_MS = 10;

  private final DiskStallDetector detector =
      new DiskStallDetector(RaftSettings.DEFAULT.diskLimit(), 0);
  private final Log[] logs = {new Log(), new Log(), new Log(), new Log(), new Log()};
  private long nowMs;
  private long appended;
  private long entryEveryMs = STEP_MS;
  private boolean leads = true;
  private boolean hasLeader = true;

  /** Each sync covers the entries that were appended before it began. */
  private final class Log {
    long synced;
    long syncing;
    long startMs;

    void advance(long syncMs) {
      if (nowMs - startMs >= syncMs) {
        synced = syncing;
      }
      if (synced == syncing) {
        syncing = appended;
        startMs = nowMs;
      }
    }
  }

  /** Returns the action of each check. The first sync time is that of this master. */
  private List<Action> run(int seconds, long... syncMs) {
    List<Action> actions = new ArrayList<>();
    for (long endMs = nowMs + seconds * 1_000L; nowMs < endMs; ) {
      nowMs += STEP_MS;
      appended += nowMs % entryEveryMs == 0 ? 1 : 0;
      Map<String, Long> followers = new HashMap<>();
      for (int i = 0; i < syncMs.length; i++) {
        logs[i].advance(syncMs[i]);
        if (leads && i > 0) {
          followers.put("m" + i, logs[i].synced);
        }
      }
      if (nowMs % RaftSettings.TICK.toMillis() == 0) {
        actions.add(
            detector.check(nowMs * 1_000_000, appended, logs[0].synced, followers, hasLeader));
      }
    }
    return actions;
  }

  private boolean isSlow() {
    return detector.slowSyncNs() > 0;
  }

  @Test
  void slowLeaderHandsOverToTheFasterFollowers() {
    assertEquals(1, Collections.frequency(run(20, 3_000, 10, 2_000, 10, 100), Action.HAND_OVER));
    assertEquals(List.of("m1", "m3", "m4"), detector.fasterFollowers());
    assertEquals(3e9, (double) detector.slowSyncNs(), 1e9);
    List<Action> later = run(70, 3_000, 10, 2_000, 10, 100);
    assertEquals(2, Collections.frequency(later, Action.HAND_OVER), "it tries again");
    assertFalse(later.contains(Action.HALT));
  }

  @Test
  void hangingLeaderHandsOverAndHaltsIfThatFails() {
    assertFalse(run(5, HANGS, 10, 10).contains(Action.HAND_OVER));
    assertTrue(run(2, HANGS, 10, 10).contains(Action.HAND_OVER), "requests may wait only 15 s");
    assertFalse(run(25, HANGS, 10, 10).contains(Action.HALT));
    assertTrue(run(3, HANGS, 10, 10).contains(Action.HALT));
  }

  @Test
  void slowLeaderStaysIfAnotherWouldDoNoBetter() {
    for (long[] syncMs :
        new long[][] {
          {3_000},
          {3_000, 10},
          {3_000, 2_500, 1_500},
          {3_000, 10, HANGS},
          {3_000, 10, 10, 3_000, 3_000},
          {HANGS, HANGS, HANGS}
        }) {
      DiskStallDetectorTest fresh = new DiskStallDetectorTest();
      List<Action> actions = fresh.run(120, syncMs);
      assertFalse(actions.contains(Action.HAND_OVER) || actions.contains(Action.HALT));
      assertTrue(fresh.isSlow(), "health still tells");
    }
  }

  @Test
  void busyDiskIsNotSlow() {
    for (int i = 0; i < 10; i++) {
      assertEquals(List.of(Action.NONE), run(20, 300, 10, 10).stream().distinct().toList());
      assertEquals(List.of(Action.NONE), run(4, HANGS, 10, 10).stream().distinct().toList());
    }
  }

  @Test
  void idleFollowerIsSlowUntilItsSyncsAreQuickAgain() {
    leads = false;
    entryEveryMs = TickSchedule.PROBE_INTERVAL.toMillis();
    run(20, 1_000);
    assertEquals(List.of(Action.ABSTAIN), run(60, 1_000).stream().distinct().toList());
    run(5, 10);
    assertTrue(isSlow());
    run(15, 10);
    assertFalse(isSlow());
  }

  @Test
  void idleLeaderProbesAfterASlowSyncButNotForADeadFollower() {
    entryEveryMs = 10_000;
    run(15, 10, 10, 10);
    assertFalse(detector.needsProbe());
    run(10, 10, 600, 10);
    assertTrue(detector.needsProbe());
    run(10, 600, 10, 10);
    assertTrue(detector.needsProbe());
    run(10, 10, 600, 10);
    run(10, 10, HANGS, 10);
    assertFalse(detector.needsProbe());
  }

  @Test
  void slowMasterStandsOnlyIfNoOtherWins() {
    leads = false;
    run(20, 3_000);
    hasLeader = false;
    assertFalse(run(3, 3_000).contains(Action.NONE));
    assertEquals(Action.NONE, run(1, 3_000).getLast());
  }

  @Test
  void slowMasterThatWasElectedMeasuresItsFollowersFirst() {
    leads = false;
    run(20, 3_000, 3_000, 3_000);
    leads = true;
    assertFalse(run(60, 3_000, 3_000, 3_000).contains(Action.HAND_OVER));
    assertTrue(run(20, 3_000, 10, 10).contains(Action.HAND_OVER));
  }

  @Test
  void fullLeaderDoesNotHandOverToASlowFollower() {
    run(20, 10, 3_000, 10);
    assertEquals(List.of("m2"), detector.promptFollowers());
  }

  @Test
  void processPauseIsNotADiskStall() {
    run(1, HANGS, 10, 10);
    nowMs += 3_600_000;
    assertEquals(List.of(Action.NONE), run(1, HANGS, 10, 10).stream().distinct().toList());
  }
}
