package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.allocated;
import static dev.ashlar.master.state.StateFixture.attr;
import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.opened;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.BlockQueries;
import dev.ashlar.master.query.SessionQueries;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.DeletionKey;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Leases, allocation, commit and truncation on both stores. */
@ParameterizedClass
@EnumSource(StoreKind.class)
final class WriterTest {
  private static final long ROOT = Attr.ROOT;

  private final StoreKind kind;
  private StateFixture w;
  private long chunk;
  @TempDir Path dir;

  WriterTest(StoreKind kind) {
    this.kind = kind;
    this.w = new StateFixture(new dev.ashlar.master.store.MemoryStore(), "rs-3-2");
  }

  @BeforeEach
  void start() {
    w = new StateFixture(kind.open(dir), "rs-3-2").withGroup();
    chunk = w.policy.chunkBytes();
  }

  /** For tests of the chunk rows of level 1. */
  private void useFixedChunks() {
    w.close();
    w = new StateFixture(kind.open(dir.resolve("level-1")), "rs-3-2", OldLevel.INITIAL).withGroup();
  }

  @AfterEach
  void stop() {
    w.read(txn -> {
      Invariants.check(txn);
      return 0;
    });
    w.close();
  }

  private List<DeletionKey> deletions() {
    w.reclaim();
    return w.query(BlockQueries::new, q -> q.deletions(new DeletionKey(0, 0, 0), 100)).stream()
        .map(BlockQueries.Deletion::key)
        .toList();
  }

  @Test
  void onlyOneWriterAtATime() {
    MasterReply.Opened o = w.create(ROOT, "f");
    w.open(9);
    refused(ErrorCode.LEASE_LOST, w.client(9, new Command.AcquireLease(o.attr().inode())));
    refused(ErrorCode.LEASE_LOST, w.ask(new Command.AcquireLease(o.attr().inode())));
    refused(ErrorCode.LEASE_LOST, w.client(9, new Command.Create(ROOT, "f", 0, 0, 0, false, "")));
    refused(
        ErrorCode.LEASE_LOST, w.client(9, new Command.ReleaseLease(o.attr().inode(), o.epoch())));
    refused(ErrorCode.LEASE_LOST, w.client(9, new Command.Truncate(o.attr().inode(), 0, 5, 0)));
    done(w.ask(new Command.ReleaseLease(o.attr().inode(), o.epoch())));
    MasterReply.Opened again = opened(w.client(9, new Command.AcquireLease(o.attr().inode())));
    assertNotEquals(o.epoch(), again.epoch());
    refused(ErrorCode.LEASE_LOST, w.commit(o, 0, false));
    refused(ErrorCode.IS_DIRECTORY, w.ask(new Command.AcquireLease(ROOT)));
  }

  @Test
  void stagedFilesGetTheirNameWithTheirContent() {
    long old = w.file(ROOT, "f", 1, 1);
    MasterReply.Opened o =
        opened(w.ask(new Command.Stage(ROOT, 0640, 1, 2, "", 2, new long[] {1, 1})));
    assertEquals(0, o.attr().links());
    CommittedChunk a = w.sealed(o.chunks().get(0), chunk, 0);
    CommittedChunk b = w.sealed(o.chunks().get(1), 10, 0);
    Command.Link link = new Command.Link(ROOT, "f", false);
    refused(
        ErrorCode.EXISTS,
        w.ask(
            new Command.Commit(
                o.attr().inode(), o.epoch(), List.of(a, b), chunk + 10, 3, link, true)));
    refused(
        ErrorCode.INVALID,
        w.ask(
            new Command.Commit(
                o.attr().inode(),
                o.epoch(),
                List.of(a, b),
                chunk + 10,
                3,
                Command.Link.NONE,
                true)));
    link = new Command.Link(ROOT, "f", true);
    Attr attr =
        attr(
            w.ask(
                new Command.Commit(
                    o.attr().inode(), o.epoch(), List.of(a, b), chunk + 10, 3, link, true)));
    assertEquals(1, attr.links());
    assertEquals(chunk + 10, attr.size());
    assertEquals(3, attr.modifiedNs());
    assertEquals(1, attr.version());
    assertEquals(attr.inode(), w.query(q -> q.lookup(ROOT, "f")).inode());
    assertFalse(w.exists(old));
    assertEquals(1, deletions().size(), "the replaced file's chunk");
    assertEquals(0, w.query(SessionQueries::new, q -> q.leases()).size());
  }

  /** The block was durable when it was written, but its disk failed before the commit. */
  @Test
  void blocksOnAFailedDiskDoNotCount() {
    MasterReply.Opened o = w.create(ROOT, "f");
    CommittedChunk whole = w.sealed(w.allocate(o, 0, 1, true, 1).getFirst(), chunk, 0);
    done(w.apply(new LogCommand.SetDiskState(100, DiskState.FAILED)));
    done(w.apply(new LogCommand.SetDiskState(101, DiskState.FAILED)));
    refused(ErrorCode.CONFLICT, w.commit(o, chunk, false, whole));
    done(w.apply(new LogCommand.SetDiskState(101, DiskState.UP)));
    attr(w.commit(o, chunk, false, whole));
    assertEquals(1, w.chunk(o.attr().inode(), 0).missing());
  }

  /** With frequent appends, each version would inherit the missing block before its rebuild. */
  @Test
  void degradedChunkIsPeriodicallyRewrittenOnAppend() {
    MasterReply.Opened o = w.create(ROOT, "f");
    long length = 2L * w.policy.stripeBytes();
    int rewrites = 0;
    for (int i = 0; i < 40; i++) {
      ChunkPlace p = w.allocate(o, 0, 1, false, 1).getFirst();
      rewrites += i > 0 && StateFixture.base(p) == 0 ? 1 : 0;
      attr(w.commit(o, length + i, false, w.sealed(p, length + i, i == 5 ? 2 : 0)));
    }
    assertEquals(1, rewrites);
    assertEquals(0, w.chunk(o.attr().inode(), 0).missing());
  }

  @Test
  void abandonedStagedFilesVanish() {
    MasterReply.Opened o =
        opened(w.ask(new Command.Stage(ROOT, 0640, 1, 2, "", 3, new long[] {1, 1, 1})));
    attr(w.commit(o, chunk, false, w.sealed(o.chunks().get(0), chunk, 0)));
    done(w.apply(new LogCommand.CloseLeases(new long[] {o.epoch(), 77})));
    assertFalse(w.exists(o.attr().inode()));
    assertEquals(3, deletions().size());
    refused(ErrorCode.LEASE_LOST, w.commit(o, chunk, false));
  }

  @Test
  void appendsBuildOnTheLastVersion() {
    MasterReply.Opened o = w.create(ROOT, "f");
    ChunkPlace first = w.allocate(o, 0, 1, false, 1).get(0);
    assertEquals(0, StateFixture.base(first));
    attr(w.commit(o, 100, false, w.sealed(first, 100, 0)));
    ChunkPlace second = w.allocate(o, 0, 1, false, 1).get(0);
    assertEquals(first.chunk(), second.chunk());
    assertEquals(1, StateFixture.base(second));
    assertEquals(2, second.version());
    assertEquals(100, second.storedLength());
    assertEquals(100, second.validLength());
    ChunkPlace third = w.allocate(o, 0, 1, false, 1).get(0);
    assertEquals(3, third.version(), "a version that was handed out is never handed out again");
    refused(ErrorCode.CONFLICT, w.commit(o, 200, false, w.sealed(second, 200, 0)));
    attr(w.commit(o, 300, false, w.sealed(third, 300, 0)));
    assertEquals(
        List.of(new DeletionKey(1, first.chunk(), 1), new DeletionKey(1, first.chunk(), 2)),
        deletions());
    ChunkPlace fresh = w.allocate(o, 0, 1, true, 1).get(0);
    assertNotEquals(first.chunk(), fresh.chunk());
    assertEquals(0, StateFixture.base(fresh));
    attr(w.commit(o, 300, true, w.sealed(fresh, 300, 0)));
    assertEquals(3, deletions().size());
  }

  /** An append shares the leading stripes of the version before, damaged ones included. */
  @Test
  void appendsInheritDamagedBlocks() {
    MasterReply.Opened o = w.create(ROOT, "f");
    long f = o.attr().inode();
    long length = 2L * w.policy.stripeBytes();
    ChunkPlace first = w.allocate(o, 0, 1, false, 1).get(0);
    attr(w.commit(o, length, false, w.sealed(first, length, 0)));
    report(first, 1, false);
    ChunkPlace second = w.allocate(o, 0, 1, false, 1).get(0);
    assertEquals(1, StateFixture.base(second));
    report(first, 1, true); // too late: its bytes may be shared already
    attr(w.commit(o, length + 1, false, w.sealed(second, length + 1, 0)));
    assertEquals(0b00010, w.chunk(f, 0).missing(), "damaged when it was handed out");

    report(second, 1, true);
    ChunkPlace third = w.allocate(o, 0, 1, false, 1).get(0);
    report(second, 2, false);
    report(second, 2, true);
    attr(w.commit(o, length + 2, false, w.sealed(third, length + 2, 0)));
    assertEquals(0b00100, w.chunk(f, 0).missing(), "found damaged while it was written");

    report(third, 2, true);
    ChunkPlace whole = w.allocate(o, 0, 1, false, 1).get(0);
    attr(w.commit(o, length + 3, false, w.sealed(whole, length + 3, 0)));
    assertEquals(0, w.chunk(f, 0).missing());
  }

  @Test
  void chunkWithTooFewGoodBlocksIsRewritten() {
    MasterReply.Opened o = w.create(ROOT, "f");
    ChunkPlace first = w.allocate(o, 0, 1, false, 1).get(0);
    attr(w.commit(o, chunk - 2, false, w.sealed(first, chunk - 2, 0)));
    report(first, 0, false);
    ChunkPlace second = w.allocate(o, 0, 1, false, 1).get(0);
    assertEquals(first.chunk(), second.chunk());
    report(first, 4, false);
    refused(ErrorCode.CONFLICT, w.commit(o, chunk - 1, false, w.sealed(second, chunk - 1, 0)));

    Command.Allocate again =
        new Command.Allocate(o.attr().inode(), o.epoch(), 0, 1, false, new long[0], new long[] {1});
    ChunkPlace rewrites = allocated(w.ask(again)).get(0);
    assertNotEquals(first.chunk(), rewrites.chunk());
    assertEquals(0, StateFixture.base(rewrites));
    attr(w.commit(o, chunk, false, w.sealed(rewrites, chunk, 0)));
    assertEquals(0, w.chunk(o.attr().inode(), 0).missing());
  }

  @Test
  void chunksUnderAStripeInheritNothing() {
    MasterReply.Opened o = w.create(ROOT, "f");
    ChunkPlace first = w.allocate(o, 0, 1, false, 1).get(0);
    long length = w.policy.stripeBytes() - 1L;
    attr(w.commit(o, length, false, w.sealed(first, length, 0)));
    report(first, 0, false);
    report(first, 3, false);
    ChunkPlace second = w.allocate(o, 0, 1, false, 1).get(0);
    assertEquals(first.chunk(), second.chunk());
    report(first, 4, false);
    attr(w.commit(o, length + 1, false, w.sealed(second, length + 1, 0)));
    assertEquals(0, w.chunk(o.attr().inode(), 0).missing());
  }

  /** Reports a block on its original disk as rebuilt or as missing. */
  private void report(ChunkPlace p, int index, boolean good) {
    List<LogCommand.DiskBlock> block =
        List.of(
            new LogCommand.DiskBlock(
                p.group(),
                new BlockKey(p.chunk(), p.version(), index),
                p.blocks().get(index).disk()));
    done(w.apply(good ? new LogCommand.BlocksRebuilt(block) : new LogCommand.BlocksMissing(block)));
  }

  @Test
  void commitsAreValidatedAtomically() {
    MasterReply.Opened o = w.create(ROOT, "f");
    List<ChunkPlace> places = w.allocate(o, 0, 2, false, 1);
    CommittedChunk good = w.sealed(places.get(0), chunk, 0);
    CommittedChunk c = w.sealed(places.get(1), chunk, 0);
    refused(ErrorCode.INVALID, w.commit(o, chunk, false, good, c));
    refused(ErrorCode.INVALID, w.commit(o, -1, false));
    refused(ErrorCode.TOO_LARGE, w.commit(o, Long.MAX_VALUE, false));
    refused(ErrorCode.INVALID, w.commit(o, 2 * chunk, false, good, good));
    refused(
        ErrorCode.CONFLICT,
        w.commit(
            o,
            9 * chunk,
            false,
            good,
            change(c, 5, c.version(), c.groupEpoch(), chunk, c.roots())));
    refused(
        ErrorCode.CONFLICT,
        w.commit(o, 2 * chunk, false, good, change(c, 1, 2, c.groupEpoch(), chunk, c.roots())));
    refused(
        ErrorCode.CONFLICT,
        w.commit(o, 2 * chunk, false, good, change(c, 1, c.version(), 2, chunk, c.roots())));
    refused(
        ErrorCode.INVALID,
        w.commit(
            o, 2 * chunk, false, good, change(c, 1, c.version(), c.groupEpoch(), 0, c.roots())));
    refused(
        ErrorCode.INVALID,
        w.commit(
            o,
            3 * chunk,
            false,
            good,
            change(c, 1, c.version(), c.groupEpoch(), chunk + 1, c.roots())));
    refused(
        ErrorCode.INVALID,
        w.commit(
            o,
            2 * chunk,
            false,
            good,
            change(c, 1, c.version(), c.groupEpoch(), chunk, new int[4])));
    refused(
        ErrorCode.INVALID,
        w.commit(o, 2 * chunk, false, good, w.sealed(places.get(1), chunk, 0b00011)));
    assertEquals(0, w.topology().cluster().chunks(), "refused whole");
    attr(w.commit(o, 2 * chunk, false, good, w.sealed(places.get(1), chunk, 0b00010)));
    assertEquals(0b00010, w.chunk(o.attr().inode(), 1).missing());
    refused(ErrorCode.CONFLICT, w.commit(o, 2 * chunk, false, good));
  }

  private static CommittedChunk change(
      CommittedChunk c, int index, long version, long epoch, long length, int[] roots) {
    return new CommittedChunk(
        index,
        c.chunk(),
        version,
        length,
        c.group(),
        epoch,
        c.onMember(),
        c.onReplacement(),
        roots);
  }

  @Test
  void blocksWithoutBytesAreNeverMissing() {
    MasterReply.Opened o = w.create(ROOT, "f");
    ChunkPlace p = w.allocate(o, 0, 1, false, 1).get(0);
    assertEquals(0b11001, w.storedMask(10));
    refused(ErrorCode.INVALID, w.commit(o, 10, false, w.sealed(p, 10, 0b01001)));
    attr(w.commit(o, 10, true, w.sealed(p, 10, 0b00110 | 0b00001)));
    assertEquals(0b00001, w.chunk(o.attr().inode(), 0).missing());
  }

  @Test
  void truncationShortensAndDropsChunks() {
    useFixedChunks();
    long f = w.file(ROOT, "f", 3, 1);
    Attr a = attr(w.ask(new Command.Truncate(f, 0, chunk + 7, 4)));
    assertEquals(chunk + 7, a.size());
    assertEquals(2, a.version());
    assertEquals(7, w.chunk(f, 1).validLength());
    assertEquals(chunk, w.chunk(f, 1).storedLength());
    assertEquals(1, deletions().size());
    assertEquals(chunk + 7, w.topology().cluster().dataBytes());
    attr(w.ask(new Command.Truncate(f, 0, 10 * chunk, 4)));
    assertEquals(7, w.chunk(f, 1).validLength(), "the cut bytes stay cut");
    attr(w.ask(new Command.Truncate(f, 0, 0, 4)));
    assertEquals(3, deletions().size());
    refused(ErrorCode.INVALID, w.ask(new Command.Truncate(f, 0, -1, 4)));
    refused(ErrorCode.TOO_LARGE, w.ask(new Command.Truncate(f, 0, Long.MAX_VALUE, 4)));
    refused(ErrorCode.IS_DIRECTORY, w.ask(new Command.Truncate(ROOT, 0, 0, 4)));
  }

  @Test
  void truncationDiscardsChunksStagedBeyondIt() {
    useFixedChunks();
    long f = w.file(ROOT, "f", 2, 1);
    MasterReply.Opened o = opened(w.ask(new Command.AcquireLease(f)));
    List<ChunkPlace> places = w.allocate(o, 0, 2, false, 1);
    attr(w.ask(new Command.Truncate(f, o.epoch(), chunk + 5, 4)));
    refused(ErrorCode.CONFLICT, w.commit(o, 2 * chunk, false, w.sealed(places.get(1), chunk, 0)));
    attr(w.commit(o, 2 * chunk, false, w.sealed(places.get(0), chunk, 0)));
    ChunkPlace again = w.allocate(o, 1, 1, false, 1).get(0);
    assertEquals(5, again.validLength());
    assertEquals(chunk, again.storedLength());
    attr(w.commit(o, chunk + 9, false, w.sealed(again, 9, 0)));
    assertEquals(9, w.chunk(f, 1).storedLength());
  }

  @Test
  void aCommitMayShrinkTheFile() {
    long f = w.file(ROOT, "f", 3, 1);
    MasterReply.Opened o = opened(w.ask(new Command.AcquireLease(f)));
    ChunkPlace p = w.allocate(o, 0, 1, true, 1).get(0);
    attr(w.commit(o, 10, true, w.sealed(p, 10, 0)));
    assertEquals(3, deletions().size());
    assertEquals(1, w.topology().cluster().chunks());
    assertEquals(10, w.topology().cluster().dataBytes());
  }

  @Test
  void unlinkingEndsTheLease() {
    MasterReply.Opened o = w.create(ROOT, "f");
    ChunkPlace p = w.allocate(o, 0, 1, false, 1).get(0);
    done(w.ask(new Command.Unlink(ROOT, "f")));
    refused(ErrorCode.LEASE_LOST, w.commit(o, 10, true, w.sealed(p, 10, 0)));
    assertEquals(1, deletions().size());
    assertEquals(0, w.topology().cluster().files());
  }

  @Test
  void allocationIsChecked() {
    MasterReply.Opened o = w.create(ROOT, "f");
    long f = o.attr().inode();
    refused(
        ErrorCode.INVALID,
        w.ask(new Command.Allocate(f, o.epoch(), -1, 1, false, new long[0], new long[] {1})));
    refused(
        ErrorCode.INVALID,
        w.ask(new Command.Allocate(f, o.epoch(), 0, 257, false, new long[0], new long[257])));
    refused(
        ErrorCode.INVALID,
        w.ask(
            new Command.Allocate(
                f, o.epoch(), Integer.MAX_VALUE, 1, false, new long[0], new long[] {1})));
    refused(
        ErrorCode.RETRY,
        w.ask(new Command.Allocate(f, o.epoch(), 0, 1, false, new long[0], new long[0])));
    refused(
        ErrorCode.RETRY,
        w.ask(new Command.Allocate(f, o.epoch(), 0, 1, false, new long[0], new long[] {5})));
    refused(
        ErrorCode.LEASE_LOST,
        w.ask(new Command.Allocate(f, 99, 0, 1, false, new long[0], new long[] {1})));
    ChunkPlace p =
        allocated(
                w.ask(new Command.Allocate(f, o.epoch(), 0, 1, false, new long[0], new long[] {1})))
            .get(0);
    assertEquals(5, p.blocks().size());
    assertEquals(100, p.blocks().get(0).disk());
    assertEquals(o.epoch(), p.token().epoch());
  }

  @Test
  void aCommitSurvivesChangesOfItsGroup() {
    MasterReply.Opened o = w.create(ROOT, "f");
    List<ChunkPlace> places = w.allocate(o, 0, 3, false, 1);
    done(w.apply(new LogCommand.RegisterDisk(200, "s9", "/d", "", 1, false)));
    done(w.apply(new LogCommand.RegisterDisk(201, "s10", "/d", "", 1, false)));
    done(w.apply(new LogCommand.StartReplacement(1, 1, 0, 200, false)));
    attr(w.commit(o, chunk, false, w.sealed(places.get(0), chunk, 0)));
    ChunkRow row = w.chunk(o.attr().inode(), 0);
    assertEquals(0, row.missing(), "written to the old member, which still is the member");
    assertEquals(0, row.onReplacement());
    ChunkPlace late = w.allocate(o, 3, 1, false, 1).get(0);
    assertTrue(late.blocks().get(0).replacement());
    assertEquals(200, late.blocks().get(0).disk());
    refused(ErrorCode.CONFLICT, w.apply(new LogCommand.FinishReplacement(1, 2, 0)));
    done(
        w.apply(
            new LogCommand.BlocksRebuilt(
                List.of(
                    new LogCommand.DiskBlock(
                        1, new dev.ashlar.protocol.BlockKey(row.chunk(), 1, 0), 200)))));
    done(w.apply(new LogCommand.FinishReplacement(1, 2, 0)));
    attr(w.commit(o, 4 * chunk, false, w.sealed(late, chunk, 0)));
    assertEquals(
        0,
        w.chunk(o.attr().inode(), 3).missing(),
        "written to the replacement, which is the member now");
    attr(w.commit(o, 4 * chunk, false, w.sealed(places.get(1), chunk, 0)));
    assertEquals(
        0b00001, w.chunk(o.attr().inode(), 1).missing(), "written to the old member, which is out");
    done(w.apply(new LogCommand.StartReplacement(1, 3, 1, 201, false)));
    done(w.apply(new LogCommand.DropReplacement(1, 4, 1)));
    refused(
        ErrorCode.CONFLICT, w.commit(o, 4 * chunk, false, w.sealed(places.get(2), chunk, 0b00010)));
    ChunkPlace fresh = w.allocate(o, 2, 1, true, 1).get(0);
    attr(w.commit(o, 4 * chunk, true, w.sealed(fresh, chunk, 0)));
    assertFalse(w.chunk(o.attr().inode(), 2).missing() != 0);
  }

  /** Dropping it in one command would block all masters for seconds. */
  @Test
  void largeFileIsDroppedInSteps() {
    useFixedChunks();
    int chunks = 2_500;
    MasterReply.Opened o = w.create(ROOT, "f");
    for (int first = 0; first < chunks; first += 250) {
      CommittedChunk[] sealed =
          w.allocate(o, first, 250, true, 1).stream()
              .map(p -> w.sealed(p, chunk, 0))
              .toArray(CommittedChunk[]::new);
      attr(w.commit(o, (first + 250) * chunk, first + 250 == chunks, sealed));
    }
    done(w.ask(new Command.Unlink(ROOT, "f")));
    long inode = o.attr().inode();
    assertFalse(w.exists(inode));
    assertEquals(1, w.rows(Table.ORPHANS.key(inode)));
    int commands = 0;
    while (w.rows(Table.ORPHANS.key()) > 0) {
      w.read(txn -> {
        Invariants.check(txn);
        return 0;
      });
      done(w.apply(new LogCommand.DropOrphan(inode)));
      commands++;
    }
    assertEquals(2, commands);
    assertEquals(0, w.tables(Tables::cluster).chunks());
    assertEquals(chunks, w.tables(Tables::cluster).deletions());
    done(w.apply(new LogCommand.DropOrphan(inode)));
    done(w.apply(new LogCommand.DropOrphan(w.file(ROOT, "other", 1, 1))));
    assertEquals(1, w.tables(Tables::cluster).chunks());
  }
}
