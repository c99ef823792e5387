package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.TreeQueries;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.TreeCommand.CreateLockedSnapshot;
import dev.ashlar.protocol.message.TreeCommand.CreateSnapshot;
import dev.ashlar.protocol.message.TreeCommand.DeleteSnapshot;
import dev.ashlar.protocol.message.TreeCommand.HoldSnapshot;
import dev.ashlar.protocol.message.TreeCommand.HoldSnapshotForSend;
import dev.ashlar.protocol.message.TreeCommand.LockSnapshot;
import dev.ashlar.protocol.message.TreeCommand.ReleaseSnapshot;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import dev.ashlar.protocol.security.IdentityRole;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** The commands that are refused while a snapshot is locked or held. */
class SnapshotLocksTest {
  private static final long DAY = 86_400_000;
  private static final long TENANT = 7;

  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;
  private final long home;
  private final long volumes;
  private final long log;

  SnapshotLocksTest() {
    x.upgrade();
    w.identify(StateFixture.CLIENT, new Caller("admin", 0, 0, "/", ""), IdentityRole.ADMIN);
    home = w.mkdir(Attr.ROOT, "home");
    volumes = w.mkdir(Attr.ROOT, ".volumes");
    w.touch(volumes, "db");
    MasterReply.Opened file = w.create(volumes, "db@s");
    log = file.attr().inode();
    x.ask(
        ExtentReply.Committed.class,
        ExtentWorld.commit(
            file,
            ExtentWorld.UNIT,
            List.of(x.write(file, ExtentWorld.MIRROR, 0, x.units(1))),
            List.of(new ExtentCommand.Edit(0, ExtentWorld.UNIT, 0, 0))));
    done(w.ask(new Command.ReleaseLease(log, file.epoch())));
    w.touch(volumes, "other");
    x.ask(TreeReply.SnapshotPage.class, create("s", 0));
  }

  private CreateSnapshot create(String name, long replaces) {
    return new CreateSnapshot(home, name, 1, false, replaces);
  }

  private static ClockReading at(long ms) {
    return new ClockReading(1, ms, ms, ms);
  }

  private Message lock(long directory, String name, long termMs) {
    return w.ask(new LockSnapshot(directory, name, termMs, at(0)));
  }

  private void endLocks(long ms) {
    done(
        w.apply(
            new ContentLogCommand.EndLocks(
                at(ms),
                List.of(
                    new ProtectionRow.Target(home, "s"),
                    new ProtectionRow.Target(volumes, "db@s")))));
  }

  private static String refusedAs(ErrorReason reason, Message reply) {
    AshlarException e = assertInstanceOf(ErrorReply.class, reply).exception();
    assertEquals(reason, e.reason(), e.getMessage());
    return e.getMessage();
  }

  private void assertAllRefused(ErrorReason reason, Command... commands) {
    for (Command command : commands) {
      Message reply = w.ask(command);
      assertInstanceOf(ErrorReply.class, reply, command::toString);
      refusedAs(reason, reply);
    }
  }

  private Map<String, List<String>> listed(Caller caller) {
    MasterReply page =
        w.read(txn ->
            new TreeQueries(SnapshotView.tables(txn), caller)
                .answer(new TreeRequest.ListProtections(0, "", new byte[0])));
    return ((TreeReply.ProtectionPage) page)
        .protections().stream()
            .collect(Collectors.toMap(TreeReply.Protection::name, TreeReply.Protection::holders));
  }

  private Command[] removals() {
    return new Command[] {
      new DeleteSnapshot(home, "s"),
      create("next", w.tables(t -> SnapshotRow.byName(t, home, "s")).id()),
      new Command.Unlink(volumes, "db@s"),
      new ObjectCommand.Remove(volumes, "db@s", CommitFiles.Condition.ANY),
      new Command.Rename(volumes, "db@s", home, "away", false, false),
      new Command.Rename(volumes, "other", volumes, "db@s", false, false),
      new Command.Rename(volumes, "other", volumes, "db@s", false, true),
      new PosixCommand.RenameWithWhiteout(
          new Command.Rename(volumes, "db@s", home, "away", false, false), 0, 0),
      new Command.Rename(volumes, "db", volumes, "renamed", false, false),
      new Command.Rename(Attr.ROOT, ".volumes", home, "away", false, false),
      new Command.Rename(Attr.ROOT, "home", Attr.ROOT, ".volumes", false, true),
      ExtentWorld.commit(
          x.stage(0), 0, List.of(), List.of(), CommitFiles.Name.of(volumes, "db@s", true))
    };
  }

  @Test
  void lockedSnapshotCannotBeRemovedUntilItsDate() {
    done(lock(home, "s", DAY));
    done(lock(volumes, "db@s", DAY));
    endLocks(DAY - 1);
    assertAllRefused(ErrorReason.SNAPSHOT_LOCKED, removals());
    refused(ErrorCode.NOT_EMPTY, w.ask(new Command.Rmdir(Attr.ROOT, "home")));

    endLocks(DAY);
    assertEquals(Map.of(), listed(null));
    done(w.ask(new DeleteSnapshot(home, "s")));
    done(w.ask(new Command.Unlink(volumes, "db@s")));
  }

  @Test
  void lockedVolumeSnapshotCannotBeChanged() {
    done(w.ask(new Command.SetXattr(log, "user.a", new byte[1], false, false)));
    done(lock(volumes, "db@s", DAY));
    Attr before = w.tables(t -> t.inode(log).attr());
    PosixCommand.Hold hold = new PosixCommand.Hold(clientLease(), 1);
    assertAllRefused(
        ErrorReason.SNAPSHOT_LOCKED,
        new Command.AcquireLease(log),
        new Command.Create(volumes, "db@s", 0600, 0, 0, false, ""),
        new PosixCommand.HoldFile(hold, log, PosixCommand.LeaseWish.IF_FREE, 0, new long[0]),
        new Command.Truncate(log, 0, 0, 0),
        new Command.HardLink(log, home, "link"),
        new Command.SetAttr(log, Command.SetAttr.MODE, 0, 0, 0, 0, 0),
        new Command.SetXattr(log, "user.a", new byte[2], false, false),
        new Command.RemoveXattr(log, "user.a"),
        new ExtentCommand.SetFilePolicy(log, ExtentWorld.CODED));
    assertEquals(0, x.ask(ExtentReply.Relocated.class, x.compact(log, 0)).bytes());

    StateFixture.opened(
        w.ask(new PosixCommand.HoldFile(hold, log, PosixCommand.LeaseWish.NONE, 0, new long[0])));
    done(
        w.ask(
            new Command.SetXattr(
                log, VolumeFiles.CLIENTS_ATTRIBUTE_PREFIX + 1, new byte[1], false, false)));
    assertEquals(before, w.tables(t -> t.inode(log).attr()));
  }

  @Test
  void fileWithAWriterOrASecondNameCannotBeLocked() {
    long epoch = StateFixture.opened(w.ask(new Command.AcquireLease(log))).epoch();
    refused(ErrorCode.CONFLICT, lock(volumes, "db@s", DAY));
    done(w.ask(new Command.ReleaseLease(log, epoch)));
    StateFixture.attr(w.ask(new Command.HardLink(log, home, "a@b")));
    refused(ErrorCode.CONFLICT, lock(volumes, "db@s", DAY));
    refused(ErrorCode.PERMISSION, lock(home, "a@b", DAY));
    refused(ErrorCode.NOT_FOUND, lock(volumes, "db", DAY));
  }

  @Test
  void dataOfALockedSnapshotKeepsItsParity() {
    long inside = w.file(home, "inside", 1, 1);
    long outside = w.file(Attr.ROOT, "outside", 1, 1);
    x.ask(TreeReply.SnapshotPage.class, new CreateSnapshot(Attr.ROOT, "unlocked", 1, false, 0));
    x.ask(TreeReply.SnapshotPage.class, new CreateLockedSnapshot(create("t", 0), DAY, at(0)));
    long later = w.file(home, "later", 1, 1);
    done(w.ask(new Command.Rename(home, "inside", Attr.ROOT, "moved", true, false)));

    refusedAs(
        ErrorReason.SNAPSHOT_LOCKED, w.ask(new ExtentCommand.SetFilePolicy(inside, "mirror-1")));
    StateFixture.attr(w.ask(new ExtentCommand.SetFilePolicy(inside, ExtentWorld.CODED)));
    StateFixture.attr(w.ask(new ExtentCommand.SetFilePolicy(outside, "mirror-1")));
    StateFixture.attr(w.ask(new ExtentCommand.SetFilePolicy(later, "mirror-1")));
  }

  @Test
  void lockedSnapshotCannotBeHidden() {
    done(lock(home, "s", DAY));
    assertAllRefused(
        ErrorReason.SNAPSHOT_LOCKED,
        new Command.Mkdir(home, ".snapshots", 0755, 0, 0),
        new Command.Mknod(home, ".snapshots", 0644, 0, 0, ""),
        new Command.Rename(volumes, "other", home, ".snapshots", true, false),
        ExtentWorld.commit(
            x.stage(0), 0, List.of(), List.of(), CommitFiles.Name.of(home, ".snapshots", true)));
  }

  @Test
  void lockCanOnlyBeExtended() {
    x.ask(TreeReply.SnapshotPage.class, new CreateLockedSnapshot(create("t", 0), DAY, at(0)));
    refusedAs(ErrorReason.SNAPSHOT_LOCKED, w.ask(new DeleteSnapshot(home, "t")));
    done(lock(home, "s", DAY));
    done(lock(home, "s", 2 * DAY));
    refusedAs(ErrorReason.SNAPSHOT_LOCKED, lock(home, "s", DAY));
    endLocks(2 * DAY - 1);
    refusedAs(ErrorReason.SNAPSHOT_LOCKED, w.ask(new DeleteSnapshot(home, "s")));
  }

  @Test
  void heldSnapshotCannotBeRemovedUntilEveryHoldIsReleased() {
    for (String holder : List.of("job", "job", "second")) {
      done(w.ask(new HoldSnapshot(home, "s", holder, "", null)));
      done(w.ask(new HoldSnapshot(volumes, "db@s", holder, "", null)));
    }
    assertAllRefused(ErrorReason.SNAPSHOT_HELD, removals());
    done(w.ask(new ReleaseSnapshot(home, "s", "job")));
    refused(ErrorCode.NOT_FOUND, w.ask(new ReleaseSnapshot(home, "s", "job")));
    String message = refusedAs(ErrorReason.SNAPSHOT_HELD, w.ask(new DeleteSnapshot(home, "s")));
    assertTrue(message.contains("'ashlar snapshot release /home@s second'"), message);
    done(w.ask(new ReleaseSnapshot(home, "s", "second")));
    done(w.ask(new DeleteSnapshot(home, "s")));
  }

  private long clientLease() {
    return x.ask(PosixReply.Granted.class, new PosixCommand.OpenClientLease()).token();
  }

  @Test
  void holdOfASendEndsWithItsLease() {
    long lease = clientLease();
    done(w.ask(new HoldSnapshotForSend(home, "s", lease)));
    refusedAs(ErrorReason.SNAPSHOT_HELD, w.ask(new DeleteSnapshot(home, "s")));
    done(w.apply(new LogCommand.CloseLeases(new long[] {lease})));
    refused(ErrorCode.LEASE_LOST, w.ask(new HoldSnapshotForSend(home, "s", lease)));
    assertEquals(0, w.rows(Keys.Table.SEND_HOLDS.key()));
    done(w.ask(new DeleteSnapshot(home, "s")));
  }

  @Test
  void limitedCredentialsReachOnlyTheirOwnSnapshots() {
    done(lock(home, "s", DAY));
    w.touch(volumes, "other@s");
    Caller caller = new Caller("vm", 0, 0, "", "db");
    w.identify(TENANT, caller, IdentityRole.CLIENT);
    w.open(TENANT);
    w.session = TENANT;
    for (ProtectionRow.Target foreign :
        List.of(
            new ProtectionRow.Target(home, "s"), new ProtectionRow.Target(volumes, "other@s"))) {
      long directory = foreign.directory();
      refused(ErrorCode.PERMISSION, lock(directory, foreign.name(), 2 * DAY));
      refused(
          ErrorCode.PERMISSION,
          w.ask(new HoldSnapshot(directory, foreign.name(), "job", "", null)));
      refused(ErrorCode.PERMISSION, w.ask(new ReleaseSnapshot(directory, foreign.name(), "job")));
      refused(
          ErrorCode.PERMISSION,
          w.ask(new HoldSnapshotForSend(directory, foreign.name(), clientLease())));
    }
    done(lock(volumes, "db@s", DAY));
    assertEquals(Map.of("db@s", List.of()), listed(caller));
  }

  @Test
  void locksAndHoldsAreBounded() {
    for (int i = 0; i <= 16; i++) {
      Message reply = w.ask(new HoldSnapshot(home, "s", "job" + i, "", null));
      assertEquals(i == 16, reply instanceof ErrorReply);
    }
    refused(ErrorCode.INVALID, w.ask(new HoldSnapshot(volumes, "db@s", "two words", "", null)));
    refused(
        ErrorCode.TOO_LARGE,
        w.ask(new HoldSnapshot(volumes, "db@s", "job", "x".repeat(513), null)));
    for (int i = 0; i < 1_008; i++) {
      w.touch(volumes, "db@" + i);
      done(lock(volumes, "db@" + i, DAY));
    }
    refused(ErrorCode.TOO_LARGE, lock(volumes, "db@s", DAY));
  }

  @Test
  void markerOfATransferCanBeNeitherLockedNorHeld() {
    w.touch(volumes, "db@" + ReceiveMarker.NAME);
    StateFixture.refused(ErrorCode.INVALID, lock(volumes, "db@" + ReceiveMarker.NAME, DAY));
    StateFixture.refused(
        ErrorCode.INVALID,
        w.ask(new CreateLockedSnapshot(create(ReceiveMarker.NAME, 0), DAY, at(0))));
    x.ask(TreeReply.SnapshotPage.class, create(ReceiveMarker.NAME, 0));
    StateFixture.refused(
        ErrorCode.INVALID, w.ask(new HoldSnapshot(home, ReceiveMarker.NAME, "job", "", null)));
    done(w.ask(new DeleteSnapshot(home, ReceiveMarker.NAME)));
  }

  @Test
  void locksLeaveRoomForTheSnapshotsOfARestore() {
    for (int i = 0; i < 1_008; i++) {
      x.ask(TreeReply.SnapshotPage.class, new CreateLockedSnapshot(create("n" + i, 0), DAY, at(0)));
    }
    StateFixture.refused(ErrorCode.TOO_LARGE, lock(home, "s", DAY));
    done(lock(home, "n0", 2 * DAY));
    x.ask(TreeReply.SnapshotPage.class, create("safety", 0));
  }

  /** Record the log again with -Dashlar.record=FILE only while level 5 is unreleased. */
  @Test
  void recordedEntriesGiveTheSameRows() throws Exception {
    String file = System.getProperty("ashlar.record");
    if (file != null) {
      x.ask(TreeReply.SnapshotPage.class, new CreateLockedSnapshot(create("t", 0), 9 * DAY, at(0)));
      done(lock(volumes, "db@s", DAY));
      done(w.ask(new HoldSnapshot(volumes, "db@s", "job", "note", null)));
      done(w.ask(new HoldSnapshotForSend(home, "s", clientLease())));
      endLocks(3 * DAY);
      done(w.ask(new ReleaseSnapshot(volumes, "db@s", "job")));
      RecordedLog.write(Path.of(file), new MetadataState(), w.log);
    }
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("5-lock", new MetadataState(), txn);
    }
  }
}
