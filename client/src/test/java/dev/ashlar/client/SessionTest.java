package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.FeatureRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.testing.Seed;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the client's session with the masters: leader discovery, retries, lost replies and expiry.
 */
class SessionTest {
  private static final Policy POLICY = Policy.parse("xor-2-1-16k");

  @Test
  void commandIsAppliedOnceDespiteALostReply() throws Exception {
    long seed = Seed.value();
    System.out.println("seed " + seed);
    Random random = new Random(seed);
    try (FakeCluster cluster = new FakeCluster(3, POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.loseReply =
          request -> {
            synchronized (random) {
              return random.nextInt(3) == 0;
            }
          };
      ConcurrentLinkedQueue<Throwable> failures = new ConcurrentLinkedQueue<>();
      var threads = new java.util.ArrayList<Thread>();
      for (int t = 0; t < 4; t++) {
        int id = t;
        threads.add(
            Thread.ofVirtual()
                .start(() -> {
                  try {
                    for (int i = 0; i < 5; i++) {
                      byte[] content = FakeCluster.bytes(i, 200_000);
                      StageOptions once = StageOptions.DEFAULT.withReplace(false);
                      Attr attr = FakeCluster.put(fs, "f" + id + "-" + i, content, once);
                      assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
                    }
                  } catch (Throwable e) {
                    failures.add(e);
                  }
                }));
      }
      for (Thread thread : threads) {
        assertTrue(thread.join(Duration.ofSeconds(60)));
      }
      assertTrue(failures.isEmpty(), () -> failures.toString());
      assertEquals(20, cluster.state.count("Stage"));
      assertEquals(20, cluster.state.count("Commit"));
    }
  }

  @Test
  void findsTheLeaderAtAnyAddress() throws Exception {
    try (FakeCluster cluster = new FakeCluster(3, POLICY, 3);
        AshlarFileSystem fs = cluster.connect()) {
      for (int round = 0; round < 6; round++) {
        cluster.leader = round % 3;
        byte[] content = FakeCluster.bytes(round, 1000);
        Attr attr = FakeCluster.put(fs, "f" + round, content);
        assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      }
      cluster.masters.get(0).close();
      cluster.leader = 1;
      assertEquals(1000, fs.lookup(Attr.ROOT, "f0").size());
      cluster.masters.get(1).close();
      cluster.leader = 2;
      assertEquals(1000, fs.lookup(Attr.ROOT, "f0").size());
    }
  }

  @Test
  void waitsForAnElection() throws Exception {
    try (FakeCluster cluster = new FakeCluster(3, POLICY, 3);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.leader = -1;
      AtomicInteger requests = new AtomicInteger();
      Thread election =
          Thread.ofVirtual()
              .start(() -> {
                FakeCluster.await("several refused requests", () -> cluster.refused.get() > 5);
                cluster.leader = 2;
                requests.set(cluster.refused.get());
              });
      FakeCluster.put(fs, "f", new byte[100]);
      assertTrue(election.join(Duration.ofSeconds(10)));
      assertTrue(requests.get() > 5);
    }
  }

  /** The commit is applied, its reply is lost, and then there is no leader. */
  @Test
  void unknownOutcomeIsNeverReportedAsARefusal() throws Exception {
    try (FakeCluster cluster = new FakeCluster(3, POLICY, 3);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(cluster.config().withMasterDeadline(Duration.ofMillis(500)))) {
      cluster.loseReply =
          request -> {
            if (isCommit(request)) {
              cluster.leader = -1;
            }
            return isCommit(request);
          };
      AshlarException e =
          assertThrows(AshlarException.class, () -> FakeCluster.put(fs, "f", new byte[100]));
      assertEquals(ErrorCode.TIMEOUT, e.code(), e.getMessage());
      assertEquals(1, cluster.state.count("Commit"));
    }
  }

  @Test
  void onlyAChangeHasAnUnknownOutcome() throws Exception {
    try (FakeCluster cluster = new FakeCluster(3, POLICY);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(cluster.config().withMasterDeadline(Duration.ofMillis(300)))) {
      cluster.masterFault =
          request ->
              request instanceof FeatureRequest.GetFeatures
                  ? null
                  : new AshlarException(ErrorCode.TIMEOUT, "no answer");
      AshlarException query = assertThrows(AshlarException.class, fs::statfs);
      assertFalse(query.getMessage().contains("happened"), query.getMessage());
      AshlarException change =
          assertThrows(AshlarException.class, () -> fs.mkdir(Attr.ROOT, "d", 0755));
      assertTrue(change.getMessage().contains("happened"), change.getMessage());
    }
  }

  @Test
  void unreachableMastersGiveAClearError() throws Exception {
    ClientConfig unreachable =
        ClientConfig.of("127.0.0.1:1,127.0.0.1:2").withMasterDeadline(Duration.ofMillis(200));
    try (AshlarFileSystem fs = AshlarFileSystem.connect(unreachable)) {
      AshlarException e = assertThrows(AshlarException.class, () -> fs.lookup(Attr.ROOT, "f"));
      assertEquals(ErrorCode.UNAVAILABLE, e.code());
      assertTrue(e.getMessage().contains("127.0.0.1:1"), e.getMessage());
    }
  }

  @Test
  void expiredSessionIsReplacedIfNoCommandIsInDoubt() throws Exception {
    try (FakeCluster cluster = new FakeCluster(3, POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      FakeCluster.put(fs, "a", new byte[10]);
      try (FileWriter writer =
          fs.stage(Attr.ROOT, "b", StageOptions.DEFAULT.withExpectedSize(1 << 20))) {
        writer.write(java.nio.ByteBuffer.wrap(new byte[10]));
        cluster.state.expireSessions();
        AshlarException e = assertThrows(AshlarException.class, writer::commit);
        assertEquals(ErrorCode.LEASE_LOST, e.code());
      }
      assertEquals(10, FakeCluster.put(fs, "c", new byte[10]).size());
    }
  }

  /** A NOT_LEADER reply proves that the command was not applied, so its outcome is not in doubt. */
  @Test
  void aSessionThatExpiredUnderAnotherLeaderIsReplaced() throws Exception {
    try (FakeCluster cluster = new FakeCluster(3, POLICY, 3);
        AshlarFileSystem fs = cluster.connect()) {
      FakeCluster.put(fs, "a", new byte[10]);
      cluster.leader = 1;
      cluster.state.expireSessions();
      assertEquals(10, FakeCluster.put(fs, "b", new byte[10]).size());
    }
  }

  /**
   * The commit is applied and its reply is lost. A later error must not be reported as its outcome.
   */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void lostReplyIsNeverReportedAsARefusal(boolean interrupted) throws Exception {
    AtomicInteger commits = new AtomicInteger();
    try (FakeCluster cluster = new FakeCluster(3, POLICY);
        RpcClient toMasters = new RpcClient("to-masters", Role.MASTER);
        RpcClient toServers = new RpcClient("to-servers", Role.CHUNK_SERVER);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster.config(),
                RealWorld.INSTANCE,
                (address, message, payload, timeout) -> {
                  if (isCommit(message) && commits.incrementAndGet() == 2 && interrupted) {
                    Thread.currentThread().interrupt();
                    return CompletableFuture.failedFuture(
                        new AshlarException(ErrorCode.UNAVAILABLE, "no connection"));
                  }
                  return toMasters.send(address, message, payload, timeout);
                },
                toServers)) {
      cluster.loseReply =
          request -> {
            if (isCommit(request) && !interrupted) {
              cluster.state.expireSessions();
            }
            return isCommit(request);
          };
      AshlarException e =
          assertThrows(AshlarException.class, () -> FakeCluster.put(fs, "f", new byte[100]));
      assertEquals(ErrorCode.TIMEOUT, e.code(), e.getMessage());
      assertEquals(2, commits.get());
      assertEquals(1, cluster.state.count("Commit"));
    }
  }

  private static boolean isCommit(Message message) {
    return message instanceof MasterRequest.Submit s && s.command() instanceof CommitFiles;
  }

  /**
   * A snapshot may take minutes. After an early timeout, the retry would start another one on the
   * next master.
   */
  @Test
  void administrativeActionMayUseTheWholeDeadline() throws Exception {
    Queue<Duration> timeouts = new ConcurrentLinkedQueue<>();
    ClientConfig config = ClientConfig.of("127.0.0.1:1").withMasterDeadline(Duration.ofMinutes(3));
    RpcSender masters =
        (address, message, payload, timeout) -> {
          timeouts.add(timeout);
          return CompletableFuture.failedFuture(new AshlarException(ErrorCode.INVALID, "no"));
        };
    try (AshlarFileSystem fs =
        AshlarFileSystem.connect(config, new StillWorld(), masters, masters)) {
      assertThrows(
          AshlarException.class, () -> fs.admin().administer(new AdminRequest.WriteSnapshot()));
    }
    assertEquals(List.of(Duration.ofMinutes(3)), List.copyOf(timeouts));
  }

  @Test
  void refusedCommandIsNotRetried() throws Exception {
    try (FakeCluster cluster = new FakeCluster(3, POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      AtomicInteger requests = new AtomicInteger();
      cluster.masterFault =
          request -> {
            if (request instanceof MasterRequest.Lookup) {
              requests.incrementAndGet();
              return new AshlarException(ErrorCode.PERMISSION, "no");
            }
            return null;
          };
      assertThrows(AshlarException.class, () -> fs.lookup(Attr.ROOT, "f"));
      assertEquals(1, requests.get());
    }
  }
}
