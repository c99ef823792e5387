package dev.ashlar.master.server;

import static dev.ashlar.testing.Records.with;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One and three masters over real sockets. */
@Tag("extended")
final class MasterServerTest {
  @TempDir Path dir;

  @Test
  void oneMasterServesAndKeepsItsStateOverARestart() throws Exception {
    try (TestCluster c = new TestCluster(dir, 1, t -> t)) {
      TestCluster.Client client = c.new Client(7);
      long inode = client.mkdir("a");
      c.stop("m1");
      c.start("m1");
      c.awaitStarted();
      MasterReply.AttrReply found =
          (MasterReply.AttrReply) c.call(new MasterRequest.Lookup(1, "a"));
      assertEquals(inode, found.attr().inode());
      ClusterStatus status =
          ((MasterReply.StatusReply) c.call(new MasterRequest.GetStatus())).status();
      assertEquals("m1", status.leader());
      assertNotEquals(0, status.cluster());
      assertEquals(List.of(), c.fatal);
    }
  }

  @Test
  void retriedCommandsAreAppliedOnceAcrossAFailover() throws Exception {
    try (TestCluster c = new TestCluster(dir, 3, t -> t)) {
      TestCluster.Client client = c.new Client(9);
      for (int i = 0; i < 20; i++) {
        client.mkdir("d" + i);
      }
      MasterRequest.Submit last = client.next(new Command.Mkdir(1, "last", 0755, 0, 0));
      MasterReply.AttrReply first = (MasterReply.AttrReply) c.call(last);
      String leader = c.leader();
      c.stop(leader);
      assertEquals(first, c.call(last), "The repeated command has the first one's result");
      MasterReply.Entries entries =
          (MasterReply.Entries) c.call(new MasterRequest.ReadDir(1, "", 100));
      assertEquals(21, entries.entries().size());
      c.start(leader);
      c.awaitStarted();
      long applied = c.server(c.leader()).appliedIndex();
      TestCluster.await(
          "the returned master to catch up", () -> c.server(leader).appliedIndex() >= applied);
      assertEquals(List.of(), c.fatal);
    }
  }

  @Test
  void leaderLearnsTheClocksOfTheOtherMasters() throws Exception {
    try (TestCluster c = new TestCluster(dir, 3, t -> t)) {
      TestCluster.await(
          "two clocks",
          () ->
              ((MonitorReply.Jobs) assertDoesNotThrow(() -> c.call(new MonitorRequest.ListJobs())))
                  .jobs().stream()
                      .anyMatch(
                          job -> job.progress().contains(new JobStatus.Count("clocks_known", 2))));
    }
  }

  /** If the store filled up completely, no master could apply entries or restart. */
  @Test
  void fullStoreStillAcceptsDeletions() throws Exception {
    try (TestCluster c = new TestCluster(dir, 1, t -> with(t, "raft", withMap(2 << 20)))) {
      TestCluster.Client client = c.new Client(7);
      long inode = client.mkdir("a");
      List<String> names = new ArrayList<>();
      AshlarException full =
          assertThrows(
              AshlarException.class,
              () -> {
                while (true) {
                  String name = "user." + names.size();
                  client.submit(new Command.SetXattr(inode, name, new byte[8000], false, false));
                  names.add(name);
                }
              });
      assertEquals(ErrorCode.NO_SPACE, full.code(), full::toString);
      assertEquals(
          ErrorCode.NO_SPACE, assertThrows(AshlarException.class, () -> client.mkdir("b")).code());
      for (String name : names) {
        client.submit(new Command.RemoveXattr(inode, name));
      }
      client.mkdir("b");
      assertEquals(List.of(), c.fatal);
    }
  }

  private static RaftSettings withMap(long bytes) {
    RaftSettings s = TestCluster.SETTINGS;
    return new RaftSettings(
        s.timeoutMin(),
        s.timeoutMax(),
        s.snapshotThreshold(),
        s.logPreserved(),
        s.segmentBytes(),
        s.readLease(),
        bytes,
        s.acceptTornEnd());
  }

  /** A full master that is elected again waits a minute after its last handover. */
  private static final Duration HANDOVER_TIMEOUT = Duration.ofMinutes(3);

  @Test
  void fullLeaderHandsOverToAMasterWithSpace() throws Exception {
    RaftSettings small = withMap(8 << 20);
    try (TestCluster c =
        new TestCluster(dir, 3, t -> t.name().equals("m3") ? t : with(t, "raft", small))) {
      TestCluster.Client client = c.new Client(7);
      long inode = client.mkdir("a");
      for (int i = 0; i < 650; i++) { // 1 MiB more than m1 and m2 can hold
        Command more = new Command.SetXattr(inode, "user." + i, new byte[8000], false, false);
        TestCluster.await("room for more", HANDOVER_TIMEOUT, () -> hadRoom(client, more));
      }
      assertEquals("m3", c.leader());
      assertEquals(List.of(), c.fatal);
    }
  }

  private static boolean hadRoom(TestCluster.Client client, Command more) {
    try {
      client.submit(more);
      return true;
    } catch (AshlarException e) {
      assertEquals(ErrorCode.NO_SPACE, e.code(), e::toString);
      return false;
    }
  }

  /** A client that waited for it would not find the leader. */
  @Test
  void startingMasterAnswersNotLeader() throws Exception {
    try (TestCluster c = new TestCluster(dir, 0, t -> t)) {
      c.name("m1");
      c.name("m2");
      c.start("m1"); // new, so it waits for the other
      for (MasterRequest asked :
          List.of(new MasterRequest.GetAttr(1), new MasterRequest.GetStatus())) {
        AshlarException e = assertThrows(AshlarException.class, () -> c.ask("m1", asked));
        assertEquals(ErrorCode.NOT_LEADER, e.code());
        assertEquals("", e.getMessage());
      }
    }
  }

  @Test
  void aFollowerNamesTheLeader() throws Exception {
    try (TestCluster c = new TestCluster(dir, 3, t -> t)) {
      c.new Client(3);
      String follower = c.follower();
      AshlarException e =
          assertThrows(AshlarException.class, () -> c.ask(follower, new MasterRequest.GetAttr(1)));
      assertEquals(ErrorCode.NOT_LEADER, e.code());
      assertEquals(c.peer(c.leader()).clientAddress(), e.getMessage());
      ClusterStatus status =
          ((MasterReply.StatusReply) c.ask(follower, new MasterRequest.GetStatus())).status();
      assertEquals(3, status.masters().size());
      assertEquals(c.leader(), status.leader());
    }
  }

  /** A follower may not know yet that the name has voted, and must not admit a wiped master. */
  @Test
  void onlyTheLeaderLetsAMasterJoin() throws Exception {
    try (TestCluster c = new TestCluster(dir, 3, t -> t)) {
      c.new Client(5).mkdir("so that the leader has begun");
      String leader = c.leader();
      MasterRequest.Join again = new MasterRequest.Join(c.follower(), 4711);
      AshlarException e = assertThrows(AshlarException.class, () -> c.ask(c.follower(), again));
      assertEquals(ErrorCode.NOT_LEADER, e.code());
      assertEquals(c.peer(leader).clientAddress(), e.getMessage());
      MasterReply.Introduced i = (MasterReply.Introduced) c.ask(leader, again);
      assertNotEquals(0, i.callerKnownAs());
      assertNotEquals(4711, i.callerKnownAs());
    }
  }

  @Test
  void mastersThatAllMovedFindEachOther() throws Exception {
    try (TestCluster c = new TestCluster(dir, 3, t -> t)) {
      c.new Client(5).mkdir("before");
      List<String> all = List.of("m1", "m2", "m3");
      all.forEach(c::stop);
      for (String m : all) {
        c.name(m);
      }
      for (String m : all) {
        c.start(m);
      }
      c.awaitStarted();
      c.new Client(6).mkdir("after");
      TestCluster.await(
          "a follower to say where the leader is now",
          () -> {
            AshlarException e =
                assertThrows(
                    AshlarException.class, () -> c.ask(c.follower(), new MasterRequest.GetAttr(1)));
            return c.peer(c.leader()).clientAddress().equals(e.getMessage());
          });
    }
  }

  /** A majority of the remaining masters must be up, or nothing could commit again. */
  @Test
  @Tag("slow")
  void movedFollowerIsFoundAndRegisteredAlthoughNoOtherMasterIsTold() throws Exception {
    try (TestCluster c = new TestCluster(dir, 3, t -> t)) {
      var _ = c.new Client(1);
      String leader = c.leader();
      String moved = c.follower();
      c.stop(moved);
      MasterConfig.Peer now = c.name(moved);
      c.start(moved);
      MasterRequest ask = new MonitorRequest.GetMasterAddresses();
      TestCluster.await(
          "the new address",
          () ->
              assertDoesNotThrow(() -> (MonitorReply.MasterAddresses) c.call(ask))
                  .addresses()
                  .contains(now.clientAddress()));
      c.stop(leader);
      var _ = c.new Client(2); // needs the moved master's vote
      assertTrue(
          ((MasterReply.StatusReply) c.call(new MasterRequest.GetStatus()))
              .status().masters().stream()
                  .anyMatch(master -> master.raftAddress().equals(now.raftAddress())));
    }
  }

  @Test
  void noMasterIsRemovedWhileTheOthersAreTooFew() throws Exception {
    try (TestCluster c = new TestCluster(dir, 3, t -> t)) {
      TestCluster.Client client = c.new Client(5);
      client.mkdir("before");
      String leader = c.leader();
      String away = c.follower();
      c.stop(away);
      String there = c.follower();
      AshlarException e =
          assertThrows(
              AshlarException.class, () -> c.ask(leader, new AdminRequest.RemoveMaster(there)));
      assertEquals(ErrorCode.INVALID, e.code());
      assertTrue(String.valueOf(e.getMessage()).contains(away), e.getMessage());
      client.mkdir("after");
      c.ask(leader, new AdminRequest.RemoveMaster(away));
      client.mkdir("later");
    }
  }

  /**
   * The absent master would not vote for the new one, so losing the leader would end the quorum.
   */
  @Test
  void runningMasterIsNotReplacedWhileAnotherIsDown() throws Exception {
    try (TestCluster c = new TestCluster(dir, 3, t -> t)) {
      TestCluster.Client client = c.new Client(5);
      String leader = c.leader();
      String away = c.follower();
      c.stop(away);
      client.mkdir("while-it-is-away");
      String there = c.follower();
      MasterConfig.Peer fresh = c.name("m4");
      c.start(with(c.config("m4"), "join", true)).awaitStarted(TestCluster.PATIENCE);
      AdminRequest replace =
          new AdminRequest.ReplaceMaster(there, "m4", fresh.raftAddress(), fresh.clientAddress());
      AshlarException e = assertThrows(AshlarException.class, () -> c.call(replace));
      assertEquals(ErrorCode.INVALID, e.code(), e.getMessage());
      assertTrue(String.valueOf(e.getMessage()).contains(away), e.getMessage());
      c.start(away).awaitStarted(TestCluster.PATIENCE);
      c.call(replace);
      c.stop(leader);
      client.mkdir("with-the-others");
    }
  }

  @Test
  void aWipedMasterRejoinsWithItsOldArguments() throws Exception {
    try (TestCluster c = new TestCluster(dir, 3, t -> t)) {
      TestCluster.Client client = c.new Client(5);
      String leader = c.leader();
      String wiped = c.follower();
      c.stop(wiped);
      assertEquals(c.config(wiped), Rejoin.configure(c.config(wiped)));
      c.wipe(wiped);
      MasterServer refused = c.start(wiped); // as if no other master had answered at first
      assertThrows(AshlarException.class, () -> refused.awaitStarted(TestCluster.PATIENCE));
      c.stop(wiped);

      MasterConfig fresh = Rejoin.configure(c.config(wiped));
      c.name(fresh.name(), wiped);
      c.start(fresh).awaitStarted(TestCluster.PATIENCE);
      MasterRequest stranger = new MonitorRequest.RejoinMaster("m9", "a:1", "a:2", 3);
      assertEquals(
          ErrorCode.CONFLICT, assertThrows(AshlarException.class, () -> c.call(stranger)).code());
      assertTimeoutPreemptively(TestCluster.PATIENCE, () -> Rejoin.enter(fresh));
      c.stop(leader);
      client.mkdir("with-the-new-vote");
      assertEquals(fresh.name(), Rejoin.configure(c.config(wiped)).name());
    }
  }

  @Test
  void aMasterIsNotReplacedByItself() throws Exception {
    try (TestCluster c = new TestCluster(dir, 1, t -> t)) {
      MasterConfig.Peer m1 = c.peer("m1");
      AshlarException e =
          assertThrows(
              AshlarException.class,
              () ->
                  c.call(
                      new AdminRequest.ReplaceMaster(
                          "m1", "m1", m1.raftAddress(), m1.clientAddress())));
      assertEquals(ErrorCode.INVALID, e.code(), e.getMessage());
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWipedMasterIsRefusedAndReplacedUnderAnotherName(boolean inItsPlace) throws Exception {
    try (TestCluster c = new TestCluster(dir, 3, t -> t)) {
      TestCluster.Client client = c.new Client(5);
      client.mkdir("before");
      String wiped = c.follower();
      c.stop(wiped);
      c.wipe(wiped);
      MasterServer again = c.start(wiped);
      AshlarException e =
          assertThrows(AshlarException.class, () -> again.awaitStarted(TestCluster.PATIENCE));
      assertTrue(
          String.valueOf(e.getMessage()).contains("masters replace " + wiped), e.getMessage());
      c.stop(wiped);

      MasterConfig.Peer fresh = inItsPlace ? c.name("m4", wiped) : c.name("m4");
      MasterServer m4 = c.start(with(c.config("m4"), "join", true));
      m4.awaitStarted(TestCluster.PATIENCE);
      MasterReply.Text done =
          (MasterReply.Text)
              c.call(
                  new AdminRequest.ReplaceMaster(
                      wiped, "m4", fresh.raftAddress(), fresh.clientAddress()));
      assertTrue(done.text().contains("m4"), done.text());
      client.mkdir("after");
      long applied = c.server(c.leader()).appliedIndex();
      TestCluster.await("the new master to catch up", () -> m4.appliedIndex() >= applied);
      ClusterStatus status =
          ((MasterReply.StatusReply) c.ask(c.leader(), new MasterRequest.GetStatus())).status();
      assertEquals(3, status.masters().size());
      assertTrue(status.masters().stream().anyMatch(m -> m.name().equals("m4")));
      assertEquals(List.of(), c.fatal);
    }
  }
}
