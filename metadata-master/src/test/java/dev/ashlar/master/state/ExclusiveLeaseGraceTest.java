package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.opened;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.log.PosixLogCommand;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.LeaseWish;
import dev.ashlar.protocol.message.PosixReply;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** An exclusive write lease shares the grace period of a hold of its own client. */
final class ExclusiveLeaseGraceTest {
  private static final long WRITER = 11;
  private static final long OTHER = 12;

  private StateFixture w;
  private long inode;
  private long epoch;

  @AfterEach
  void close() {
    w.close();
  }

  private void write(int level) {
    w = new StateFixture(new MemoryStore(), "rs-2-1", level).withGroup();
    w.open(WRITER);
    w.open(OTHER);
    inode = w.touch(Attr.ROOT, "file");
    epoch = opened(w.client(WRITER, new Command.AcquireLease(inode))).epoch();
  }

  private PosixCommand.HoldFile holding(long client, LeaseWish wish) {
    var lease =
        (PosixReply.Granted) w.client(client, new PosixCommand.OpenClientLeaseWithGrace(60));
    return new PosixCommand.HoldFile(
        new PosixCommand.Hold(lease.token(), 1), inode, wish, 0, new long[0]);
  }

  /** Returns the client lease. */
  private long hold(long client) {
    PosixCommand.HoldFile command = holding(client, LeaseWish.NONE);
    opened(w.client(client, command));
    return command.hold().clientLease();
  }

  private long sharedClientLease() {
    return w.tables(t -> Holds.writingClientLease(t, inode));
  }

  @Test
  void resumedLeaseStaysExclusive() {
    write(FeatureLevel.LATEST);
    long lease = hold(WRITER);
    assertEquals(lease, sharedClientLease());
    w.apply(new PosixLogCommand.Lapse(lease));
    w.client(WRITER, new PosixCommand.ResumeClientLease(lease));

    refused(ErrorCode.LEASE_LOST, w.client(OTHER, new Command.AcquireLease(inode)));
    refused(ErrorCode.CONFLICT, w.client(OTHER, holding(OTHER, LeaseWish.RECALL)));
    done(w.client(WRITER, new Command.ReleaseLease(inode, epoch)));
  }

  private void assertTakesLapsedLease(Command command) {
    w.apply(new PosixLogCommand.Lapse(hold(WRITER)));
    refused(ErrorCode.RETRY, w.client(OTHER, command));
    opened(w.client(OTHER, command));
    refused(ErrorCode.LEASE_LOST, w.client(WRITER, new Command.Truncate(inode, epoch, 1, 0)));
  }

  @Test
  void exclusiveWriterTakesALapsedLease() {
    write(FeatureLevel.LATEST);
    assertTakesLapsedLease(new Command.AcquireLease(inode));
  }

  @Test
  void mountTakesALapsedLeaseWhenItOpensTheFile() {
    write(FeatureLevel.LATEST);
    assertTakesLapsedLease(holding(OTHER, LeaseWish.IF_FREE));
  }

  @Test
  void holdOfAnotherClientGivesNoGrace() {
    write(FeatureLevel.LATEST);
    w.apply(new PosixLogCommand.Lapse(hold(OTHER)));
    assertEquals(0, sharedClientLease());
  }

  @Test
  void olderLevelGivesNoGrace() {
    write(OldLevel.EXCLUSIVE_LEASE_GRACE - 1);
    w.apply(new PosixLogCommand.Lapse(hold(WRITER)));
    assertEquals(0, sharedClientLease());
    refused(ErrorCode.LEASE_LOST, w.client(OTHER, new Command.AcquireLease(inode)));
    refused(ErrorCode.CONFLICT, w.client(OTHER, holding(OTHER, LeaseWish.IF_FREE)));
  }
}
