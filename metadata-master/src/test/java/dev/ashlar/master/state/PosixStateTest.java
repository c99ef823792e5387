package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.PosixQueries;
import dev.ashlar.master.state.lease.ChangeLog;
import dev.ashlar.master.state.lease.ChangeReader;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.Hold;
import dev.ashlar.protocol.message.PosixCommand.LeaseWish;
import dev.ashlar.protocol.message.PosixCommand.LockRange;
import dev.ashlar.protocol.message.PosixCommand.SmallContent;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Holds, locks and the change log in the state machine. */
class PosixStateTest {
  private static final long[] NONE = {};
  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;
  private long file;

  @BeforeEach
  void upgrade() {
    x.upgrade();
    file = w.touch(Attr.ROOT, "file");
  }

  @AfterEach
  void expiryLeavesNothingBehind() {
    w.apply(new LogCommand.ExpireSessions(new long[] {StateFixture.CLIENT}));
    for (Table table :
        List.of(
            Table.HOLDS,
            Table.CLIENT_HOLDS,
            Table.RECALLS,
            Table.LOCKS,
            Table.CLIENT_LOCKS,
            Table.LEASES,
            Table.LEASE_EPOCHS,
            Table.CLIENT_LEASES)) {
      assertEquals(0, w.rows(table.key()), table.name());
    }
    x.close();
  }

  private long clientLease() {
    return x.ask(PosixReply.Granted.class, new PosixCommand.OpenClientLease()).token();
  }

  private void expire(long epoch) {
    w.apply(new LogCommand.CloseLeases(new long[] {epoch}));
  }

  private Message hold(long lease, LeaseWish wish) {
    return w.ask(new PosixCommand.HoldFile(new Hold(lease, 1), file, wish, 0, NONE));
  }

  private MasterReply poll(PosixRequest request) {
    return w.tables(t -> PosixQueries.evaluate(t, new ChangeReader(), request)).reply();
  }

  private long epochOf(long lease) {
    return StateFixture.opened(poll(new PosixRequest.AwaitLease(new Hold(lease, 1), file, 0)))
        .epoch();
  }

  private PosixReply.ChangePage changes(long position) {
    return (PosixReply.ChangePage)
        poll(new PosixRequest.ReadChanges(position, Attr.ROOT, true, 0, 0, null, false, false));
  }

  private Message lock(long lease, List<LockRange> ranges) {
    return w.ask(
        new PosixCommand.SetLocks(lease, new PosixCommand.LockKey(file, false, 1), 0, ranges));
  }

  @Test
  void leasePassesToWaitersInOrderOfArrival() throws Exception {
    List<Long> arrivals = List.of(clientLease(), clientLease(), clientLease()).reversed();
    arrivals.forEach(lease -> hold(lease, LeaseWish.RECALL));
    long previous = 0;
    for (int turn = 0; turn < 6; turn++) {
      long lease = arrivals.get(turn % 3);
      long epoch = epochOf(lease);
      assertTrue(epoch > previous);
      assertEquals(
          new PosixReply.Recalls(List.of(new PosixReply.Recall(1, epoch, false))),
          poll(new PosixRequest.AwaitRecalls(lease, NONE, 0)));
      StateFixture.done(w.ask(new Command.ReleaseLease(file, epoch)));
      assertEquals(0, StateFixture.opened(hold(lease, LeaseWish.RECALL)).epoch());
      previous = epoch;
    }
  }

  @Test
  void unlinkedFileGoesWithItsLastHolder() throws Exception {
    long first = clientLease();
    long second = clientLease();
    hold(first, LeaseWish.RECALL);
    hold(second, LeaseWish.RECALL);
    StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, "file")));
    expire(first);
    assertEquals(
        0, StateFixture.attr(w.ask(new Command.Truncate(file, epochOf(second), 9, 0))).links());
    StateFixture.refused(ErrorCode.LEASE_LOST, hold(first, LeaseWish.NONE));
    expire(second);
    assertFalse(w.exists(file));
  }

  @Test
  void exclusiveLeaseIsNeverRecalledAndStillEndsWithTheName() throws Exception {
    long epoch = StateFixture.opened(w.ask(new Command.AcquireLease(file))).epoch();
    long lease = clientLease();
    StateFixture.refused(ErrorCode.CONFLICT, hold(lease, LeaseWish.RECALL));
    assertEquals(0, w.rows(Table.HOLDS.key()));
    hold(lease, LeaseWish.NONE);
    StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, "file")));
    assertTrue(w.exists(file));
    StateFixture.refused(ErrorCode.LEASE_LOST, w.ask(new Command.Truncate(file, epoch, 9, 0)));
  }

  @Test
  void smallFilesShareAChunkAndFailSeparately() throws Exception {
    MasterReply.Opened good = w.create(Attr.ROOT, "good");
    MasterReply.Opened scratch = x.stage(0);
    long[] units = x.units(2);
    List<SmallContent> files =
        List.of(
            new SmallContent(file, good.epoch(), 0, ExtentWorld.UNIT, 0, true),
            new SmallContent(
                good.attr().inode(), good.epoch(), ExtentWorld.UNIT, ExtentWorld.UNIT, 0, true));
    var outcomes =
        x.ask(
                PosixReply.SmallFilesCommitted.class,
                new PosixCommand.CommitSmallFiles(
                    scratch.attr().inode(),
                    scratch.epoch(),
                    x.write(scratch, ExtentWorld.MIRROR, 0, units),
                    files,
                    ExtentCommand.Allocation.NONE))
            .outcomes();
    StateFixture.refused(ErrorCode.LEASE_LOST, outcomes.getFirst().refusal());
    assertEquals(List.of(), x.extents(file).extents());
    assertArrayEquals(new long[] {units[1]}, x.read(good.attr().inode(), 1, 1, 10));
    w.ask(new Command.Unlink(Attr.ROOT, "good"));
    x.reclaim();
    assertEquals(0, w.rows(Table.CHUNK_INDEX.key()));
  }

  @Test
  void lockConflictsMatchAPairwiseComparison() throws Exception {
    Random random = new Random(2);
    long[] leases = {clientLease(), clientLease(), clientLease()};
    Map<Long, List<LockRange>> held = new HashMap<>();
    for (int i = 0; i < 1_000; i++) {
      long lease = leases[random.nextInt(leases.length)];
      List<LockRange> wanted = new ArrayList<>();
      for (long at = random.nextInt(30);
          at < 25;
          at = wanted.getLast().end() + random.nextInt(12)) {
        wanted.add(new LockRange(at, at + 1 + random.nextInt(5), random.nextInt(3) == 0));
      }
      boolean blocked =
          held.entrySet().stream()
              .filter(e -> e.getKey() != lease)
              .flatMap(e -> e.getValue().stream())
              .anyMatch(a ->
                  wanted.stream().anyMatch(b -> a.overlaps(b) && (a.exclusive() || b.exclusive())));
      assertEquals(
          blocked ? PosixReply.Blocked.class : PosixReply.Granted.class,
          lock(lease, wanted).getClass());
      if (!blocked) {
        held.put(lease, wanted);
      }
    }
    StateFixture.refused(ErrorCode.INVALID, lock(leases[0], List.of(new LockRange(5, 5, true))));
  }

  @Test
  void changeLogReportsAGapAfterAPause() throws Exception {
    long lease = clientLease();
    long position = changes(PosixRequest.ReadChanges.NOW).next();
    expire(lease);
    w.mkdir(Attr.ROOT, "missed");
    assertEquals(0, w.rows(Table.CHANGE_LOG.key()));
    clientLease();
    assertTrue(changes(position).gap());
  }

  @Test
  void changeLogIsBoundedAndOnlySlowReadersSeeAGap() throws Exception {
    long deep = Attr.ROOT;
    for (int i = 0; i < 100; i++) {
      deep = w.mkdir(deep, "d".repeat(250));
    }
    clientLease();
    long start = changes(PosixRequest.ReadChanges.NOW).next();
    long position = start;
    int fits = ChangeLog.CAPACITY_BYTES / 25_000;
    for (int i = 0; i < 2 * fits; i++) {
      w.mkdir(deep, "n" + i);
      PosixReply.ChangePage page = changes(position);
      assertEquals(List.of("n" + i), page.changes().stream().map(c -> c.entry().name()).toList());
      position = page.next();
    }
    assertEquals(new PosixReply.ChangePage(List.of(), position, true, false), changes(start));
    assertTrue(w.rows(Table.CHANGE_LOG.key()) <= fits);
  }
}
