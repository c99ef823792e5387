package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.MIRROR;
import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.access.Permissions;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.JournalLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.ClientCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.CloneRange;
import dev.ashlar.protocol.message.ExtentCommand.CommitExtents;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentCommand.Move;
import dev.ashlar.protocol.message.ExtentCommand.Relocate;
import dev.ashlar.protocol.message.ExtentCommand.SetFilePolicy;
import dev.ashlar.protocol.message.ExtentReply.Cloned;
import dev.ashlar.protocol.message.ExtentReply.Committed;
import dev.ashlar.protocol.message.ExtentReply.Relocated;
import dev.ashlar.protocol.message.ExtentRequest.Pin;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs each kind of command on far more rows than one log entry may touch. */
@Tag("extended")
final class BoundedEntriesTest {
  private static final int BUDGET = 16;
  private static final int MAX_ROWS = 1_000;
  private static final int EXTENTS = 2_048;
  private static final int MANY = 1_024;
  private static final long OTHER = 2;

  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;
  private final long[] unit = x.units(1);
  private Opened file;
  private long inode;

  /** Creates a file of one unit, and doubles it repeatedly with clones. */
  @BeforeEach
  void createFile() {
    x.upgradeToSteps(BUDGET);
    w.open(OTHER);
    file = w.create(Attr.ROOT, "f");
    inode = file.attr().inode();
    x.ask(
        Committed.class,
        ExtentWorld.commit(
            file, UNIT, List.of(x.write(file, MIRROR, 0, unit)), List.of(new Edit(0, UNIT, 0, 0))));
    for (long size = UNIT; size < EXTENTS * UNIT; size *= 2) {
      assertEquals(size, x.ask(Cloned.class, clone(file, size, size, true)).length());
    }
  }

  @AfterEach
  void checkBound() {
    w.settle();
    assertTrue(w.maxRows <= MAX_ROWS, () -> "one entry touched " + w.maxRows + " rows");
    for (Table table : List.of(Table.EDITED_FILES, Table.PINNED_MAPS, Table.PENDING_EDITS)) {
      assertEquals(0, w.rows(table.key()), table + " leaks rows");
    }
    w.tables(t -> {
      ExtentInvariants.check(t);
      return true;
    });
    x.close();
  }

  private CloneRange clone(Opened target, long offset, long length, boolean atomic) {
    return new CloneRange(
        target.attr().inode(),
        target.epoch(),
        offset,
        inode,
        ExtentCommand.LATEST,
        0,
        length,
        atomic);
  }

  private long[] content(long of) {
    Attr attr = w.query(q -> q.attr(of));
    return x.read(of, attr.version(), (int) (attr.size() / UNIT), 1_000);
  }

  private long[] original() {
    return LongStream.generate(() -> unit[0]).limit(EXTENTS).toArray();
  }

  /** Applies only the first entries of a multi-entry command. */
  private ClientCommand begin(Command command, int steps) {
    ClientCommand entry = w.numbered(StateFixture.CLIENT, command);
    assertEquals(Continuations.UNFINISHED, w.step(entry));
    for (int i = 0; i < steps; i++) {
      assertEquals(
          Continuations.UNFINISHED,
          w.step(new ContentLogCommand.Continue(Continuations.ownerOf(entry))));
    }
    return entry;
  }

  private Command truncate() {
    return new Command.Truncate(inode, file.epoch(), UNIT, 0);
  }

  private Relocate relocation() {
    ChunkPlace from = x.extents(inode).chunks().getFirst().place();
    Opened scratch = x.stage(0);
    return new Relocate(
        scratch.attr().inode(),
        scratch.epoch(),
        List.of(x.write(scratch, MIRROR, 0, unit)),
        List.of(new Move(from.group(), from.chunk(), from.version(), 0, UNIT, 0, 0)));
  }

  @Test
  void relocationMovesEveryReference() {
    Relocate command = relocation();
    assertEquals(EXTENTS * UNIT, x.ask(Relocated.class, command).bytes());
    assertEquals(0, w.rows(Table.CHUNK_REFERENCES.key(command.moves().getFirst().chunk())));
    assertArrayEquals(original(), content(inode));
  }

  /** Builds the tree from the bottom up, so that no command has to walk it. */
  private long directoryThatIsTooDeep() {
    long deep = w.mkdir(Attr.ROOT, "d0");
    for (int i = 1; i <= Inodes.MAX_DEPTH; i++) {
      long above = w.mkdir(Attr.ROOT, "d" + i);
      StateFixture.done(
          w.ask(new Command.Rename(Attr.ROOT, "d" + (i - 1), above, "d", false, false)));
    }
    return deep;
  }

  @Test
  void fileThatIsTooDeepCanBeRemovedOutsideOfBuckets() {
    long deep = directoryThatIsTooDeep();
    StateFixture.done(w.ask(new Command.Rename(Attr.ROOT, "f", deep, "f", false, false)));
    StateFixture.done(w.ask(new Command.Unlink(deep, "f")));
    assertFalse(w.exists(inode));
    w.maxRows = 0;
  }

  @Test
  void restrictedRelocationSkipsAFileThatIsTooDeep() {
    long deep = directoryThatIsTooDeep();
    StateFixture.done(w.ask(new Command.Rename(Attr.ROOT, "f", deep, "f", false, false)));
    w.maxRows = 0; // the search for a bucket reads every ancestor, as the usage ledger does
    Caller user = Caller.of(PeerIdentity.of("user", IdentityRole.CLIENT).withUser(7, 7));
    try (WriteTxn txn = w.store.write()) {
      Changes c = w.state.begin(txn, w.nowNs);
      c.caller(user, IdentityRole.CLIENT);
      assertFalse(Permissions.relocatable(c).test(inode));
    }
  }

  @Test
  void truncationIsAtomicAndAnsweredOnce() {
    ClientCommand entry = begin(truncate(), 50);
    assertArrayEquals(original(), content(inode));
    assertEquals(Continuations.UNFINISHED, w.step(entry));
    w.settle();
    Attr attr = StateFixture.attr(w.step(entry));
    assertEquals(w.query(q -> q.attr(inode)), attr);
    assertArrayEquals(unit, content(inode));
  }

  @Test
  void nextWriterWaitsForTheChangeOfADeadWriter() {
    begin(truncate(), 50);
    StateFixture.done(w.apply(new LogCommand.ExpireSessions(new long[] {StateFixture.CLIENT})));
    StateFixture.refused(ErrorCode.RETRY, w.client(OTHER, new Command.AcquireLease(inode)));
    StateFixture.refused(
        ErrorCode.RETRY, w.client(OTHER, new SetFilePolicy(inode, ExtentWorld.CODED)));
    long lease = ((PosixReply.Granted) w.client(OTHER, new PosixCommand.OpenClientLease())).token();
    Command hold =
        new PosixCommand.HoldFile(
            new PosixCommand.Hold(lease, 1), inode, PosixCommand.LeaseWish.RECALL, 0, new long[0]);
    assertEquals(0, StateFixture.opened(w.client(OTHER, hold)).epoch());
    w.settle();
    assertEquals(OTHER, (long) w.tables(t -> t.lease(inode).client()));
    assertArrayEquals(unit, content(inode));
  }

  @Test
  void readerKeepsItsVersionOfAFileDeletedInMidChange() {
    long version = w.query(q -> q.attr(inode)).version();
    ClientCommand entry = begin(truncate(), 50);
    StateFixture.done(w.client(OTHER, new Command.Unlink(Attr.ROOT, "f")));
    StateFixture.refused(ErrorCode.NOT_FOUND, w.apply(entry));
    x.reclaim(new Pin(inode, version));
    assertArrayEquals(original(), x.read(inode, version, EXTENTS, 1_000));
  }

  @Test
  void cloneKeepsASourceThatIsTruncatedAndDeletedMeanwhile() {
    w.session = OTHER;
    Opened copy = w.create(Attr.ROOT, "copy");
    ClientCommand entry = w.numbered(OTHER, clone(copy, 0, EXTENTS * UNIT, true));
    assertEquals(Continuations.UNFINISHED, w.step(entry));
    w.step(new ContentLogCommand.Continue(Continuations.ownerOf(entry)));
    StateFixture.attr(w.client(StateFixture.CLIENT, truncate()));
    StateFixture.done(w.client(StateFixture.CLIENT, new Command.Unlink(Attr.ROOT, "f")));
    StateFixture.done(w.apply(new ContentLogCommand.PurgeFiles(new long[] {inode})));
    x.reclaim();
    assertInstanceOf(Cloned.class, w.apply(entry));
    assertArrayEquals(original(), content(copy.attr().inode()));
  }

  @Test
  void cloneThatNeedNotBeAtomicReturnsAShortCount() {
    long length =
        x.ask(Cloned.class, clone(w.create(Attr.ROOT, "copy"), 0, EXTENTS * UNIT, false)).length();
    assertTrue(length > 0 && length <= BUDGET * UNIT, () -> length + " bytes");
  }

  @Test
  void smallFileReplacesALargeOne() {
    Opened pack = x.stage(0);
    long[] units = x.units(2);
    Command command =
        new PosixCommand.CommitSmallFiles(
            pack.attr().inode(),
            pack.epoch(),
            x.write(pack, MIRROR, 0, units),
            List.of(new PosixCommand.SmallContent(inode, file.epoch(), 0, 2 * UNIT, 0, true)),
            ExtentCommand.Allocation.NONE);
    Attr attr = x.ask(PosixReply.SmallFilesCommitted.class, command).outcomes().getFirst().attr();
    assertEquals(w.query(q -> q.attr(inode)).version(), attr.version());
    assertArrayEquals(units, content(inode));
    StateFixture.opened(w.client(OTHER, new Command.AcquireLease(inode)));
  }

  /** Stages one chunk per unit, and returns the commit of all of them in two parts. */
  private CommitExtents largeCommit(Opened target, long[] units, Command.Link link) {
    List<CommittedChunk> chunks = new ArrayList<>();
    List<Edit> edits = new ArrayList<>();
    for (int i = 0; i < units.length; i++) {
      chunks.add(x.write(target, MIRROR, i, new long[] {units[i]}));
      edits.add(new Edit(i * UNIT, UNIT, i, 0));
    }
    long id = target.attr().inode();
    StateFixture.done(w.ask(new ExtentCommand.StageEdits(id, target.epoch(), 0, List.of(), edits)));
    return new CommitExtents(
        id,
        target.epoch(),
        ExtentCommand.LATEST,
        1,
        chunks,
        List.of(),
        units.length * UNIT,
        0,
        link,
        false,
        ExtentCommand.Allocation.NONE);
  }

  @Test
  void largeCommitCanBeRepeatedAfterAChunkWasRefused() {
    long[] units = x.units(MANY);
    CommitExtents commit = largeCommit(file, units, Command.Link.NONE);
    CommittedChunk replacement = x.write(file, MIRROR, MANY - 1, new long[] {units[MANY - 1]});
    StateFixture.refused(ErrorCode.CONFLICT, w.ask(commit));
    assertArrayEquals(original(), content(inode));
    commit.chunks().set(MANY - 1, replacement);
    x.ask(Committed.class, commit);
    assertArrayEquals(units, content(inode));
  }

  @Test
  void largeCommitChangesNothingIfItsLeaseEndsEarly() {
    ClientCommand entry =
        begin(largeCommit(file, x.units(MANY), Command.Link.NONE), 3 * MANY / BUDGET / 2);
    StateFixture.done(w.apply(new LogCommand.CloseLeases(new long[] {file.epoch()})));
    StateFixture.refused(ErrorCode.LEASE_LOST, w.apply(entry));
    w.settle();
    assertArrayEquals(original(), content(inode));
    assertEquals(0, w.rows(Table.STAGED.key()));
  }

  @Test
  void largeCommitDoesNotReplaceANameTakenMeanwhile() {
    Opened staged = x.stage(0);
    ClientCommand entry =
        begin(largeCommit(staged, x.units(MANY), new Command.Link(Attr.ROOT, "n", false)), 1);
    StateFixture.attr(w.client(OTHER, new Command.Mkdir(Attr.ROOT, "n", 0, 0, 0)));
    StateFixture.refused(ErrorCode.EXISTS, w.apply(entry));
    StateFixture.done(w.ask(new Command.ReleaseLease(staged.attr().inode(), staged.epoch())));
  }

  @Test
  void level1CommitOverwritesManyExtents() {
    long[] units = x.units(16);
    StateFixture.attr(
        w.commit(file, 16 * UNIT, true, x.seal(w.allocate(file, 0, 1, true, 1).getFirst(), units)));
    assertArrayEquals(units, content(inode));
  }

  @Test
  void foldKeepsItsJournalOpenUntilTheSwitch() {
    Command open =
        new JournalCommand.OpenJournal(
            inode, file.epoch(), ExtentCommand.LATEST, 1, new long[] {100, 101});
    long journal = x.ask(JournalReply.JournalOpened.class, open).place().chunk();
    long[] units = x.units(1);
    ChunkPlace place =
        StateFixture.allocated(w.apply(new JournalLogCommand.StageFold(journal, MIRROR, 1, 0)))
            .getFirst();
    w.betweenSteps = () -> assertTrue(w.<Boolean>tables(Journals::anyOpen));
    StateFixture.done(
        w.apply(
            new JournalLogCommand.FinishFold(
                journal,
                new JournalLogCommand.FoldedContent(
                    x.seal(place, units), List.of(new Edit(0, UNIT, 0, 0)), UNIT, 0, List.of()))));
    assertFalse(w.<Boolean>tables(Journals::anyOpen));
    assertArrayEquals(units, content(inode));
  }

  @Test
  void endOfALeaseSparesTheChunksOfTheNextWriter() {
    for (int slot = 0; slot < MANY; slot++) {
      x.write(file, MIRROR, slot, unit);
    }
    StateFixture.done(w.ask(new Command.ReleaseLease(inode, file.epoch())));
    x.write(StateFixture.opened(w.ask(new Command.AcquireLease(inode))), MIRROR, MANY - 1, unit);
    w.settle();
    assertEquals(1, w.rows(Table.STAGED.key()));
  }

  @Test
  void endOfASessionReleasesEverything() {
    long lease = x.ask(PosixReply.Granted.class, new PosixCommand.OpenClientLease()).token();
    for (int i = 1; i <= MANY; i++) {
      x.stage(0);
      long held = w.touch(Attr.ROOT, "h" + i);
      StateFixture.opened(
          w.ask(
              new PosixCommand.HoldFile(
                  new PosixCommand.Hold(lease, i),
                  held,
                  PosixCommand.LeaseWish.IF_FREE,
                  0,
                  new long[0])));
      x.ask(
          PosixReply.Granted.class,
          new PosixCommand.SetLocks(
              lease,
              new PosixCommand.LockKey(held, true, 1),
              0,
              List.of(new PosixCommand.LockRange(0, 1, true))));
    }
    StateFixture.done(w.ask(new Command.CloseSession()));
    w.settle();
    for (Table table :
        List.of(Table.LEASES, Table.LEASE_EPOCHS, Table.CLIENT_LEASES, Table.HOLDS, Table.LOCKS)) {
      assertEquals(0, w.rows(table.key()), table + " leaks rows");
    }
  }

  @Test
  void deletionDropsAllExtendedAttributes() {
    for (int i = 0; i < MANY; i++) {
      StateFixture.done(w.ask(new Command.SetXattr(inode, "user." + i, new byte[1], false, false)));
    }
    StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, "f")));
    w.settle();
    assertEquals(0, w.rows(Table.XATTRS.key()));
  }
}
