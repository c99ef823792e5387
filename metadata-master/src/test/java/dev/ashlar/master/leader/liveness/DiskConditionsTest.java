package dev.ashlar.master.leader.liveness;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.health.DiskChecks;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.server.FakeServer;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.internal.disk.DiskCondition.Medium;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.testing.Records;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The leader's verdicts on disks, from heartbeats on a fake clock. */
final class DiskConditionsTest {
  private static final DiskCondition WELL = taking(25, Medium.HARD_DISK);
  private static final DiskCondition SLOW = taking(800, Medium.HARD_DISK);

  private final MemoryStore store = new MemoryStore();
  private final MetadataState state = new MetadataState();
  private final List<FakeServer> servers = new ArrayList<>();
  private long now = 1_000_000_000_000L;
  private final LivenessTracker liveness =
      new LivenessTracker(Timing.DEFAULT, topology(), () -> now);

  private static DiskCondition taking(double writeMs, Medium medium) {
    return new DiskCondition(0, false, false, 100, (long) (writeMs * 1000), 0, 0, medium, 0);
  }

  private Topology topology() {
    try (ReadTxn txn = store.read()) {
      return Topology.load(SnapshotView.tables(txn));
    }
  }

  /** Starts servers with one disk each, and returns the first. */
  private FakeServer start(int count, DiskCondition condition) throws AshlarException {
    for (int i = 1; i <= count; i++) {
      servers.add(new FakeServer("s" + i, 100 + i));
      servers.getLast().condition = condition;
    }
    seconds(3);
    return servers.getFirst();
  }

  private void seconds(int count) throws AshlarException {
    for (int i = 0; i < count; i++) {
      now += 1_000_000_000L;
      for (FakeServer server : servers) {
        var commands = liveness.recordHeartbeat(server.heartbeat()).commands();
        if (!commands.isEmpty()) {
          apply(commands);
        }
      }
    }
  }

  private void apply(List<LogCommand> commands) {
    try (WriteTxn txn = store.write()) {
      commands.forEach(command -> state.apply(txn, command, 1));
      txn.commit();
    }
    liveness.topology(topology());
  }

  private void expect(FakeServer server, Ailment ailment, Health health, String... codes) {
    assertEquals(ailment, liveness.ailment(server.disk));
    assertEquals(health, liveness.disk(server.disk).health());
    List<Problem> reasons =
        new DiskChecks(
                topology(), liveness, liveness::condition, liveness::slowness, _ -> "Replace it")
            .reasons();
    assertEquals(List.of(codes), reasons.stream().map(Problem::code).toList());
    reasons.forEach(r -> assertTrue(r.message().contains(topology().diskName(server.disk))));
  }

  @Test
  void aSlowDiskIsNamedAvoidedAndReadLastUntilItRecovers() throws Exception {
    FakeServer first = start(6, WELL);
    first.condition = SLOW;
    seconds(21);
    expect(first, Ailment.SLOW, Health.AILING, "DISK_SLOW");
    assertArrayEquals(new long[] {first.disk}, liveness.disksToReadLast());
    assertFalse(liveness.staysAiling(first.disk));
    first.condition = SLOW.withStall(10_000, false, false);
    seconds(1);
    expect(first, Ailment.SLOW, Health.AILING, "DISK_SLOW");

    first.condition = WELL;
    seconds(41);
    expect(first, Ailment.NONE, Health.UP);
  }

  @Test
  void damagingDiskIsAvoidedButNeitherReadLastNorDrained() throws Exception {
    FakeServer first = start(6, WELL);
    liveness.damaging(Set.of(first.disk));
    seconds((int) Timing.DEFAULT.downAfter().toSeconds() + 10);
    expect(first, Ailment.DAMAGING, Health.AILING);
    assertArrayEquals(new long[0], liveness.disksToReadLast());
    assertFalse(liveness.staysAiling(first.disk));
    liveness.damaging(Set.of());
    seconds(1);
    expect(first, Ailment.NONE, Health.UP);
  }

  @Test
  void damagingDiskGetsDataIfTheOthersHaveNoRoom() throws Exception {
    FakeServer first = start(2, WELL);
    liveness.damaging(Set.of(first.disk));
    seconds(1);
    expect(first, Ailment.DAMAGING, Health.UP);
  }

  @Test
  void damagingDiskGetsDataThatWouldOtherwiseHaveFewerCopies() throws Exception {
    apply(List.of(new LogCommand.InitCluster(1, "mirror-3", 1, new byte[32])));
    FakeServer first = start(3, WELL);
    apply(List.of(new LogCommand.CreateGroup("mirror-3", new long[] {101, 102, 103})));
    liveness.damaging(Set.of(first.disk));
    seconds(1);
    expect(first, Ailment.DAMAGING, Health.UP);
    servers.add(new FakeServer("s4", 104));
    servers.getLast().condition = WELL;
    seconds(3);
    expect(first, Ailment.DAMAGING, Health.AILING);
  }

  @Test
  void oneLateRequestIsNotSlowness() throws Exception {
    FakeServer first = start(6, WELL);
    first.condition = SLOW;
    seconds(16);
    expect(first, Ailment.NONE, Health.UP);
  }

  @Test
  void aClusterThatIsSlowAsAWholeHasNoSlowDisk() throws Exception {
    FakeServer first = start(6, SLOW);
    first.condition = taking(3_000, Medium.HARD_DISK);
    seconds(120);
    expect(first, Ailment.NONE, Health.UP);
  }

  @Test
  void aHardDiskAmongFastDisksIsNotSlowButASlowedFastDiskIs() throws Exception {
    FakeServer first = start(6, taking(0.3, Medium.FAST));
    first.condition = WELL;
    seconds(60);
    expect(first, Ailment.NONE, Health.UP);
    first.condition = taking(25, Medium.FAST);
    seconds(30);
    expect(first, Ailment.NONE, Health.UP);
    seconds(11);
    expect(first, Ailment.SLOW, Health.AILING, "DISK_SLOW");
  }

  @Test
  void aDiskThatAnotherProgramKeepsBusyIsNotSlow() throws Exception {
    FakeServer first = start(6, WELL);
    first.condition = Records.with(SLOW, "foreignLoad", 100L);
    seconds(120);
    expect(first, Ailment.NONE, Health.UP);
  }

  @Test
  void aDiskThatIsSlowOnlyInUseIsDrainedInTheEnd() throws Exception {
    FakeServer first = start(6, WELL);
    for (int i = 0; i < 1_800 && !liveness.staysAiling(first.disk); i++) {
      first.condition = liveness.disk(first.disk).writable() ? SLOW : WELL;
      seconds(1);
    }
    assertTrue(liveness.staysAiling(first.disk));
  }

  @Test
  void aDiskThatKeepsGoingReadOnlyIsDrainedInTheEnd() throws Exception {
    FakeServer first = start(6, WELL);
    for (int i = 0; i < 3; i++) {
      first.condition = WELL;
      seconds(30);
      assertFalse(liveness.staysAiling(first.disk));
      first.condition = Records.with(WELL, "readOnly", true);
      seconds(240);
    }
    assertTrue(liveness.staysAiling(first.disk));

    first.state = DiskState.OPENING;
    seconds(1);
    expect(first, Ailment.NONE, Health.SUSPECT);
  }

  private void hang(List<FakeServer> oneAfterAnother) throws AshlarException {
    for (FakeServer server : oneAfterAnother) {
      server.condition = WELL.withStall(8_000, false, false);
      seconds(3);
      server.condition = WELL;
      seconds(30);
    }
  }

  @Test
  void aDiskThatKeepsHangingIsSlowUnlessItsPeersHangToo() throws Exception {
    FakeServer first = start(6, WELL);
    hang(List.of(first, first));
    expect(first, Ailment.NONE, Health.UP);
    hang(List.of(first));
    expect(first, Ailment.SLOW, Health.AILING, "DISK_SLOW");
    seconds(300);
    expect(first, Ailment.NONE, Health.UP);

    hang(servers);
    hang(List.of(first, first));
    expect(first, Ailment.NONE, Health.UP);
  }

  @Test
  void coldReadsOfAHardDiskBehindAWriteCacheAreNotSlow() throws Exception {
    FakeServer first = start(6, taking(0.3, Medium.FAST));
    first.condition = Records.with(first.condition, "readMicros", 20_000L);
    seconds(60);
    expect(first, Ailment.NONE, Health.UP);
  }

  @Test
  void aSlowDiskStillGetsDataIfNothingElseWillDo() throws Exception {
    FakeServer first = start(2, WELL);
    first.condition = SLOW;
    seconds(21);
    expect(first, Ailment.SLOW, Health.UP, "DISK_SLOW");
  }

  @Test
  void aHangingDiskIsAwayAndNeverLost() throws Exception {
    FakeServer first = start(6, WELL);
    first.condition = WELL.withStall(4_900, false, false);
    seconds(1);
    expect(first, Ailment.NONE, Health.UP);

    first.condition = WELL.withStall(5_000, false, false);
    seconds(1);
    expect(first, Ailment.HUNG, Health.SUSPECT, "DISK_UNRESPONSIVE");
    assertArrayEquals(new long[] {first.disk}, liveness.hungDisks(first.heartbeat()));

    first.state = DiskState.OPENING;
    first.condition = WELL.withStall(121_000, true, false);
    seconds(1);
    expect(first, Ailment.HUNG, Health.DOWN, "DISK_UNRESPONSIVE");

    first.state = DiskState.UP;
    first.condition = WELL;
    seconds(1);
    expect(first, Ailment.NONE, Health.UP);
  }

  @Test
  void aWakingDiskIsNoFaultAndIsAwaitedOnceDisksAreKnownToSpinDown() throws Exception {
    FakeServer first = start(6, WELL);
    for (int wakings = 0; wakings < 4; wakings++) {
      first.condition = WELL.withStall(29_000, false, true);
      seconds(1);
      expect(first, Ailment.NONE, wakings == 0 ? Health.AILING : Health.UP);
      assertEquals(wakings == 0 ? 1 : 0, liveness.hungDisks(first.heartbeat()).length);
      first.condition = WELL;
      seconds(70);
      expect(first, Ailment.NONE, Health.UP);
    }
    first.condition = WELL.withStall(35_000, false, true);
    seconds(1);
    expect(first, Ailment.HUNG, Health.SUSPECT, "DISK_UNRESPONSIVE");
  }

  @Test
  void aWakingDiskIsAwaitedUntilMostOthersHaveAnswered() throws Exception {
    FakeServer first = start(3, WELL.withStall(0, false, true));
    first.condition = WELL.withStall(20_000, false, true);
    seconds(2);
    expect(first, Ailment.NONE, Health.UP);
    servers.subList(1, 3).forEach(server -> server.condition = WELL);
    seconds(2);
    expect(first, Ailment.NONE, Health.AILING);
  }

  @Test
  void disksThatStallTogetherAreAwaitedLonger() throws Exception {
    FakeServer first = start(3, WELL.withStall(29_000, false, false));
    expect(first, Ailment.NONE, Health.UP);
    first.condition = WELL.withStall(30_000, false, false);
    seconds(1);
    expect(first, Ailment.HUNG, Health.SUSPECT, "DISK_UNRESPONSIVE");
  }

  @Test
  void aFewErrorsAreNoAilmentButManyAre() throws Exception {
    FakeServer first = start(6, WELL);
    first.condition = Records.with(WELL, "recentErrors", 9);
    seconds(2);
    expect(first, Ailment.NONE, Health.UP);
    first.condition = Records.with(WELL, "recentErrors", 10);
    seconds(2);
    expect(first, Ailment.ERRORS, Health.AILING, "DISK_ERRORS");
  }

  @Test
  void aReadOnlyDiskIsReadAsUsualAndNeverWritten() throws Exception {
    FakeServer first = start(2, WELL);
    first.condition = Records.with(WELL, "readOnly", true);
    seconds(2);
    expect(first, Ailment.READ_ONLY, Health.AILING, "DISK_READ_ONLY");
    assertArrayEquals(new long[0], liveness.disksToReadLast());
  }
}
