package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.access.Permissions;
import dev.ashlar.master.state.access.QueryGuard;
import dev.ashlar.master.state.access.SessionOwners;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.posix.Delegations;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.testing.RandomRecords;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Permission checks and credential limits in the state machine and its queries. */
class PermissionsTest {
  private static final Caller ROOT = new Caller("root", 0, 0, "/", "");
  private static final Caller ALICE = new Caller("alice", 1000, 100, "/", "");
  private static final Caller BOB = new Caller("bob", 1001, 101, "/", "");
  private static final Caller APP = new Caller("app", 0, 0, "/srv/app", "");
  private static final Caller VM = new Caller("vm", 1002, 102, "", "db");
  private static final List<Caller> CALLERS = List.of(ROOT, ALICE, BOB, APP, VM);
  private static final long GROUP = 1;

  private final StateFixture w = new StateFixture(new MemoryStore(), "rs-2-1").withGroup();
  private long seq;
  private long tmp;
  private long srv;
  private long app;
  private long vault;
  private long secret;

  @BeforeEach
  void createTree() {

    CALLERS.forEach(caller -> ok(caller, new Command.OpenSession("host")));
    tmp = mkdir(ROOT, Attr.ROOT, "tmp", 01777);
    srv = w.mkdir(Attr.ROOT, "srv");
    app = w.mkdir(srv, "app");
    vault = mkdir(ROOT, srv, "app2", 0700);
    secret = w.file(vault, "secret", 1, GROUP);
    ok(ROOT, chmod(secret, 0666));
  }

  @AfterEach
  void close() {
    w.close();
  }

  @Test
  void s3UploadsDirectoryStaysInaccessibleBelowAVeryLongPath() {
    long root = app;
    for (int i = 0; i < 10; i++) {
      root = w.mkdir(root, "d".repeat(250));
    }
    long part = w.touch(w.mkdir(w.mkdir(root, ".s3-uploads"), "upload"), "part");
    denied(APP, new Command.AcquireLease(part));
    ok(APP, new Command.AcquireLease(w.touch(root, "own")));
  }

  @Test
  void limitedCredentialsCannotDetachEvenTheirOwnLink() {
    long link = StateFixture.attr(w.ask(new Command.Symlink(app, "link", "node", 0, 0))).inode();
    Command detach = new Command.Detach(new Command.Unlink(app, "link"), link, secret, List.of());
    List.of(ALICE, APP, VM).forEach(caller -> denied(caller, detach));
    StateFixture.done(w.ask(detach));
  }

  @Test
  void inodeNumbersDoNotBypassSearchPermissionOrLimits() {
    for (Caller caller : List.of(ALICE, APP, VM)) {
      for (Command command :
          List.of(
              new Command.AcquireLease(secret),
              new Command.Truncate(secret, 0, 0, 0),
              chmod(secret, 0777),
              new Command.HardLink(secret, caller.equals(APP) ? app : tmp, "link"),
              new Command.Unlink(vault, "secret"),
              new Command.Unlink(vault, "absent"),
              xattr(secret, "user.a"),
              new ExtentCommand.SetFilePolicy(secret, "mirror-1"),
              new Command.Create(vault, "secret", 0, 0, 0, false, ""),
              rename(vault, "secret", app, "mine"))) {
        denied(caller, command);
      }
      for (MasterRequest query :
          List.of(
              new MasterRequest.GetAttr(secret),
              new MasterRequest.ReadDir(vault, "", 9),
              new MasterRequest.Lookup(vault, "absent"),
              new MasterRequest.ListXattrs(secret),
              new MasterRequest.GetXattr(secret, "user.a"),
              new MasterRequest.ReadLink(secret))) {
        StateFixture.refused(ErrorCode.PERMISSION, query(caller, query));
        assertFalse(query(caller, query).toString().contains("secret"));
      }
      MasterReply.Opened copy = stage(caller);
      denied(
          caller,
          new ExtentCommand.CloneRange(
              copy.attr().inode(), copy.epoch(), 0, secret, ExtentCommand.LATEST, 0, 1, true));
      denied(
          caller,
          new Command.Commit(
              copy.attr().inode(),
              copy.epoch(),
              List.of(),
              0,
              0,
              new Command.Link(vault, "secret", true),
              true));
      denied(BOB, chmod(copy.attr().inode(), 0777));
    }
    ok(ROOT, new Command.HardLink(secret, app, "shared"));
    ok(APP, xattr(secret, "user.a"));
    ok(ALICE, xattr(secret, "user.a"));
  }

  @Test
  void commitNeedsThePermissionsOfEachStep() {
    ok(ROOT, chmod(Attr.ROOT, 01777));
    mknod(BOB, tmp, "bobs", 0666);
    for (boolean staged : new boolean[] {false, true}) {
      for (String path :
          List.of(
              "srv/new/f",
              "srv/app2/f",
              "srv/app2/new/f",
              "srv/app2/secret/f",
              "tmp/bobs",
              ".volumes/db")) {
        assertEquals(
            ErrorCode.PERMISSION, commit(ALICE, path, "user.a", staged).refusal().code(), path);
      }
      assertEquals(
          ErrorCode.PERMISSION, commit(ALICE, "tmp/d/f", "trusted.a", staged).refusal().code());
      assertEquals(ErrorCode.PERMISSION, commit(APP, "tmp/d/f", "user.a", staged).refusal().code());
      assertEquals(1, commit(APP, "srv/app/d/f", "user.a", staged).attr().links());
      assertEquals(
          ALICE.uid(), commit(ALICE, "tmp/" + staged + "/f", "user.a", staged).attr().uid());
      assertEquals(ALICE.uid(), w.query(q -> q.lookup(tmp, "" + staged)).uid());
    }
  }

  private MasterReply.PackedOutcome commit(
      Caller caller, String path, String xattr, boolean staged) {
    List<String> names = List.of(path.split("/"));
    CommitFiles.Name name =
        new CommitFiles.Name(
            Attr.ROOT,
            names.subList(0, names.size() - 1),
            0755,
            names.getLast(),
            CommitFiles.Condition.ANY,
            List.of(new CommitFiles.Xattr(xattr, new byte[1])));
    CommitFiles.File empty =
        CommitFiles.File.packed(new CommitFiles.Created(0644, 0, 0, ""), 0, 0, 0, 0, name);
    Message reply =
        send(
            caller,
            staged
                ? ExtentWorld.commit(stage(caller), 0, List.of(), List.of(), name)
                : new CommitFiles(
                    0, 0, 0, List.of(), List.of(empty), ExtentCommand.Allocation.NONE));
    return reply instanceof ErrorReply refusal
        ? new MasterReply.PackedOutcome(null, new ErrorReply(refusal.code(), refusal.detail()))
        : ((ExtentReply.FilesCommitted) reply).outcomes().getFirst();
  }

  @Test
  void pathLimitExposesOnlyTheSubtreeAndItsAncestors() {
    assertEquals(List.of("srv"), list(APP, Attr.ROOT));
    assertEquals(List.of("app"), list(APP, srv));
    ok(APP, new Command.Symlink(app, "out", "../app2/secret", 0, 0));
    ok(APP, new Command.Symlink(app, "in", "/srv/app", 0, 0));
    StateFixture.refused(
        ErrorCode.PERMISSION, query(APP, new MasterRequest.Resolve("/srv/app/out", true)));
    assertInstanceOf(
        MasterReply.Resolved.class, query(APP, new MasterRequest.Resolve("/srv/app/in/..", true)));
    denied(APP, chmod(srv, 0777));
    denied(APP, rename(app, "in", tmp, "in"));
    denied(APP, new Command.Rmdir(srv, "app"));
    StateFixture.refused(ErrorCode.EXISTS, send(APP, new Command.Mkdir(Attr.ROOT, "srv", 0, 0, 0)));
    ok(ROOT, rename(srv, "app", srv, "old"));
    denied(APP, new Command.Unlink(app, "in"));
    denied(APP, new Command.Symlink(srv, "app", "/", 0, 0));
    mkdir(APP, srv, "app", 0755);
  }

  @Test
  void stickyDirectoryProtectsEntriesFromEveryKindOfReplacement() {
    mknod(ALICE, tmp, "a", 0666);
    mknod(BOB, tmp, "b", 0666);
    denied(BOB, new Command.Unlink(tmp, "a"));
    denied(BOB, rename(tmp, "a", tmp, "c"));
    denied(BOB, rename(tmp, "b", tmp, "a"));
    denied(BOB, new Command.Rename(tmp, "b", tmp, "a", false, true));
    List<Command.PackedFile> files =
        Stream.of("a", "b")
            .map(name ->
                new Command.PackedFile(new Command.Link(tmp, name, true), 0644, 0, 0, "", 0, 0, 0))
            .toList();
    MasterReply.Packed packed =
        (MasterReply.Packed)
            ok(BOB, new Command.CommitPack(0, 0, List.of(), files, List.of(), false, new long[0]));
    StateFixture.refused(ErrorCode.PERMISSION, packed.outcomes().getFirst().refusal());
    assertEquals(BOB.uid(), packed.outcomes().getLast().attr().uid());
    ok(ALICE, new Command.Unlink(tmp, "a"));
  }

  @Test
  void ownershipAndAttributesFollowPosix() {
    long file = mknod(ALICE, tmp, "a", 06777);
    assertEquals(List.of(1000, 100), List.of(attr(file).uid(), attr(file).gid()));
    denied(BOB, chmod(file, 0600));
    denied(ALICE, new Command.SetAttr(file, Command.SetAttr.UID, 0, 1001, 0, 0, 0));
    denied(ALICE, new Command.SetAttr(file, Command.SetAttr.GID, 0, 0, 101, 0, 0));
    denied(BOB, new Command.SetAttr(file, Command.SetAttr.MODIFIED, 0, 0, 0, 0, 1L << 60));
    ok(BOB, new Command.SetAttr(file, Command.SetAttr.MODIFIED, 0, 0, 0, 0, w.nowNs));
    ok(BOB, xattr(file, "user.a"));
    denied(BOB, xattr(file, "system.a"));
    denied(BOB, xattr(tmp, "user.a"));
    denied(ALICE, xattr(file, "security.capability"));
    ok(ROOT, xattr(file, "trusted.a"));
    assertEquals(
        new MasterReply.Names(List.of("user.a")), query(ALICE, new MasterRequest.ListXattrs(file)));
    assertEquals(06777, attr(file).mode());
    ok(BOB, new Command.Truncate(file, 0, 1, 0));
    assertEquals(0777, attr(file).mode());
    ok(ALICE, chmod(file, 0466));
    denied(ALICE, new Command.AcquireLease(file));
    denied(
        ALICE, new PosixCommand.MakeSpecial(new Command.Mknod(tmp, "disk", 060666, 0, 0, ""), 1));
    long inherited = mknod(ALICE, mkdir(ROOT, tmp, "setgid", 02777), "b", 02755);
    assertEquals(List.of(0, 0755), List.of(attr(inherited).gid(), attr(inherited).mode()));
  }

  @Test
  void volumeLimitCoversItsSnapshotsAndNothingElse() {
    long volumes = mkdir(VM, Attr.ROOT, ".volumes", 0777);
    assertEquals(List.of(0, 0700), List.of(attr(volumes).uid(), attr(volumes).mode()));
    ok(VM, new Command.AcquireLease(mknod(ROOT, volumes, "db", 0600)));
    denied(VM, new Command.AcquireLease(mknod(ROOT, volumes, "db2", 0666)));
    denied(VM, new Command.Mknod(volumes, "db@monday", 0600, 0, 0, ""));
    ok(VM, new Command.AcquireLease(mknod(ROOT, volumes, "db@monday", 0600)));
    assertEquals(List.of("db", "db@monday"), list(VM, volumes));
    denied(VM, new Command.Symlink(volumes, "db@link", "db2", 0, 0));
    denied(VM, rename(volumes, "db@monday", volumes, "db2"));
  }

  @Test
  void relocationLeavesFilesAloneThatTheCallerCannotWrite() {
    MasterReply.Opened clone = w.create(app, "clone");
    long inode = clone.attr().inode();
    w.ask(
        new ExtentCommand.CloneRange(
            inode, clone.epoch(), 0, secret, ExtentCommand.LATEST, 0, 100, true));
    long shared = firstChunk(secret);
    for (Caller caller : List.of(ALICE, APP)) {
      relocate(caller, shared);
      assertEquals(shared, firstChunk(secret));
      assertEquals(shared, firstChunk(inode), "clones share it");
    }
  }

  @Test
  void relocationNeedsWritePermission() {
    long file = w.file(app, "file", 1, GROUP);
    long old = firstChunk(file);
    for (Caller caller : List.of(ALICE, APP)) {
      long copy = relocate(caller, old);
      assertEquals(caller.equals(APP) ? copy : old, firstChunk(file));
    }
  }

  /** Asks to relocate a chunk's data, and returns the id of the destination chunk. */
  private long relocate(Caller caller, long chunk) {
    MasterReply.Opened scratch = stage(caller);
    ChunkPlace copy = scratch.chunks().getFirst();
    ok(
        caller,
        new ExtentCommand.Relocate(
            scratch.attr().inode(),
            scratch.epoch(),
            List.of(w.sealed(copy, 100, 0)),
            List.of(new ExtentCommand.Move(GROUP, chunk, 1, 0, 100, 0, 0))));
    return copy.chunk();
  }

  @Test
  void sessionsAndTheirStoredRepliesBelongToOneIdentity() {
    long lease = ((PosixReply.Granted) ok(ALICE, new PosixCommand.OpenClientLease())).token();
    for (long number : new long[] {seq, seq + 1}) {
      StateFixture.refused(
          ErrorCode.PERMISSION,
          w.apply(
              new AccessCommand.Authenticated(
                  BOB,
                  new LogCommand.ClientCommand(
                      id(ALICE), number, 1, new Command.CloseSession(), ""),
                  IdentityRole.CLIENT)));
    }
    StateFixture.refused(ErrorCode.LEASE_LOST, send(BOB, new PosixCommand.CloseClientLease(lease)));
    w.tables(t ->
        assertThrows(
            AshlarException.class,
            () ->
                SessionOwners.check(t, BOB, new PosixRequest.AwaitRecalls(lease, new long[0], 0))));
    PosixCommand.LockKey key = new PosixCommand.LockKey(secret, true, 0);
    denied(
        ALICE,
        new PosixCommand.SetLocks(lease, key, 0, List.of(new PosixCommand.LockRange(0, 1, false))));
    assertNull(
        ((PosixReply.Granted) ok(ALICE, new PosixCommand.SetLocks(lease, key, 0, List.of())))
            .attr());
    StateFixture.refused(
        ErrorCode.SESSION_EXPIRED, send(new Caller("alice", 1000, 100, "/tmp", ""), chmod(tmp, 0)));
    ok(ALICE, new Command.CloseSession());
    assertEquals(CALLERS.size() - 1, w.rows(Table.SESSION_OWNERS.key()));
  }

  @Test
  void deletedFilesKeepTheirPermissionsUntilTheyArePurged() {
    long file = w.file(app, "f", 1, GROUP);
    ok(ROOT, new Command.Unlink(app, "f"));
    ok(ROOT, new Command.Unlink(vault, "secret"));
    ok(ROOT, new Command.Rmdir(srv, "app2"));
    for (Caller caller : List.of(ALICE, APP)) {
      assertEquals(
          List.of(true, false),
          w.tables(t -> Stream.of(file, secret).map(new Permissions(t, caller)::mayRead).toList()));
    }
    w.apply(new ContentLogCommand.PurgeFiles(new long[] {file, secret}));
    assertEquals(0, w.rows(Table.TOMBSTONES.key()));
  }

  @Test
  void randomCommandsOfEveryTypeLeaveHiddenFilesUntouched() {
    Supplier<List<Object>> hidden =
        () -> List.of(attr(secret), attr(vault), attr(srv), firstChunk(secret));
    List<Object> before = hidden.get();
    RandomRecords random =
        new RandomRecords(
            22,
            0L,
            Attr.ROOT,
            tmp,
            srv,
            app,
            vault,
            secret,
            secret + 1,
            secret + 2,
            "secret",
            "app",
            "app2",
            "srv",
            "",
            "..");
    for (int round = 0; round < 100; round++) {
      Caller caller = CALLERS.get(1 + round % 4);
      for (Class<?> type : RandomRecords.members(Command.class)) {
        w.nowNs++;
        if (type != Command.CloseSession.class) {
          send(caller, (Command) random.record(type));
        }
        assertEquals(before, hidden.get(), type.getSimpleName());
        assertNull(w.tables(t -> t.lease(secret)));
      }
    }
  }

  /** Encodes an ACL from triples of tag, permissions and id. */
  private static byte[] acl(int... entries) {
    return new Acl(
            IntStream.range(0, entries.length / 3)
                .mapToObj(
                    i -> new Acl.Entry(entries[3 * i], entries[3 * i + 1], entries[3 * i + 2]))
                .toList())
        .toBytes();
  }

  private static Command setAcl(long inode, String name, byte[] value) {
    return new Command.SetXattr(inode, name, value, false, false);
  }

  private boolean may(Caller caller, long inode, int rights) {
    return !(query(caller, new SecurityRequest.CheckAccess(inode, rights)) instanceof ErrorReply);
  }

  @Test
  void aclsAndSupplementaryGroupsAlsoApplyToAncestorDirectories() {
    Caller carol = new Caller("carol", 1003, 103, "/", "", List.of(new Caller.Group(7)));
    ok(carol, new Command.OpenSession("host"));
    assertFalse(may(ALICE, secret, 4));
    ok(
        ROOT,
        setAcl(
            vault,
            Acl.ACCESS,
            acl(1, 7, -1, 2, 1, ALICE.uid(), 4, 0, -1, 8, 7, 7, 16, 5, -1, 32, 0, -1)));
    assertEquals(0750, attr(vault).mode());
    assertEquals(
        List.of(true, false, true, false),
        List.of(
            may(ALICE, secret, 6),
            may(BOB, secret, 4),
            may(carol, vault, 5),
            may(carol, vault, 2)));
    ok(ROOT, chmod(vault, 0770)); // raises the mask
    assertEquals(List.of(false, true), List.of(may(ALICE, vault, 2), may(carol, vault, 2)));
    ok(
        ROOT,
        setAcl(srv, Acl.ACCESS, acl(1, 7, -1, 2, 0, ALICE.uid(), 4, 5, -1, 16, 5, -1, 32, 5, -1)));
    assertFalse(may(ALICE, secret, 4));
    denied(carol, setAcl(vault, Acl.ACCESS, acl(1, 7, -1, 4, 7, -1, 32, 7, -1)));
    StateFixture.refused(
        ErrorCode.INVALID,
        send(ROOT, setAcl(vault, Acl.ACCESS, acl(1, 7, -1, 2, 7, 5, 4, 7, -1, 32, 7, -1))));
    StateFixture.refused(
        ErrorCode.INVALID,
        send(ROOT, setAcl(secret, Acl.DEFAULT, acl(1, 7, -1, 4, 7, -1, 32, 7, -1))));

    long own = mknod(carol, tmp, "own", 0600);
    ok(carol, new Command.SetAttr(own, Command.SetAttr.GID, 0, 0, 7, 0, 0));
    denied(carol, new Command.SetAttr(own, Command.SetAttr.GID, 0, 0, 8, 0, 0));
  }

  @Test
  void everyNewEntryInheritsTheDefaultAcl() {
    ok(
        ROOT,
        setAcl(tmp, Acl.DEFAULT, acl(1, 7, -1, 2, 7, BOB.uid(), 4, 0, -1, 16, 7, -1, 32, 0, -1)));
    long directory = mkdir(ALICE, tmp, "d", 0777);
    long file = mknod(ALICE, directory, "f", 0666);
    assertEquals(List.of(0770, 0660), List.of(attr(directory).mode(), attr(file).mode()));
    assertEquals(List.of(true, false), List.of(may(BOB, file, 6), may(BOB, file, 1)));
    for (boolean staged : new boolean[] {false, true}) {
      Attr committed = commit(ALICE, "tmp/d/" + staged + "/f", "user.a", staged).attr();
      assertEquals(0, committed.mode() & 7);
      assertTrue(may(BOB, committed.inode(), 4));
    }
  }

  @Test
  void aHoldKeepsTheRightsThatItWasOpenedWithAndNoMore() {
    long directory = mkdir(ALICE, tmp, "d", 0755);
    long file = mknod(ALICE, directory, "f", 0666);
    long lease = ((PosixReply.Granted) ok(BOB, new PosixCommand.OpenClientLease())).token();
    BiFunction<Long, PosixCommand.LeaseWish, Command> hold =
        (id, wish) ->
            new PosixCommand.HoldFile(new PosixCommand.Hold(lease, id), file, wish, 0, new long[0]);
    ok(BOB, hold.apply(1L, PosixCommand.LeaseWish.NONE));
    ok(BOB, hold.apply(2L, PosixCommand.LeaseWish.IF_FREE));
    ok(ALICE, chmod(file, 0600));
    ok(ALICE, chmod(directory, 0700));
    assertInstanceOf(MasterReply.AttrReply.class, query(BOB, new MasterRequest.GetAttr(file)));
    assertTrue(w.<Boolean>tables(t -> new Permissions(t, BOB).mayRead(file)));
    ok(BOB, hold.apply(2L, PosixCommand.LeaseWish.RECALL));
    denied(BOB, hold.apply(1L, PosixCommand.LeaseWish.RECALL));
    denied(BOB, hold.apply(3L, PosixCommand.LeaseWish.RECALL));
    ok(BOB, new PosixCommand.CloseClientLease(lease));
    assertFalse(w.<Boolean>tables(t -> new Permissions(t, BOB).mayRead(file)));
    assertEquals(0, w.rows(Keys.Table.GRANTS.key()));
  }

  private static long id(Caller caller) {
    return caller.name().hashCode();
  }

  private Message send(Caller caller, Command command) {
    seq++;
    return w.apply(
        new AccessCommand.Authenticated(
            caller,
            new LogCommand.ClientCommand(id(caller), seq, seq, command, ""),
            IdentityRole.CLIENT));
  }

  private Message ok(Caller caller, Command command) {
    Message reply = send(caller, command);
    assertFalse(reply instanceof ErrorReply, reply::toString);
    return reply;
  }

  private void denied(Caller caller, Command command) {
    StateFixture.refused(ErrorCode.PERMISSION, send(caller, command));
  }

  private Message query(Caller caller, MasterRequest request) {
    try (ReadTxn txn = w.store.read()) {
      return new QueryGuard(SnapshotView.tables(txn), caller).answer(request);
    } catch (Refusal refusal) {
      return refusal.reply();
    }
  }

  private List<String> list(Caller caller, long directory) {
    return ((MasterReply.Entries) query(caller, new MasterRequest.ReadDir(directory, "", 99)))
        .entries().stream().map(MasterReply.Entry::name).toList();
  }

  private Attr attr(long inode) {
    return w.query(q -> q.attr(inode));
  }

  private long firstChunk(long inode) {
    long version = attr(inode).version();
    return w.tables(t -> new ExtentView(t).page(inode, version, 0, 1, 1))
        .extents()
        .getFirst()
        .chunk();
  }

  private MasterReply.Opened stage(Caller caller) {
    return StateFixture.opened(
        ok(caller, new Command.Stage(0, 0666, 0, 0, "", 1, new long[] {GROUP})));
  }

  private long mkdir(Caller caller, long parent, String name, int mode) {
    return StateFixture.attr(ok(caller, new Command.Mkdir(parent, name, mode, 0, 0))).inode();
  }

  private long mknod(Caller caller, long parent, String name, int mode) {
    return StateFixture.attr(ok(caller, new Command.Mknod(parent, name, mode, 0, 0, ""))).inode();
  }

  private static Command chmod(long inode, int mode) {
    return new Command.SetAttr(inode, Command.SetAttr.MODE, mode, 0, 0, 0, 0);
  }

  private static Command xattr(long inode, String name) {
    return new Command.SetXattr(inode, name, new byte[1], false, false);
  }

  private static Command rename(long parent, String name, long newParent, String newName) {
    return new Command.Rename(parent, name, newParent, newName, false, false);
  }

  private PosixReply.Delegated delegate(long parent, int mode) {
    long lease = ((PosixReply.Granted) ok(ROOT, new PosixCommand.OpenClientLease())).token();
    return (PosixReply.Delegated)
        ok(
            ROOT,
            new PosixCommand.Delegate(
                new PosixCommand.Hold(lease, 1), new Command.Mkdir(parent, "new", mode, 0, 0)));
  }

  @Test
  void clusterDirectoriesDenyLimitedCallersRegardlessOfMode() {
    long csi = mkdir(ROOT, Attr.ROOT, ".csi", 0777);
    long claim = mkdir(ROOT, csi, "claim", 0777);
    long uploads = mkdir(ROOT, app, ".s3-uploads", 0777);
    ok(ROOT, chmod(app, 0777));
    for (long directory : List.of(csi, claim, uploads)) {
      long file = mknod(ROOT, directory, "f", 0666);
      for (Caller caller : List.of(ALICE, APP)) {
        denied(caller, new Command.AcquireLease(file));
        denied(caller, new Command.Mkdir(directory, "new", 0777, 0, 0));
        denied(caller, new Command.Unlink(directory, "f"));
        denied(caller, new Command.HardLink(file, app, "link"));
        denied(caller, chmod(directory, 0));
        StateFixture.refused(ErrorCode.PERMISSION, query(caller, new MasterRequest.GetAttr(file)));
        StateFixture.refused(
            ErrorCode.PERMISSION, query(caller, new MasterRequest.ReadDir(directory, "", 9)));
      }
    }
    denied(APP, rename(app, ".s3-uploads", app, "mine"));
    assertEquals(
        uploads,
        StateFixture.attr(query(APP, new MasterRequest.Lookup(app, ".s3-uploads"))).inode());

    w.apply(new ContentLogCommand.CountUsage());
    ok(ROOT, new TreeCommand.CreateSnapshot(Attr.ROOT, "s", 1, false, 0));
    for (String path : List.of("/.csi/f", "/srv/app/.s3-uploads/f")) {
      for (String root : List.of("", "/.snapshots/s")) {
        long inode = w.query(q -> q.resolve(root + path, true)).attr().inode();
        StateFixture.refused(
            ErrorCode.PERMISSION, query(ALICE, new MasterRequest.Resolve(root + path, true)));
        StateFixture.refused(ErrorCode.PERMISSION, query(ALICE, new MasterRequest.GetAttr(inode)));
      }
    }

    Caller pod = new Caller("pod", 1000, 100, "/.csi/claim", "");
    assertEquals(List.of("claim"), list(pod, csi));
    assertEquals(List.of("f"), list(pod, claim));
  }

  @Test
  void limitedCallerCannotPutAnythingInThePlaceOfAClusterDirectory() {
    ok(ROOT, chmod(Attr.ROOT, 0777));
    mkdir(ALICE, Attr.ROOT, "mine", 0777);
    for (String name : List.of(".csi", ".volumes", ".s3-uploads")) {
      denied(ALICE, new Command.Symlink(Attr.ROOT, name, "mine", 0, 0));
      denied(ALICE, new Command.Mknod(Attr.ROOT, name, 0644, 0, 0, ""));
      denied(ALICE, rename(Attr.ROOT, "mine", Attr.ROOT, name));
      assertEquals(
          ErrorCode.PERMISSION, commit(ALICE, name + "/f", "user.a", false).refusal().code());
    }
    denied(ALICE, new Command.Mkdir(Attr.ROOT, ".csi", 0777, 0, 0));
    for (String path : List.of("new/.s3-uploads/f", "new/.s3-uploads")) {
      assertEquals(ErrorCode.PERMISSION, commit(ALICE, path, "user.a", false).refusal().code());
    }
    mkdir(VM, Attr.ROOT, ".volumes", 0777);
    denied(ALICE, rename(Attr.ROOT, ".volumes", Attr.ROOT, "gone"));
    mkdir(ALICE, tmp, ".csi", 0777);
  }

  @Test
  void aDelegationIsRecalledBeforePermissionsAreChecked() {
    long root = delegate(tmp, 0700).directory().inode();
    assertEquals(Delegations.RECALLED, send(BOB, new Command.Mknod(root, "f", 0644, 0, 0, "")));
  }

  @Test
  void packCommitIntoADelegatedDirectoryWaitsForTheRecall() {
    long root = delegate(app, 0755).directory().inode();
    Command.PackedFile file =
        new Command.PackedFile(new Command.Link(root, "f", true), 0644, 0, 0, "", 0, 0, 0);
    assertEquals(
        Delegations.RECALLED,
        send(
            APP,
            new Command.CommitPack(0, 0, List.of(), List.of(file), List.of(), false, new long[0])));
  }

  @Test
  void reservedInodeNumbersCannotBeLocked() {
    long future = delegate(vault, 0700).directory().inode() + 5;
    long lease = ((PosixReply.Granted) ok(BOB, new PosixCommand.OpenClientLease())).token();
    StateFixture.refused(
        ErrorCode.NOT_FOUND,
        send(
            BOB,
            new PosixCommand.SetLocks(
                lease,
                new PosixCommand.LockKey(future, true, 1),
                0,
                List.of(new PosixCommand.LockRange(0, Long.MAX_VALUE, true)))));
  }

  @Test
  void anOpenFileCannotBeLinkedBackIntoASubtree() {
    long file = mknod(APP, app, "f", 0600);
    long lease = ((PosixReply.Granted) ok(APP, new PosixCommand.OpenClientLease())).token();
    ok(
        APP,
        new PosixCommand.HoldFile(
            new PosixCommand.Hold(lease, 1), file, PosixCommand.LeaseWish.NONE, 0, new long[0]));
    ok(ROOT, rename(app, "f", vault, "f"));
    ok(APP, chmod(file, 0400));
    denied(APP, new Command.HardLink(file, app, "back"));
    denied(APP, new Command.BreakLease(file, "user.a", new byte[0]));
  }
}
