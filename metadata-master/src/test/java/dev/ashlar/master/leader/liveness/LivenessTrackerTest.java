package dev.ashlar.master.leader.liveness;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.server.FakeServer;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.ServerRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import dev.ashlar.protocol.message.Probe;
import dev.ashlar.testing.Records;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import org.junit.jupiter.api.Test;

/** The health of servers and disks as derived from heartbeats, on a fake clock. */
final class LivenessTrackerTest {
  private static final Timing TIMING =
      Records.with(Timing.DEFAULT, "downAfter", Duration.ofSeconds(60));

  private final MemoryStore store = new MemoryStore();
  private final MetadataState state = new MetadataState();
  private final Map<FakeServer, List<Probe.Result>> results = new HashMap<>();
  private long now = 1_000_000_000_000L;
  private LivenessTracker liveness = new LivenessTracker(TIMING, topology(), () -> now);
  private final FakeServer s1 = new FakeServer("s1", 101);
  private final FakeServer s2 = new FakeServer("s2", 102);

  private Topology topology() {
    try (ReadTxn txn = store.read()) {
      return Topology.load(SnapshotView.tables(txn));
    }
  }

  /** Sends a heartbeat, and applies the commands that it causes. */
  private List<LogCommand> beat(FakeServer s) {
    List<LogCommand> commands =
        assertDoesNotThrow(() -> liveness.recordHeartbeat(s.heartbeat())).commands();
    try (WriteTxn txn = store.write()) {
      commands.forEach(c -> state.apply(txn, c, 1));
      txn.commit();
    }
    liveness.topology(topology());
    return commands;
  }

  private Health health(FakeServer s) {
    return liveness.disk(s.disk).health();
  }

  private void seconds(long n) {
    now += n * 1_000_000_000L;
  }

  private void register(FakeServer s) {
    beat(s);
    beat(s);
    assertEquals(List.of(), beat(s));
  }

  @Test
  void aNewDiskIsRegisteredWithTheSecondHeartbeat() {
    assertEquals(List.of(new LogCommand.RegisterServer("s1", "s1:1", "", 1)), beat(s1));
    assertTrue(beat(s1).getFirst() instanceof LogCommand.RegisterDisk);
    assertEquals(Health.UP, health(s1));
  }

  @Test
  void silentServerIsSuspectThenDownUntilItsNextHeartbeat() {
    register(s1);
    seconds(9);
    assertEquals(Health.UP, health(s1));
    seconds(1);
    assertEquals(Health.SUSPECT, health(s1));
    assertNull(liveness.liveServer(s1.disk));
    seconds(50);
    assertEquals(Health.DOWN, health(s1));
    beat(s1);
    assertEquals(Health.UP, health(s1));
  }

  @Test
  void leaderPauseCountsAsSilenceButMakesNoServerSuspect() {
    register(s1);
    seconds(60);
    liveness.paused(Duration.ofSeconds(60).toNanos());
    ServerRow row = topology().servers().values().iterator().next();
    LivenessTracker.ServerView v = liveness.server(row);
    assertEquals("up", v.state());
    assertEquals(60_000, v.silentMs(), "It was not heard in that time");
    beat(s1);
    assertEquals(0, liveness.server(row).silentMs());
  }

  @Test
  void newLeaderGivesEveryServerTheFullTimeout() {
    register(s1);
    seconds(1000);
    liveness = new LivenessTracker(TIMING, topology(), () -> now);
    assertEquals(Health.SUSPECT, health(s1));
    seconds(59);
    assertEquals(Health.SUSPECT, health(s1));
    seconds(1);
    assertEquals(Health.DOWN, health(s1));
  }

  @Test
  void aDiskThatFailsOrIsNoLongerListedIsLostAtOnceAndForTheNextLeaderToo() {
    register(s1);
    register(s2);
    s1.state = DiskState.FAILED;
    assertEquals(List.of(new LogCommand.SetDiskState(101, DiskState.FAILED)), beat(s1));
    s2.lists = false;
    assertEquals(List.of(new LogCommand.SetDiskState(102, DiskState.FAILED)), beat(s2));
    assertEquals(Health.LOST, health(s1));
    assertEquals(Health.LOST, health(s2));
    liveness = new LivenessTracker(TIMING, topology(), () -> now);
    assertEquals(Health.LOST, health(s1));
    assertEquals(Health.LOST, health(s2));
    s2.lists = true;
    assertEquals(List.of(new LogCommand.SetDiskState(102, DiskState.UP)), beat(s2));
    assertEquals(Health.UP, health(s2));
  }

  @Test
  void aDiskThatIsStillOpeningIsAwayButNotLost() {
    register(s1);
    s1.boot++;
    s1.state = DiskState.OPENING;
    assertEquals(List.of(new LogCommand.RegisterServer("s1", "s1:1", "", 2)), beat(s1));
    assertEquals(Health.SUSPECT, health(s1));
    assertNull(liveness.liveServer(s1.disk));
    assertArrayEquals(new long[0], liveness.requestDigests("s1"));
    seconds(59);
    beat(s1);
    assertEquals(Health.SUSPECT, health(s1));
    seconds(1);
    beat(s1);
    assertEquals(Health.DOWN, health(s1));
    s1.state = DiskState.UP;
    assertEquals(List.of(), beat(s1));
    assertEquals(Health.UP, health(s1));
    assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"));
  }

  @Test
  void aDiskThatFailedStaysLostUntilItIsOpen() {
    register(s1);
    s1.state = DiskState.FAILED;
    beat(s1);
    s1.boot++;
    s1.state = DiskState.OPENING;
    assertEquals(List.of(new LogCommand.RegisterServer("s1", "s1:1", "", 2)), beat(s1));
    assertEquals(Health.LOST, health(s1));
    s1.state = DiskState.UP;
    assertEquals(List.of(new LogCommand.SetDiskState(101, DiskState.UP)), beat(s1));
    assertEquals(Health.UP, health(s1));
  }

  @Test
  void aDiskThatMovesToAnotherServerIsFoundThere() {
    register(s1);
    s1.lists = false;
    beat(s1);
    FakeServer other = new FakeServer("s9", 101);
    register(other);
    assertEquals(Health.UP, health(other));
    assertEquals("s9:1", liveness.disk(101).address());
    beat(s1);
    assertEquals(Health.UP, health(other));
  }

  /** The disk was pulled from a running server, which reports it as failed until it restarts. */
  @Test
  void pulledDiskIsFoundOnItsNewServer() {
    register(s1);
    s1.state = DiskState.FAILED;
    beat(s1);
    FakeServer other = new FakeServer("s9", 101);
    register(other);
    assertEquals(Health.UP, health(other));
    beat(s1);
    seconds(11);
    beat(s1);
    assertEquals(Health.SUSPECT, health(other), "Its server is away, and the other has it not");
    beat(other);
    assertEquals(Health.UP, health(other));
  }

  /** The disk was briefly in another server, and is back in its own. */
  @Test
  void diskThatFailedToOpenElsewhereIsFoundOnItsOwnServer() {
    register(s1);
    s1.state = DiskState.FAILED;
    beat(s1);
    FakeServer other = new FakeServer("s9", 101);
    other.state = DiskState.OPENING;
    beat(other);
    other.lists = false;
    beat(other);
    s1.boot++;
    s1.state = DiskState.UP;
    beat(s1);
    beat(other);
    beat(s1);
    assertEquals(Health.UP, health(s1));
  }

  @Test
  void aDiskThatMovedAndFailedAtOnceIsLost() {
    register(s1);
    s1.lists = false;
    beat(s1);
    FakeServer other = new FakeServer("s9", 101);
    beat(other);
    other.state = DiskState.FAILED;
    beat(other);
    assertEquals(Health.LOST, health(other));
  }

  /** Accepting its list of disks would mark the real server's disks as lost. */
  @Test
  void aSecondServerOfTheSameNameIsRefused() {
    register(s1);
    FakeServer second = new FakeServer("s1", 201);
    second.boot = 9;
    second.address = "elsewhere:1";
    AshlarException e =
        assertThrows(AshlarException.class, () -> liveness.recordHeartbeat(second.heartbeat()));
    assertTrue(String.valueOf(e.getMessage()).contains("elsewhere:1"), e.getMessage());
    assertEquals(List.of("SERVER_NAME_CONFLICT"), codes());
    assertEquals(List.of(), beat(s1));
    seconds(10);
    beat(second);
    assertEquals(Health.LOST, health(s1), "the server moved, without its disk");
  }

  /** The heartbeat was delayed while the server restarted with a new disk. */
  @Test
  void aLateHeartbeatOfAnEarlierProcessTakesNoDiskOutOfService() {
    register(s1);
    FakeServer later = new FakeServer("s1", 201);
    later.boot = s1.boot + 1;
    register(later);
    assertThrows(AshlarException.class, () -> liveness.recordHeartbeat(s1.heartbeat()));
    assertEquals(List.of(), beat(later));
    assertEquals(Health.UP, health(later));
  }

  /** The clock was set back between two starts, so the new process looks like the older one. */
  @Test
  void serverIsEventuallyAcceptedAfterItsClockIsSetBack() {
    register(s1);
    FakeServer behind = new FakeServer("s1", 201);
    behind.boot = s1.boot - 1;
    assertThrows(AshlarException.class, () -> liveness.recordHeartbeat(behind.heartbeat()));
    assertThrows(
        AshlarException.class,
        () -> liveness.recordHeartbeat(behind.heartbeat()),
        "They came together");
    seconds(6);
    beat(behind);
    beat(behind);
    assertEquals(Health.UP, health(behind));
  }

  /** The clock was set back between two starts, so the old process looks like the newer one. */
  @Test
  void heartbeatOfAnEarlierProcessIsStaleRegardlessOfItsClock() {
    register(s1);
    FakeServer later = new FakeServer("s1", 201);
    later.boot = s1.boot - 1;
    assertThrows(AshlarException.class, () -> liveness.recordHeartbeat(later.heartbeat()));
    seconds(6);
    register(later);
    assertThrows(AshlarException.class, () -> liveness.recordHeartbeat(s1.heartbeat()));
    assertEquals(Health.UP, health(later));
  }

  /** The new leader has not heard from either process yet. */
  @Test
  void newLeaderAlsoRefusesALateHeartbeat() {
    register(s1);
    FakeServer later = new FakeServer("s1", 201);
    later.boot = s1.boot + 1;
    register(later);
    liveness = new LivenessTracker(TIMING, topology(), () -> now);
    assertThrows(AshlarException.class, () -> liveness.recordHeartbeat(s1.heartbeat()));
    assertEquals(Health.SUSPECT, health(later));
    beat(later);
    assertEquals(Health.UP, health(later));
  }

  @Test
  void replayedHeartbeatIsIgnored() {
    register(s1);
    Heartbeat before = s1.heartbeat();
    s1.state = DiskState.FAILED;
    beat(s1);
    assertThrows(AshlarException.class, () -> liveness.recordHeartbeat(before));
    assertEquals(Health.LOST, health(s1));
  }

  /** Lets the servers send heartbeats and make the ordered probes, once a second. */
  private void run(int seconds, BiPredicate<String, String> reaches, FakeServer... servers) {
    for (int i = 0; i < seconds; i++) {
      seconds(1);
      for (FakeServer server : servers) {
        String name = server.heartbeat().server();
        beat(server);
        List<Probe> probes = liveness.probes(name, results.getOrDefault(server, List.of()));
        results.put(
            server,
            probes.stream()
                .map(p -> new Probe.Result(p, reaches.test(name, p.address()) ? "" : "refused"))
                .toList());
      }
    }
  }

  private void run(int seconds, FakeServer... servers) {
    run(seconds, (_, _) -> true, servers);
  }

  private List<String> codes() {
    return liveness.healthReasons().stream().map(Problem::code).toList();
  }

  @Test
  void unreachableServerIsSuspectThenDownUntilAProbeSucceeds() {
    run(5, (_, to) -> !to.equals("s1:1"), s1, s2);
    assertEquals(Health.SUSPECT, health(s1));
    assertEquals(Health.UP, health(s2));
    assertEquals(List.of("SERVER_UNREACHABLE"), codes());
    s1.boot++;
    run(60, (_, to) -> !to.equals("s1:1"), s1, s2);
    assertEquals(Health.DOWN, health(s1), "a restart at the same address changes nothing");
    run(2, s1, s2);
    assertEquals(Health.UP, health(s1));
    assertEquals(List.of(), codes());
  }

  @Test
  void oneFailingProbeTakesNoServerOutOfService() {
    run(30, (from, _) -> !from.equals("s3"), s1, s2, new FakeServer("s3", 103));
    assertEquals(Health.UP, health(s1));
    assertEquals(List.of("SERVER_PARTLY_REACHABLE", "SERVER_PARTLY_REACHABLE"), codes());
  }

  @Test
  void loneServerThatCannotReachItselfStaysInService() {
    run(30, (_, _) -> false, s1);
    assertEquals(Health.UP, health(s1));
    assertEquals(List.of("SERVER_PARTLY_REACHABLE"), codes());
  }

  @Test
  void pausedServerIsNotReportedAsUnreachable() {
    run(9, s1, s2);
    run(8, (_, _) -> false, s2);
    beat(s1);
    assertEquals(Health.UP, health(s1));
    assertEquals(List.of(), codes());
  }

  @Test
  void cloneTakesOverNeitherAfterAnElectionNorDuringAReboot() {
    register(s1);
    FakeServer clone = new FakeServer("s9", 101);
    liveness = new LivenessTracker(TIMING, topology(), () -> now);
    run(3, clone, s1);
    assertEquals(List.of("DISK_CLONED"), codes());
    run(30, clone);
    run(1, clone, s1);
    assertEquals("s1", liveness.liveServer(101));
    clone.lists = false;
    beat(clone);
    assertEquals(List.of(), codes());
  }

  @Test
  void movedDiskIsNotAClone() {
    register(s1);
    FakeServer next = new FakeServer("s9", 101);
    run(5, next);
    assertEquals(List.of(), codes());
    run(5, next);
    assertEquals("s9", liveness.liveServer(101));
  }

  @Test
  void theCopyOfADiskInServiceIsIgnored() {
    register(s1);
    FakeServer copy = new FakeServer("s9", 101);
    beat(copy);
    beat(copy);
    assertEquals("s1:1", liveness.disk(101).address());
    assertEquals("s1", liveness.liveServer(101));
  }

  @Test
  void digestsAreWantedAtFirstAfterARestartAfterSilenceAndInBetween() {
    register(s1);
    assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"));
    assertArrayEquals(new long[0], liveness.requestDigests("s1"));
    liveness.digestsCompared(101, true);
    assertArrayEquals(new long[0], liveness.requestDigests("s1"));
    s1.boot++;
    beat(s1);
    assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"));
    liveness.digestsCompared(101, true);
    seconds(11);
    beat(s1);
    assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"));
    seconds(31);
    assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"), "Not answered: asked again");
    liveness.digestsCompared(101, true);
    beat(s1);
    seconds(TIMING.reportPeriod().toSeconds());
    beat(s1);
    assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"));
  }

  @Test
  void differingDigestsAreComparedWithBackoffUntilTheyAgree() {
    register(s1);
    assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"));
    for (int wait = 2; wait <= 64; wait *= 2) {
      liveness.digestsCompared(101, false);
      for (int second = 1; second < wait; second++) {
        seconds(1);
        beat(s1);
      }
      assertArrayEquals(new long[0], liveness.requestDigests("s1"));
      seconds(1);
      assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"));
    }
    liveness.digestsCompared(101, true);
    seconds(9);
    assertArrayEquals(new long[0], liveness.requestDigests("s1"));
  }

  /** A comparison takes long on a large disk. */
  @Test
  void changeDuringADiskComparisonTriggersAnother() {
    register(s1);
    assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"));
    liveness.compareSoon(101);
    liveness.requestDigests("s1");
    liveness.digestsCompared(101, true);
    assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"));
    liveness.digestsCompared(101, true);
    assertArrayEquals(new long[0], liveness.requestDigests("s1"));
  }

  @Test
  void aDiskThatLostItsPlaceInAGroupIsComparedAtOnce() {
    register(s1);
    register(s2);
    assertArrayEquals(new long[] {101}, liveness.requestDigests("s1"));
    assertArrayEquals(new long[] {102}, liveness.requestDigests("s2"));
    liveness.digestsCompared(101, true);
    liveness.digestsCompared(102, true);
    Topology before = topology();
    liveness.topology(with(before, group(1, 101, 102)));
    assertArrayEquals(new long[0], liveness.requestDigests("s1"));
    liveness.topology(with(before, group(1, 101, 102)));
    liveness.topology(with(before, group(2, 101, 103)));
    assertArrayEquals(new long[0], liveness.requestDigests("s1"));
    assertArrayEquals(new long[] {102}, liveness.requestDigests("s2"));
  }

  private static GroupRow group(long epoch, long... members) {
    long[] none = new long[members.length];
    return new GroupRow(7, "mirror-2", epoch, members, none, 0, 0, none, none);
  }

  private static Topology with(Topology t, GroupRow group) {
    return new Topology(
        t.cluster(),
        t.servers(),
        t.disks(),
        new TreeMap<>(Map.of(group.id(), group)),
        t.counts(),
        t.keys(),
        t.lifecycle(),
        t.peak(),
        t.level());
  }
}
