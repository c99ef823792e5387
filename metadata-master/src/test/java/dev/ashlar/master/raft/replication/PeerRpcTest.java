package dev.ashlar.master.raft.replication;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.raft.lease.ReadLease;
import dev.ashlar.master.raft.transport.LeaseFields;
import dev.ashlar.master.raft.transport.PeerLink;
import dev.ashlar.master.raft.transport.PeerMessage;
import dev.ashlar.master.raft.transport.PeerRpc;
import dev.ashlar.master.raft.transport.PeerRpcType;
import dev.ashlar.master.raft.transport.PeerServer;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.testing.Ports;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.apache.ratis.util.Timestamp;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The RPCs between masters, including those with real Raft groups. */
@Timeout(120)
@Tag("extended")
public final class PeerRpcTest {
  /** Long enough for a reply that does not wait for the disk. */
  private static final Duration SOON = Duration.ofMillis(500);

  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final RequestVoteRequestProto VOTE_REQUEST =
      RequestVoteRequestProto.newBuilder()
          .setServerRequest(
              RaftRpcRequestProto.newBuilder().setReplyId(ByteString.copyFrom("n2", UTF_8)))
          .build();
  private static final RequestVoteReplyProto VOTE =
      RequestVoteReplyProto.newBuilder().setTerm(7).build();

  @TempDir Path dir;

  @Test
  void duplicateEntriesAreAcknowledgedOnlyAfterTheSync() throws Exception {
    try (TestGroup group = new TestGroup(dir, 3, TestGroup.SETTINGS)) {
      assertEquals(1, group.count("a"));
      RatisReplicator leader = group.leader();
      String follower = group.followerName();
      TestGroup.await(
          "the follower to have everything",
          () -> group.get(follower).log().getFlushIndex() == leader.log().getNextIndex() - 1);
      long next = leader.log().getNextIndex();
      // Holding this lock keeps the follower's log from reporting a sync.
      synchronized (group.get(follower).acknowledgements()) {
        assertEquals(2, group.count("a"), "the other two are a majority");
        RaftLog log = group.get(follower).log();
        TestGroup.await("the entry to reach the follower", () -> log.getNextIndex() > next);
        AppendEntriesRequestProto request = request(group, follower, next);
        IOException e = assertThrows(IOException.class, () -> ask(group, follower, request, SOON));
        assertTrue(log.getFlushIndex() < next, "answered without a sync: " + e);
      }
      TestGroup.await(
          "the follower to sync it", () -> group.get(follower).log().getFlushIndex() >= next);
    }
  }

  @Test
  void entriesThatReplaceOthersAreAnsweredOnceTheyAreSynced() throws Exception {
    try (TestGroup group = new TestGroup(dir, 3, TestGroup.SETTINGS);
        HeldLog held = new HeldLog(group, group.followerName())) {
      AppendEntriesRequestProto request = held.replaceLastEntry();
      assertThrows(
          IOException.class,
          () -> ask(group, held.master, request, SOON),
          "answered though the old entry was not even cut off");
      held.release();
      assertEquals(AppendResult.SUCCESS, ask(group, held.master, request, PATIENCE).getResult());
    }
  }

  @Test
  void masterDoesNotRequestVotesWhileTruncatingItsLog() throws Exception {
    CompletableFuture<Void> asked = new CompletableFuture<>();
    try (TestGroup group = new TestGroup(dir, 3, LeaderReadsTest.settings(600, false));
        HeldLog held = new HeldLog(group, group.followerName())) {
      AppendEntriesRequestProto request = held.replaceLastEntry();
      // Ratis itself waits for the entries, but only until it has voted.
      vote(group, held.other, held.master, request.getLeaderTerm() + 1);
      try (PeerServer voter =
          new PeerServer(
              held.other,
              address(group.setup(held.other).raftAddress()),
              question -> {
                if (question.kind() == PeerMessage.VOTE) {
                  asked.complete(null);
                }
                throw new IOException("not now");
              },
              null)) {
        voter.start();
        long patience = 3 * TestGroup.SETTINGS.timeoutMax().toMillis();
        assertThrows(TimeoutException.class, () -> asked.get(patience, TimeUnit.MILLISECONDS));
        held.release();
        asked.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      }
    }
  }

  @Test
  void entriesReplacedByASnapshotAreNotAwaited() throws Exception {
    String me = "127.0.0.1:" + Ports.free();
    String voter = "127.0.0.1:" + Ports.free();
    DivisionInfo info = fake(DivisionInfo.class, Map.of("getCurrentTerm", 0L));
    Map<String, Object> library =
        Map.of(
            "getDivision", fake(RaftServer.Division.class, Map.of("getInfo", info)),
            "appendEntriesAsync", new CompletableFuture<>(),
            "installSnapshot", InstallSnapshotReplyProto.getDefaultInstance());
    RaftRpcRequestProto head =
        RaftRpcRequestProto.newBuilder()
            .setReplyId(ByteString.copyFrom("n1", UTF_8))
            .setRaftGroupId(
                RaftGroupIdProto.newBuilder().setId(RaftGroupId.randomId().toByteString()))
            .build();
    try (PeerServer peer = new PeerServer("n2", address(voter), question -> VOTE, null);
        PeerRpc rpc = rpc(me, library);
        PeerLink link = new PeerLink("n1", me, null)) {
      peer.start();
      rpc.start();
      rpc.addRaftPeers(List.of(RatisAdmin.peer(new Replicator.Member("n2", voter))));
      AppendEntriesRequestProto entries =
          AppendEntriesRequestProto.newBuilder()
              .setServerRequest(head)
              .addEntries(LogEntryProto.getDefaultInstance())
              .build();
      TestGroup.await(
          "the entries to arrive",
          () -> {
            assertThrows(IOException.class, () -> ask("n1", me, entries, SOON));
            try {
              return !VOTE.equals(rpc.requestVote(VOTE_REQUEST));
            } catch (IOException e) { // it has stopped requesting votes
              return true;
            }
          });
      InstallSnapshotRequestProto snapshot =
          InstallSnapshotRequestProto.newBuilder()
              .setServerRequest(head)
              .setSnapshotChunk(SnapshotChunkProto.newBuilder().setDone(true))
              .build();
      link.call(PeerMessage.SNAPSHOT, snapshot, PATIENCE);
      assertEquals(VOTE, rpc.requestVote(VOTE_REQUEST));
    }
  }

  /** Otherwise, a deadlock: the leader holds a lock that the appender needs, and waits for it. */
  @Test
  void higherTermIsNotReportedOnTheAppenderThread() throws Exception {
    String follower = "127.0.0.1:" + Ports.free();
    AppendEntriesRequestProto request =
        AppendEntriesRequestProto.newBuilder()
            .setServerRequest(VOTE_REQUEST.getServerRequest())
            .build();
    AppendEntriesReplyProto rejection =
        AppendEntriesReplyProto.newBuilder().setResult(AppendResult.NOT_LEADER).setTerm(7).build();
    CompletableFuture<Thread> reporter = new CompletableFuture<>();
    LogAppender appender =
        fake(
            LogAppender.class,
            method ->
                switch (method) {
                  case "getFollowerId" -> RaftPeerId.valueOf("n2");
                  case "getFollower" -> fake(FollowerInfo.class, _ -> RaftPeerId.valueOf("n2"));
                  case "newAppendEntriesRequest" -> request;
                  case "onFollowerTerm" -> reporter.complete(Thread.currentThread());
                  default -> false;
                });
    try (PeerServer peer = new PeerServer("n2", address(follower), _ -> rejection, null);
        PeerRpc rpc = rpc("127.0.0.1:" + Ports.free(), Map.of())) {
      peer.start();
      rpc.addRaftPeers(List.of(RatisAdmin.peer(new Replicator.Member("n2", follower))));
      rpc.registerAppender(appender);
      assertThrows(IOException.class, () -> rpc.appendEntries(request));
      assertNotEquals(Thread.currentThread(), reporter.get(PATIENCE.toSeconds(), TimeUnit.SECONDS));
    }
  }

  /** Ratis throws while it starts. Pending entries would keep this master from campaigning. */
  @Test
  void entriesRejectedByRatisAreNotAwaited() throws Exception {
    String me = "127.0.0.1:" + Ports.free();
    String voter = "127.0.0.1:" + Ports.free();
    Map<String, Object> refusing = Map.of("getDivision", fake(RaftServer.Division.class, Map.of()));
    AppendEntriesRequestProto entries =
        AppendEntriesRequestProto.newBuilder()
            .setServerRequest(
                RaftRpcRequestProto.newBuilder()
                    .setReplyId(ByteString.copyFrom("n1", UTF_8))
                    .setRaftGroupId(
                        RaftGroupIdProto.newBuilder().setId(RaftGroupId.randomId().toByteString())))
            .addEntries(LogEntryProto.getDefaultInstance())
            .build();
    try (PeerServer peer = new PeerServer("n2", address(voter), question -> VOTE, null);
        PeerRpc rpc = rpc(me, refusing)) {
      peer.start();
      rpc.start();
      rpc.addRaftPeers(List.of(RatisAdmin.peer(new Replicator.Member("n2", voter))));
      assertThrows(IOException.class, () -> ask("n1", me, entries, PATIENCE));
      assertEquals(VOTE, rpc.requestVote(VOTE_REQUEST));
    }
  }

  /** It cannot reply while it syncs the last part. An earlier failed part must not count. */
  @Test
  void leaderWaitsForANewMasterThatSyncsItsSnapshot() throws Exception {
    String newcomer = "127.0.0.1:" + Ports.free();
    RaftRpcRequestProto head =
        RaftRpcRequestProto.newBuilder().setReplyId(ByteString.copyFrom("n2", UTF_8)).build();
    InstallSnapshotRequestProto part =
        InstallSnapshotRequestProto.newBuilder().setServerRequest(head).build();
    AtomicInteger parts = new AtomicInteger();
    CompletableFuture<Void> synced = new CompletableFuture<>();
    CompletableFuture<Void> patient = new CompletableFuture<>();
    PeerServer.Handler answers =
        question -> {
          if (question.kind() != PeerMessage.SNAPSHOT || parts.incrementAndGet() == 1) {
            throw new IOException("not now");
          }
          if (parts.get() == 3) {
            synced.join();
          }
          return InstallSnapshotReplyProto.getDefaultInstance();
        };
    try (PeerServer peer = new PeerServer("n2", address(newcomer), answers, null);
        PeerRpc rpc = rpc("127.0.0.1:" + Ports.free(), Map.of())) {
      peer.start();
      rpc.start();
      rpc.addRaftPeers(List.of(RatisAdmin.peer(new Replicator.Member("n2", newcomer))));
      assertThrows(IOException.class, () -> rpc.installSnapshot(part));
      rpc.installSnapshot(part);
      CompletableFuture<Void> last =
          CompletableFuture.runAsync(() -> assertDoesNotThrow(() -> rpc.installSnapshot(part)));
      TestGroup.await("the last part to arrive", () -> parts.get() == 3);
      rpc.registerAppender(joining(head, patient));
      patient.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      synced.complete(null);
      last.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    }
  }

  /**
   * Fakes the leader's appender for a joining master that has long been silent.
   *
   * @param patient completes if the leader keeps waiting, and fails if it gives up
   */
  private static LogAppender joining(RaftRpcRequestProto head, CompletableFuture<Void> patient) {
    FollowerInfo follower =
        fake(
            FollowerInfo.class,
            method ->
                switch (method) {
                  case "getId" -> RaftPeerId.valueOf("n2");
                  case "getLastRpcResponseTime" -> Timestamp.currentTime().addTimeMs(-10_000);
                  case "updateLastRpcResponseTime" -> patient.complete(null);
                  default -> throw new IllegalStateException(method);
                });
    LeaderState leader =
        fake(
            LeaderState.class,
            method ->
                method.equals("isFollowerBootstrapping")
                    || patient.completeExceptionally(new IllegalStateException(method)));
    Map<String, Object> timing = Map.of("minRpcTimeoutMs", 800);
    return fake(
        LogAppender.class,
        Map.of(
            "getFollowerId",
            RaftPeerId.valueOf("n2"),
            "getFollower",
            follower,
            "getLeaderState",
            leader,
            "isRunning",
            true,
            "getServer",
            fake(
                RaftServer.Division.class,
                Map.of("properties", fake(DivisionProperties.class, timing))),
            "newAppendEntriesRequest",
            AppendEntriesRequestProto.newBuilder().setServerRequest(head).build()));
  }

  @Test
  void aSnapshotOfAPastLeaderDoesNotChangeTheMembers() throws Exception {
    try (TestGroup group = new TestGroup(dir, 3, TestGroup.SETTINGS)) {
      assertEquals(1, group.count("a"));
      String follower = group.followerName();
      RatisReplicator replicator = group.get(follower);
      List<Replicator.Member> members = replicator.members();
      long past = replicator.term() - 1;
      InstallSnapshotRequestProto request =
          InstallSnapshotRequestProto.newBuilder()
              .setServerRequest(head(group, group.leaderName(), follower))
              .setLeaderTerm(past)
              .setSnapshotChunk(
                  SnapshotChunkProto.newBuilder().setTermIndex(TermIndexProto.newBuilder()))
              .setLastRaftConfigurationLogEntryProto(
                  LogEntryProto.newBuilder()
                      .setTerm(past)
                      .setConfigurationEntry(
                          RaftConfigurationProto.newBuilder()
                              .addPeers(RatisAdmin.peer(members.getFirst()).getRaftPeerProto())))
              .build();
      try (PeerLink link = new PeerLink(follower, group.setup(follower).raftAddress(), null)) {
        assertEquals(
            InstallSnapshotResult.NOT_LEADER,
            InstallSnapshotReplyProto.parseFrom(link.call(PeerMessage.SNAPSHOT, request, PATIENCE))
                .getResult());
      }
      assertEquals(members, replicator.members());
    }
  }

  /** Otherwise, one master could count as two members. */
  @Test
  void aMasterAnswersOnlyUnderItsOwnName() throws Exception {
    try (TestGroup group = new TestGroup(dir, 3, TestGroup.SETTINGS)) {
      assertEquals(1, group.count("a"));
      String follower = group.followerName();
      RatisReplicator leader = group.leader();
      AshlarException e =
          assertThrows(
              AshlarException.class,
              () -> leader.add(new Replicator.Member("n4", group.setup(follower).raftAddress())));
      assertTrue(String.valueOf(e.getMessage()).contains(follower), e.getMessage());
      AppendEntriesRequestProto request = request(group, follower, 1);
      AppendEntriesRequestProto another =
          request.toBuilder()
              .setServerRequest(
                  request.getServerRequest().toBuilder()
                      .setReplyId(ByteString.copyFrom("n4", UTF_8)))
              .build();
      assertNotEquals(AppendResult.NOT_LEADER, ask(group, follower, request, PATIENCE).getResult());
      assertThrows(IOException.class, () -> ask(group, follower, another, PATIENCE));
    }
  }

  @Test
  void anAddressThatWasMistypedCanBeCorrected() throws Exception {
    String wrong = "127.0.0.1:" + Ports.free();
    String right = "127.0.0.1:" + Ports.free();
    try (PeerServer peer = new PeerServer("n2", address(right), question -> VOTE, null);
        PeerRpc rpc = rpc(wrong, Map.of())) {
      peer.start();
      rpc.addRaftPeers(List.of(RatisAdmin.peer(new Replicator.Member("n2", wrong))));
      assertThrows(IOException.class, () -> rpc.requestVote(VOTE_REQUEST));
      rpc.addRaftPeers(List.of(RatisAdmin.peer(new Replicator.Member("n2", right))));
      assertEquals(VOTE, rpc.requestVote(VOTE_REQUEST));
    }
  }

  @Test
  void followerWithANewVoteDoesNotAcknowledgeTheOldLeader() throws Exception {
    try (TestGroup group = new TestGroup(dir, 3, LeaderReadsTest.settings(600, false))) {
      assertEquals(1, group.count("a"));
      RatisReplicator leader = group.leader();
      String follower = group.followerName();
      RatisReplicator voter = group.get(follower);
      TestGroup.await(
          "the follower to have everything",
          () -> voter.log().getFlushIndex() == leader.log().getNextIndex() - 1);
      long next = leader.log().getNextIndex();
      long term = leader.term();
      CompletableFuture<AppendResult> answer;
      synchronized (voter.acknowledgements()) {
        assertEquals(2, group.count("a"));
        TestGroup.await("the entry to arrive", () -> voter.log().getNextIndex() > next);
        AppendEntriesRequestProto request = request(group, follower, next);
        answer =
            CompletableFuture.supplyAsync(() -> {
              try {
                return ask(group, follower, request, Duration.ofSeconds(60)).getResult();
              } catch (IOException e) {
                return AppendResult.UNRECOGNIZED;
              }
            });
        TestGroup.await("the entry to wait for its sync", () -> waitsForSync(follower));
        String candidate =
            Stream.of("n1", "n2", "n3")
                .filter(n -> !n.equals(follower) && !n.equals(group.leaderName()))
                .findFirst()
                .orElseThrow();
        vote(group, candidate, follower, term + 1);
        assertTrue(voter.term() > term);
      }
      assertNotEquals(AppendResult.SUCCESS, answer.get(60, TimeUnit.SECONDS));
    }
  }

  /** The candidate has collected its pre-votes earlier, so Ratis alone would grant the vote. */
  @Test
  void followerGivesNoVoteWhileItsLeaderHoldsALease() throws Exception {
    try (TestGroup group = new TestGroup(dir, 2, LeaderReadsTest.settings(800, true))) {
      group.count("a");
      RatisReplicator leader = group.leader();
      String name = group.leaderName();
      String follower = group.followerName();
      long term = leader.term();

      long askedNs = System.nanoTime();
      AppendEntriesRequestProto heartbeat =
          request(group, follower, leader.log().getNextIndex() - 1).toBuilder()
              .clearEntries()
              .build();
      long promisedNs =
          LeaseFields.promisedNs(
              ask(group, follower, LeaseFields.askingPromise(heartbeat), PATIENCE));
      assertTrue(promisedNs > 0);
      try {
        vote(group, name, follower, term + 1);
        assertTrue(System.nanoTime() - askedNs >= promisedNs, "It voted during its promise");
      } catch (IOException e) {
        assertTrue(String.valueOf(e.getMessage()).contains("promised"), e.toString());
      }
    }
  }

  @Test
  void leaderStaysDespiteSlowFollowerSyncs() throws Exception {
    RaftSettings s = TestGroup.SETTINGS;
    RaftSettings patient =
        new RaftSettings(
            Duration.ofSeconds(2),
            Duration.ofSeconds(3),
            s.snapshotThreshold(),
            s.logPreserved(),
            s.segmentBytes(),
            s.readLease(),
            s.mapSizeBytes(),
            s.acceptTornEnd());
    try (TestGroup group = new TestGroup(dir, 3, patient)) {
      assertEquals(1, group.count("a"));
      RatisReplicator leader = group.leader();
      long term = leader.term();
      List<RatisReplicator> followers =
          Stream.of("n1", "n2", "n3").map(group::get).filter(r -> r != leader).toList();
      CompletableFuture<byte[]> slow;
      synchronized (followers.get(0).acknowledgements()) {
        synchronized (followers.get(1).acknowledgements()) {
          slow = leader.propose("a".getBytes(UTF_8));
          TestGroup.pause(3 * patient.timeoutMax().toMillis());
          assertTrue(leader.isLeader());
        }
      }
      assertEquals("2", new String(TestGroup.get(slow), UTF_8));
      assertEquals(term, leader.term());
    }
  }

  @Test
  void abstainingMasterAsksForNoVotes() throws Exception {
    String voterAddress = "127.0.0.1:" + Ports.free();
    RequestVoteRequestProto request =
        RequestVoteRequestProto.newBuilder()
            .setServerRequest(
                RaftRpcRequestProto.newBuilder().setReplyId(ByteString.copyFromUtf8("n2")))
            .build();
    RequestVoteReplyProto reply = RequestVoteReplyProto.newBuilder().setTerm(7).build();
    try (PeerServer voter = new PeerServer("n2", address(voterAddress), _ -> reply, null);
        PeerRpc rpc = rpc("127.0.0.1:" + Ports.free(), Map.of())) {
      voter.start();
      rpc.addRaftPeers(List.of(RatisAdmin.peer(new Replicator.Member("n2", voterAddress))));
      rpc.abstain(true);
      assertThrows(IOException.class, () -> rpc.requestVote(request));
      rpc.abstain(false);
      assertEquals(reply, rpc.requestVote(request));
    }
  }

  /** It still sends heartbeats, because they need no disk. */
  @Test
  void leaderWithAHangingDiskIsReplaced() throws Exception {
    try (TestGroup group = new TestGroup(dir, 3, TestGroup.SETTINGS)) {
      assertEquals(1, group.count("a"));
      RatisReplicator hanging = group.leader();
      List<RatisReplicator> others =
          Stream.of("n1", "n2", "n3").map(group::get).filter(r -> r != hanging).toList();
      synchronized (hanging.acknowledgements()) {
        var _ = hanging.propose("b".getBytes(UTF_8));
        TestGroup.await("another to lead", () -> others.stream().anyMatch(Replicator::isLeader));
        RatisReplicator successor =
            others.stream().filter(Replicator::isLeader).findFirst().orElseThrow();
        assertEquals("2", new String(TestGroup.get(successor.propose("a".getBytes(UTF_8))), UTF_8));
        TestGroup.await("the verdict on its disk", () -> hanging.slowDisk() != null);
      }
      TestGroup.await("the old one to catch up", () -> TestGroup.read(hanging, "a") == 2);
      assertEquals(List.of(), group.fatal);
    }
  }

  private static boolean waitsForSync(String master) {
    return Thread.getAllStackTraces().entrySet().stream()
        .filter(t -> t.getKey().getName().startsWith(master + "-raft-"))
        .flatMap(t -> Arrays.stream(t.getValue()))
        .anyMatch(frame -> frame.getMethodName().equals("awaitSynced"));
  }

  /** An isolated master whose log worker neither writes nor truncates until it is released. */
  private static final class HeldLog implements AutoCloseable {
    private static final String POINT = "SegmentedRaftLogWorker.runWorker";

    private final TestGroup group;
    private final String master;
    private final String other;
    private final CompletableFuture<Void> released = new CompletableFuture<>();

    HeldLog(TestGroup group, String master) throws Exception {
      this.group = group;
      this.master = master;
      assertEquals(1, group.count("a"));
      other = group.leaderName();
      Stream.of("n1", "n2", "n3").forEach(group::stop);
      CompletableFuture<Void> held = new CompletableFuture<>();
      CodeInjectionForTesting.put(
          POINT,
          (id, remote, arguments) -> {
            held.complete(null);
            released.join();
            return true;
          });
      try {
        group.start(master);
        held.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      } finally {
        CodeInjectionForTesting.remove(POINT);
      }
    }

    /** Replaces the last entry, as would a next-term leader that never had that entry. */
    AppendEntriesRequestProto replaceLastEntry() throws IOException {
      RatisReplicator replicator = group.get(master);
      RaftLog log = replicator.log();
      long last = log.getNextIndex() - 1;
      long term = replicator.term() + 1;
      AppendEntriesRequestProto request =
          request(
              head(group, other, master),
              term,
              Objects.requireNonNull(log.getTermIndex(last - 1)),
              log.get(last).toBuilder().setTerm(term).build());
      TestGroup.await(
          "the entry to arrive",
          () -> {
            assertThrows(IOException.class, () -> ask(group, master, request, SOON));
            return TermIndex.valueOf(term, last).equals(log.getTermIndex(last));
          });
      assertTrue(log.getFlushIndex() >= last, "the library still counts what it is to cut off");
      return request;
    }

    void release() {
      released.complete(null);
    }

    @Override
    public void close() {
      release();
    }
  }

  /** Creates the RPC layer of master n1 on a fake Ratis server with the given answers. */
  public static PeerRpc rpc(String address, Map<String, Object> library) throws IOException {
    return new PeerRpc(
        fake(RaftServer.class, library),
        new PeerRpcType(),
        new PeerRpcType.Self(
            "n1",
            address(address),
            Map.of(),
            RaftSettings.DEFAULT.timeoutMin(),
            new ReadLease("n1", true, Runnable::run),
            null));
  }

  /** Creates a fake whose methods return the value under their name, or throw without one. */
  public static <T> T fake(Class<T> type, Map<String, Object> answers) {
    return fake(type, method -> Objects.requireNonNull(answers.get(method)));
  }

  private static <T> T fake(Class<T> type, Function<String, Object> answers) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> {
              Object answer = answers.apply(method.getName());
              return method.getReturnType() == void.class ? null : answer;
            }));
  }

  public static InetSocketAddress address(String hostPort) {
    int colon = hostPort.lastIndexOf(':');
    return new InetSocketAddress(
        hostPort.substring(0, colon), Integer.parseInt(hostPort.substring(colon + 1)));
  }

  /** Requests a vote as a candidate with an up-to-date log. */
  private static void vote(TestGroup group, String candidate, String from, long term)
      throws IOException {
    RequestVoteRequestProto request =
        RequestVoteRequestProto.newBuilder()
            .setServerRequest(head(group, candidate, from))
            .setCandidateTerm(term)
            .setCandidateLastEntry(TermIndexProto.newBuilder().setTerm(term - 1).setIndex(1 << 20))
            .build();
    try (PeerLink link = new PeerLink(from, group.setup(from).raftAddress(), null)) {
      link.call(PeerMessage.VOTE, request, SOON);
    }
  }

  private static RaftRpcRequestProto head(TestGroup group, String from, String to) {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(ByteString.copyFrom(from, UTF_8))
        .setReplyId(ByteString.copyFrom(to, UTF_8))
        .setRaftGroupId(
            RaftGroupIdProto.newBuilder()
                .setId(RaftGroupId.valueOf(group.setup(to).group()).toByteString()))
        .build();
  }

  /** The leader's entry at an index, as the leader sends it. */
  private static AppendEntriesRequestProto request(TestGroup group, String to, long index)
      throws IOException {
    RatisReplicator leader = group.leader();
    TermIndex previous = Objects.requireNonNull(leader.log().getTermIndex(index - 1));
    return request(
        head(group, group.leaderName(), to), leader.term(), previous, leader.log().get(index));
  }

  private static AppendEntriesRequestProto request(
      RaftRpcRequestProto head, long term, TermIndex previous, LogEntryProto entry) {
    return AppendEntriesRequestProto.newBuilder()
        .setServerRequest(head)
        .setLeaderTerm(term)
        .setPreviousLog(
            TermIndexProto.newBuilder().setTerm(previous.getTerm()).setIndex(previous.getIndex()))
        .addEntries(entry)
        .build();
  }

  private static AppendEntriesReplyProto ask(
      TestGroup group, String to, AppendEntriesRequestProto request, Duration timeout)
      throws IOException {
    return ask(to, group.setup(to).raftAddress(), request, timeout);
  }

  private static AppendEntriesReplyProto ask(
      String to, String address, AppendEntriesRequestProto request, Duration timeout)
      throws IOException {
    try (PeerLink link = new PeerLink(to, address, null)) {
      CompletableFuture<Void> late =
          CompletableFuture.runAsync(
              link::close,
              CompletableFuture.delayedExecutor(timeout.toMillis(), TimeUnit.MILLISECONDS));
      try {
        return AppendEntriesReplyProto.parseFrom(link.call(PeerMessage.APPEND, request, timeout));
      } finally {
        late.cancel(false);
      }
    }
  }
}
