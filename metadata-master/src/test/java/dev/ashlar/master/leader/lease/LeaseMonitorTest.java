package dev.ashlar.master.leader.lease;

import static dev.ashlar.testing.Records.with;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.query.SessionQueries;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.lease.DelegationTable;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.PosixLogCommand;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Expiry of leases, pins and sessions, on a fake clock. */
final class LeaseMonitorTest {
  private static final long SECOND = 1_000_000_000L;
  private static final Timing TIMING = with(Timing.DEFAULT, "leaseTimeout", Duration.ofSeconds(15));

  private final MemoryStore store = new MemoryStore();
  private final Metadata metadata =
      new Metadata(new LocalReplicator(store, SECOND), store, RealWorld.INSTANCE, null);
  private long now = 1000 * SECOND;
  private long wall = SECOND;
  private LeaseMonitor leases = fresh();
  private long seq;

  private LeaseMonitor fresh() {
    return new LeaseMonitor(metadata, TIMING, () -> now);
  }

  @BeforeEach
  void cluster() throws AshlarException {
    metadata.proposeAndWait(new LogCommand.InitCluster(1, "mirror-1", 1, new byte[32]));
    submit(7, new Command.OpenSession("test"));
  }

  private MasterReply submit(long client, Command c) throws AshlarException {
    seq++;
    return (MasterReply)
        metadata.proposeAndWait(new LogCommand.ClientCommand(client, seq, seq, c, ""));
  }

  private long lease(String name) throws AshlarException {
    return ((MasterReply.Opened) submit(7, new Command.Create(1, name, 0644, 0, 0, true, "")))
        .epoch();
  }

  private boolean open(long epoch) {
    return metadata.read(t -> new SessionQueries(t).lostEpochs(7, new long[] {epoch})).length == 0;
  }

  private boolean isPinned(long inode) {
    leases.pins().expire();
    long[] versions = leases.pins().versions(inode);
    return versions == null || versions.length > 0;
  }

  private void pass(long seconds) {
    for (long i = 0; i < seconds; i++) {
      now += SECOND;
      leases.run(() -> false, wall / 1_000_000);
    }
  }

  @Test
  void aLeaseEndsATermAfterItWasLastRenewed() throws Exception {
    long epoch = lease("f");
    pass(14);
    assertTrue(open(epoch));
    leases.renew(7, new long[] {epoch});
    pass(14);
    assertTrue(open(epoch));
    pass(2);
    assertFalse(open(epoch));
  }

  @Test
  void aNewLeaderGivesAFullTerm() throws Exception {
    long epoch = lease("f");
    pass(10);
    leases = fresh();
    pass(14);
    assertTrue(open(epoch));
    pass(3);
    assertFalse(open(epoch));
  }

  @Test
  void pausedLeaderExpiresNoLeases() throws Exception {
    long epoch = lease("f");
    leases.run(() -> false, wall / 1_000_000);
    leases.renew(7, new long[] {epoch});
    leases.pins().pin(5, 1);
    now += 100 * SECOND;
    leases.paused(100 * SECOND);
    pass(14);
    assertTrue(open(epoch));
    assertTrue(isPinned(5));
  }

  /** The leases' owners cannot be looked up during a stall, but renewals still count. */
  @Test
  void renewingClientKeepsItsLeasesWhileTheLogStalls() throws Exception {
    long epoch = lease("f");
    leases.run(() -> false, wall / 1_000_000);
    for (int i = 0; i < 3; i++) {
      leases.renewKnown(7, new long[] {epoch, 12345});
      leases.pins().pin(5, 1);
      pass(14);
    }
    assertTrue(open(epoch));
    assertTrue(isPinned(5));
    pass(2);
    assertFalse(open(epoch));
  }

  @Test
  void aPinLastsATermUnlessRenewed() {
    pass(15); // until a new leader knows all pins
    leases.pins().pin(5, 1);
    assertTrue(isPinned(5));
    assertFalse(isPinned(6));
    pass(14);
    leases.pins().pin(5, 1);
    pass(14);
    assertTrue(isPinned(5));
    pass(1);
    assertFalse(isPinned(5));
  }

  /** A renewal may arrive after a pause has ended, but before it is detected. */
  @Test
  void pauseDoesNotExtendLeasesRenewedAfterIt() throws Exception {
    long epoch = lease("f");
    leases.run(() -> false, wall / 1_000_000);
    now += 3600 * SECOND;
    leases.renew(7, new long[] {epoch});
    leases.pins().pin(5, 1);
    leases.paused(3600 * SECOND);
    pass(17);
    assertFalse(open(epoch));
    assertFalse(isPinned(5));
  }

  @Test
  void aClientThatIsIdleForLongIsForgottenAndOneThatOnlyReadsIsNot() throws Exception {
    assertEquals(1, sessions());
    for (int minute = 0; minute < 70; minute++) {
      leases.renew(7, new long[0]);
      pass(60);
      wall += 60 * SECOND;
    }
    assertEquals(1, sessions());
    for (int minute = 0; minute < 62; minute++) {
      pass(60);
      wall += 60 * SECOND;
    }
    assertEquals(0, sessions());
  }

  private int sessions() {
    return metadata.read(t -> new SessionQueries(t).sessions(0, 10)).size();
  }

  @Test
  void aDelegationThatIsNeverReturnedIsRevoked() throws Exception {
    metadata.proposeAndWait(new ContentLogCommand.RaiseLevel(FeatureLevel.LATEST));
    long lease = ((PosixReply.Granted) submit(7, new PosixCommand.OpenClientLease())).token();
    long end =
        ((PosixReply.Delegated)
                submit(
                    7,
                    new PosixCommand.Delegate(
                        new PosixCommand.Hold(lease, 1), new Command.Mkdir(1, "d", 0755, 0, 0))))
            .end();
    for (int minute = 0; minute < 31; minute++) {
      assertTrue(isAnythingDelegated(), "minute " + minute);
      if (minute == 20) {
        metadata.proposeAndWait(new PosixLogCommand.RecallDelegation(end));
      }
      for (int i = 0; i < 6; i++) {
        leases.renew(7, new long[] {lease});
        pass(10);
      }
    }
    assertFalse(isAnythingDelegated());
    assertTrue(open(lease));
  }

  private boolean isAnythingDelegated() {
    return metadata.read(DelegationTable::any);
  }
}
