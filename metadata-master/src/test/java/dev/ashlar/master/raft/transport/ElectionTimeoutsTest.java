package dev.ashlar.master.raft.transport;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.replication.RatisReplicator;
import dev.ashlar.master.raft.replication.TestGroup;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Future;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
final class ElectionTimeoutsTest {
  private static final AppendEntriesReplyProto REPLY = AppendEntriesReplyProto.getDefaultInstance();

  private final ElectionTimeouts leader = new ElectionTimeouts(Duration.ofSeconds(10));

  private void hearFollower(int timeoutMs) throws IOException {
    leader.observe(
        AppendEntriesReplyProto.parseFrom(
            new ElectionTimeouts(Duration.ofMillis(timeoutMs)).announce(REPLY).toByteArray()));
  }

  @Test
  void shortestTimeoutBoundsTheLease() throws IOException {
    hearFollower(10_000);
    assertEquals(560_000_000, leader.leaseNs(), "a follower may restart with another setting");
    hearFollower(500);
    hearFollower(700);
    assertEquals(350_000_000, leader.leaseNs());
  }

  @Test
  void olderFollowerIsAssumedToUseTheLowestTimeout() {
    leader.observe(REPLY);
    assertEquals(280_000_000, leader.leaseNs());
  }

  @Test
  void isolatedLeaderWithALongTimeoutLosesItsLeaseBeforeFollowersCouldVote(@TempDir Path dir)
      throws Exception {
    try (TestGroup group = new TestGroup(dir, 2, timeout(400))) {
      group.count("a");
      group.stop("n1");
      RatisReplicator slow = group.start("n1", timeout(10_000));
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

  private static RaftSettings timeout(int ms) {
    return new RaftSettings(
        Duration.ofMillis(ms),
        Duration.ofMillis(ms + 1_500),
        500_000,
        100_000,
        1 << 20,
        true,
        1L << 30,
        false);
  }
}
