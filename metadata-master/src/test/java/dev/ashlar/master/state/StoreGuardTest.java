package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.SpaceHolders;
import dev.ashlar.master.state.access.Permissions;
import dev.ashlar.master.state.snapshot.SnapshotSpace;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The files of a store and their reserved names, in a cluster with credentials at level 7. */
class StoreGuardTest {
  private static final long GUEST = 11;
  private static final long HOST = 12;
  private static final long ADMIN = 13;
  private static final long MASTER = 14;
  private static final String DATA = "vm@.data-1-1";
  private static final String SINGLE = "mirror-1-16k-16k";

  private final VolumeWorld v = VolumeWorld.withoutRows(Changes.ENTRY_BUDGET);
  private final StateFixture w = v.w;
  private final long dir = v.volumes;
  private long log;
  private long data;

  @BeforeEach
  void createStore() {
    connect(GUEST, "/home", "vm*", IdentityRole.CLIENT);
    connect(HOST, "/", "", IdentityRole.CLIENT);
    connect(ADMIN, "/", "", IdentityRole.ADMIN);
    connect(MASTER, "/", "", IdentityRole.MASTER);
    w.session = MASTER;
    log = v.file("vm", 1);
    data = v.file(DATA, 2);
    v.freeze(log, "vm@s");
  }

  @AfterEach
  void checkTables() {
    v.x.checkTables();
  }

  private void connect(long client, String path, String volume, IdentityRole role) {
    w.identify(client, new Caller("c" + client, 0, 0, path, volume), role);
    w.open(client);
  }

  private void denied(long client, Command... commands) {
    for (Command command : commands) {
      Message reply = w.client(client, command);
      assertTrue(
          reply instanceof ErrorReply e && e.code() == ErrorCode.PERMISSION,
          command + ": " + reply);
    }
  }

  private void allowed(long client, Command... commands) {
    for (Command command : commands) {
      Message reply = w.client(client, command);
      assertFalse(reply instanceof ErrorReply, command + ": " + reply);
    }
  }

  private Command link(long inode, String name) {
    return new Command.HardLink(inode, dir, name);
  }

  private Command.Rename rename(String from, String to) {
    return new Command.Rename(dir, from, dir, to, false, false);
  }

  private Command exchange(String a, String b) {
    return new Command.Rename(dir, a, dir, b, false, true);
  }

  private long moved(long client, long inode) {
    w.session = client;
    return v.x.ask(ExtentReply.Relocated.class, v.x.compact(inode, 0)).bytes();
  }

  private Command commitAs(long client, CommitFiles.Name name) {
    w.session = client;
    return ExtentWorld.commit(v.x.stage(0), 0, List.of(), List.of(), name);
  }

  private static Command journal(Opened file) {
    return new JournalCommand.OpenJournal(
        file.attr().inode(), file.epoch(), ExtentCommand.LATEST, 1, new long[] {100, 101});
  }

  @Test
  void limitedCallerCannotChangeAFileOfItsStore() {
    denied(
        GUEST,
        new Command.AcquireLease(data),
        new Command.Create(dir, DATA, 0600, 0, 0, false, ""),
        new Command.Truncate(data, 0, 0, 0),
        new Command.BreakLease(data, "", new byte[0]),
        new Command.SetAttr(data, Command.SetAttr.MODE, 0, 0, 0, 0, 0),
        new Command.SetXattr(data, "user.a", new byte[1], false, false),
        new Command.RemoveXattr(data, "user.a"),
        new ExtentCommand.SetFilePolicy(data, ExtentWorld.CODED));
    assertEquals(0, moved(GUEST, data));
    assertEquals(2 * UNIT, moved(HOST, data));
    w.session = GUEST;
    assertArrayEquals(v.read(data), v.read(v.cloneOf(data, "vm2")));
    refused(
        ErrorCode.INVALID, w.ask(new TreeCommand.LockSnapshot(dir, DATA, 1, ClockReading.NONE)));
  }

  @Test
  void limitedCallerCreatesReservedNamesOnlyForTheSameSuffix() {
    String fresh = "vm@.data-1-2";
    long home = w.mkdir(Attr.ROOT, "home");
    denied(
        GUEST,
        new Command.Create(dir, fresh, 0600, 0, 0, true, ""),
        new Command.Mknod(dir, fresh, 0600, 0, 0, ""),
        new Command.Mkdir(dir, fresh, 0700, 0, 0),
        new Command.Symlink(dir, fresh, "vm", 0, 0),
        v.freezing(new ExtentCommand.Freeze.File(log, fresh)),
        commitAs(GUEST, CommitFiles.Name.of(dir, fresh, false)),
        commitAs(GUEST, CommitFiles.Name.of(dir, DATA, true)),
        link(log, fresh),
        link(data, fresh),
        link(data, "vm2"),
        new Command.HardLink(data, home, "vm@.data-1-1"),
        rename("vm", DATA),
        rename(DATA, fresh),
        rename(DATA, "vm2"),
        exchange("vm", DATA),
        exchange(DATA, "vm"),
        new PosixCommand.RenameWithWhiteout(rename(DATA, "vm2@.data-1-1"), 0, 0),
        link(data, "other@.data-1-1"));
    allowed(
        GUEST,
        link(data, "vm2@.data-1-1"),
        rename("vm2@.data-1-1", "vm3@.data-1-1"),
        new Command.Unlink(dir, "vm3@.data-1-1"),
        new Command.Unlink(dir, DATA));
  }

  @Test
  void leaseAndLinkFromBeforeTheReservedNameAreUseless() {
    w.session = GUEST;
    allowed(GUEST, link(log, "vm-alias"));
    Opened lease = v.lease(log);
    Command commit = v.commit(lease, 0, 1);
    allowed(MASTER, rename("vm-alias", "vm@.log-1-1"));

    denied(GUEST, commit, new Command.Truncate(log, lease.epoch(), 0, 0), v.cloning(lease, data));
    refused(ErrorCode.CONFLICT, w.ask(journal(lease)));
    v.release(lease);
    denied(GUEST, new Command.AcquireLease(log), rename("vm", "vm2"));
  }

  @Test
  void fileWithAJournalCannotJoinAStore() {
    w.session = GUEST;
    v.x.ask(JournalReply.JournalOpened.class, journal(v.lease(log)));
    refused(ErrorCode.CONFLICT, w.client(MASTER, rename("vm", "vm@.log-1-1")));
    refused(ErrorCode.CONFLICT, w.client(MASTER, link(log, "vm@.log-1-1")));
    refused(ErrorCode.CONFLICT, w.client(MASTER, exchange(DATA, "vm")));
  }

  @ParameterizedTest
  @ValueSource(longs = {HOST, ADMIN, MASTER})
  void unlimitedCallerChangesAStoreWithoutALock(long client) {
    w.session = client;
    done(w.ask(new TreeCommand.HoldSnapshot(dir, "vm@s", "holder", "", null)));
    v.write(data, 0, 1);
    v.file("vm@.index-1", 1);
    allowed(
        client,
        new ExtentCommand.SetFilePolicy(data, SINGLE),
        rename(DATA, "plain"),
        new Command.Unlink(dir, "vm@.index-1"));
  }

  @ParameterizedTest
  @ValueSource(longs = {GUEST, HOST, ADMIN})
  void onlyAMasterChangesTheStoreOfALockedSnapshot(long client) {
    long other = v.file("vm2@.index-2", 1);
    v.lock("vm@s");
    denied(
        client,
        new Command.Unlink(dir, DATA),
        rename(DATA, "vm2@.data-1-1"),
        rename("vm2@.index-2", "vm@.index-2"),
        exchange("vm2@.index-2", DATA),
        link(other, "vm@.index-2"),
        new Command.Mknod(dir, "vm@.data-1-2", 0600, 0, 0, ""),
        commitAs(client, CommitFiles.Name.of(dir, DATA, true)),
        new Command.AcquireLease(data),
        new Command.Truncate(data, 0, 0, 0),
        new ExtentCommand.SetFilePolicy(data, SINGLE));
    assertEquals(0, moved(client, data));
    allowed(client, link(data, "vm2@.data-1-1"), new Command.Unlink(dir, "vm2@.data-1-1"));

    assertEquals(2 * UNIT, moved(MASTER, data));
    v.write(data, 0, 1);
    allowed(MASTER, link(other, "vm@.index-2"), new Command.Unlink(dir, DATA));
  }

  private Command creating(String name) {
    return new Command.Mknod(dir, name, 0600, 0, 0, "");
  }

  @ParameterizedTest
  @ValueSource(longs = {HOST, ADMIN})
  void lockedVolumeGetsANewStoreOnceItsLockedSnapshotsHaveOne(long client) {
    v.lock("vm@s");
    denied(client, creating("vm@.data-2-1")); // the job might absorb the snapshot into that store
    v.replace(w.tables(t -> t.entry(dir, "vm@s").inode()));

    denied(GUEST, creating("vm@.data-2-1"));
    denied(
        client,
        creating("vm@.data-1-2"),
        creating("vm@.index-1-1"),
        creating("vm@.log-1-5"),
        creating("vm@.log-2-5"),
        creating("vm@.data-2"));
    allowed(client, creating("vm@.data-2-1"), creating("vm@.index-2-1"));
    denied(client, new Command.Unlink(dir, "vm@.data-2-1"));
  }

  @ParameterizedTest
  @ValueSource(longs = {HOST, ADMIN})
  void fileOfALockedStoreCannotJoinAnotherStoreOrBecomeAVolume(long client) {
    v.lock("vm@s");
    allowed(client, link(data, "vm2@.data-1-1"), new Command.HardLink(data, Attr.ROOT, "outside"));
    denied(
        client,
        link(data, "vm2@.data-2-1"),
        link(data, "vm2"),
        rename("vm2@.data-1-1", "vm2@.data-2-1"),
        new Command.Rename(Attr.ROOT, "outside", dir, "vm2@.data-2-1", false, false));
  }

  private Command unlinking(String... names) {
    return new ExtentCommand.UnlinkStoreFiles(dir, v.attr(dir).version(), List.of(names));
  }

  private boolean exists(String name) {
    return w.tables(t -> t.entry(dir, name) != null);
  }

  @Test
  void conditionalUnlinkFailsAfterTheSameFileGotItsNameAgain() {
    Command late = unlinking(DATA);
    allowed(MASTER, rename(DATA, "vm2@.data-1-1"), rename("vm2@.data-1-1", DATA));
    refused(ErrorCode.CONFLICT, w.client(MASTER, late));
    assertTrue(exists(DATA));
  }

  @Test
  void conditionalUnlinkAnswersWithTheVersionForTheNext() {
    allowed(MASTER, link(data, "vm2@.data-1-1"), link(data, "vm3@.data-1-1"));
    long version = StateFixture.attr(w.client(GUEST, unlinking(DATA, "vm2@.data-1-1"))).version();
    assertEquals(1, v.attr(data).links());
    allowed(GUEST, new ExtentCommand.UnlinkStoreFiles(dir, version, List.of("vm3@.data-1-1")));
    assertFalse(exists("vm3@.data-1-1"));
  }

  @Test
  void conditionalUnlinkChecksEachNameAndRemovesAllOrNone() {
    String own = "vm2@.data-1-1";
    allowed(MASTER, link(data, own), link(data, "other@.data-1-1"));
    refused(ErrorCode.NOT_FOUND, w.client(GUEST, unlinking(own, "vm2@.data-1-2")));
    assertTrue(w.client(GUEST, unlinking(own, "other@.data-1-1")) instanceof ErrorReply);
    v.lock("vm@s");
    denied(GUEST, unlinking(own, DATA));
    denied(ADMIN, unlinking(own, DATA));
    String[] tooMany =
        Collections.nCopies(ExtentCommand.UnlinkStoreFiles.MAX_NAMES + 1, own)
            .toArray(String[]::new);
    for (Command bad : List.of(unlinking(), unlinking(own, "vm"), unlinking(tooMany))) {
      refused(ErrorCode.INVALID, w.client(MASTER, bad));
    }
    assertEquals(3, v.attr(data).links());
    allowed(MASTER, unlinking(own, DATA));
  }

  @Test
  void lockStopsAWriterThatHasTheLeaseAlready() {
    w.session = ADMIN;
    Command commit = v.commit(v.lease(data), 0, 1);
    v.lock("vm@s");
    denied(ADMIN, commit);
  }

  @Test
  void checksFindOneNameAmongThousands() {
    for (int i = 0; i < 4_200; i++) {
      allowed(MASTER, link(data, "c" + i + "@.data-1-1"));
    }
    allowed(MASTER, link(data, "z@.data-1-1"));
    v.freeze(log, "c5x@s");
    v.lock("c5x@s");
    w.maxRows = 0;
    w.session = ADMIN;
    v.write(data, 0, 1);
    v.freeze(log, "z@s");
    v.lock("z@s");
    denied(ADMIN, new Command.AcquireLease(data));
    assertTrue(w.maxRows < 300, () -> w.maxRows + " rows");

    Caller last = new Caller("z", 0, 0, "", "z");
    Boolean readable = w.tables(t -> new Permissions(t, last).mayRead(data));
    assertTrue(readable);
  }

  @Test
  void storeCountsOnceAndAFrozenFileNotAtAll() {
    allowed(MASTER, link(data, "vm2@.data-1-1"));
    v.write(log, 0, 1);
    SpaceHolders holders = w.tables(t -> SpaceHolders.of(t, w.topology()));
    assertEquals(3 * UNIT, holders.volumes());
    assertEquals(0, holders.volumeSnapshots());
  }

  @Test
  void limitOfLockedBytesIncludesTheStore() {
    v.lock("vm@s");
    v.freeze(log, "vm@t");
    requireLockedBytesWithin(3 * UNIT);
    assertThrows(Refusal.class, () -> requireLockedBytesWithin(3 * UNIT - 1));
  }

  private void requireLockedBytesWithin(long maxBytes) {
    w.tables(t -> {
      new SnapshotSpace(t).requireVolumeWithin(dir, "vm@t", maxBytes);
      return t;
    });
  }
}
