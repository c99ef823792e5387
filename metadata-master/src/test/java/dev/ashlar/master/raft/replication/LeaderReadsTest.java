package dev.ashlar.master.raft.replication;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.raft.RaftSettings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reads on a leader with real followers. */
@Tag("extended")
final class LeaderReadsTest {
  @ParameterizedTest
  @CsvSource({"1,true", "1,false", "3,true", "3,false"})
  void readsAppendNoEntry(int masters, boolean lease, @TempDir Path dir) throws Exception {
    try (TestGroup group = new TestGroup(dir, masters, settings(2_000, lease))) {
      group.count("a");
      RatisReplicator leader = group.leader();
      long next = leader.log().getNextIndex();
      int ticks = TestGroup.read(leader, "tick");
      for (int i = 0; i < 200; i++) {
        TestGroup.get(leader.readBarrier());
      }
      // A stall of the disk would cause a tick.
      assertEquals(TestGroup.read(leader, "tick") - ticks, leader.appliedIndex() + 1 - next);
      if (lease) {
        TestGroup.await("a lease", () -> leader.readBarrier().state() == Future.State.SUCCESS);
      }
    }
  }

  @Test
  void withoutALeaseNoReadIsAnsweredAlone(@TempDir Path dir) throws Exception {
    try (TestGroup group = new TestGroup(dir, 2, settings(800, false))) {
      group.count("a");
      RatisReplicator leader = group.leader();
      group.stop(group.followerName());
      assertThrows(ExecutionException.class, () -> TestGroup.get(leader.readBarrier()));
    }
  }

  /** With five masters, the successor needs the vote of a follower that had given a promise. */
  @Test
  void leadershipMovesDespiteThePromises(@TempDir Path dir) throws Exception {
    try (TestGroup group = new TestGroup(dir, 5, settings(2_000, true))) {
      group.count("a");
      String successor = group.followerName();
      long term = group.leader().term();
      group.leader().transfer(successor);
      TestGroup.await("the successor to lead", group.get(successor)::isLeader);
      assertTrue(group.get(successor).term() > term);
    }
  }

  @Test
  void isolatedLeaderWithALongTimeoutLosesItsLeaseBeforeFollowersCouldVote(@TempDir Path dir)
      throws Exception {
    try (TestGroup group = new TestGroup(dir, 2, settings(400, true))) {
      group.count("a");
      group.stop("n1");
      RatisReplicator slow = group.start("n1", settings(10_000, true));
      group.count("a");
      if (!slow.isLeader()) {
        group.leader().transfer("n1");
      }
      TestGroup.await("n1 to lead", slow::isLeader);
      group.count("a");
      group.stop("n2");
      TestGroup.pause(400); // the follower's timeout
      assertNotEquals(Future.State.SUCCESS, slow.readBarrier().state());
    }
  }

  static RaftSettings settings(int ms, boolean lease) {
    return new RaftSettings(
        Duration.ofMillis(ms),
        Duration.ofMillis(ms + 600),
        500_000,
        100_000,
        1 << 20,
        lease,
        1L << 30,
        false);
  }
}
