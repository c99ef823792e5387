package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.CODED;
import static dev.ashlar.master.state.ExtentWorld.MIRROR;
import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.master.placement.Health;
import dev.ashlar.master.query.BlockQueries;
import dev.ashlar.master.query.ExtentQueries;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.ChunkUsers;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.StoreException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.ExtentCommand.CloneRange;
import dev.ashlar.protocol.message.ExtentCommand.CommitExtents;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentCommand.Move;
import dev.ashlar.protocol.message.ExtentCommand.Relocate;
import dev.ashlar.protocol.message.ExtentCommand.SetFilePolicy;
import dev.ashlar.protocol.message.ExtentCommand.StageEdits;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidate;
import dev.ashlar.protocol.message.ExtentReply.Cloned;
import dev.ashlar.protocol.message.ExtentReply.Committed;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentReply.Extent;
import dev.ashlar.protocol.message.ExtentReply.Relocated;
import dev.ashlar.protocol.message.ExtentReply.Usage;
import dev.ashlar.protocol.message.ExtentRequest.ListChunkCandidates;
import dev.ashlar.protocol.message.ExtentRequest.ListFileCandidates;
import dev.ashlar.protocol.message.ExtentRequest.Pin;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class ExtentCommandsTest {
  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;
  private final Opened file = w.create(Attr.ROOT, "f");
  private final long inode = file.attr().inode();

  @AfterEach
  void checkAndClose() {
    try (x) {
      x.checkTables();
    }
  }

  private long[] write(int offset, int count) {
    long[] units = x.units(count);
    x.ask(
        Committed.class,
        ExtentWorld.commit(
            file,
            16 * UNIT,
            List.of(x.write(file, MIRROR, 0, units)),
            List.of(new Edit(offset * UNIT, count * UNIT, 0, 0))));
    return units;
  }

  private Opened cloneOfFile() {
    Opened copy = w.create(Attr.ROOT, "copy");
    x.ask(
        Cloned.class,
        new CloneRange(
            copy.attr().inode(), copy.epoch(), 0, inode, ExtentCommand.LATEST, 0, 16 * UNIT, true));
    return copy;
  }

  private long chunks() {
    return w.topology().cluster().chunks();
  }

  private void refusedWithoutEffect(ErrorCode code, Command command) {
    String before = StateDump.effects(w);
    StateFixture.refused(code, w.ask(command));
    assertEquals(before, StateDump.effects(w));
  }

  private CommitExtents commit(long base, int parts, Allocation next) {
    return new CommitExtents(
        inode,
        file.epoch(),
        base,
        parts,
        List.of(),
        List.of(),
        16 * UNIT,
        0,
        Command.Link.NONE,
        false,
        next);
  }

  @Test
  void aScanListsEachChunkOfALongFileOnce() {
    x.upgrade();
    int count = 600;
    List<Long> written = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      CommittedChunk chunk = x.write(file, MIRROR, 0, x.units(1));
      written.add(chunk.chunk());
      List<Edit> edit = List.of(new Edit(2L * i * UNIT, UNIT, 0, 0));
      x.ask(Committed.class, ExtentWorld.commit(file, 2L * count * UNIT, List.of(chunk), edit));
    }
    ContentPage page = x.query(q -> q.scan(ScanContent.all(10)));
    assertEquals(
        written, page.files().getFirst().chunks().stream().map(c -> c.place().chunk()).toList());
    assertNull(page.next());
  }

  @Test
  void aLevel1ProgramCannotReadAnUpgradedStore() {
    Supplier<ClusterRow> level1Read =
        () -> w.tables(t -> t.get(ClusterRow.class, Table.CLUSTER.key()));
    assertEquals(77, level1Read.get().cluster());
    x.upgrade();
    assertThrows(StoreException.class, level1Read::get);
  }

  @Test
  void aRefusedCommitChangesNothing() {
    x.upgrade();
    write(0, 16);
    List<CommittedChunk> chunk = List.of(x.write(file, MIRROR, 0, x.units(2)));
    for (Edit bad :
        List.of(
            new Edit(0, 3 * UNIT, 0, 0),
            new Edit(0, 1, 1, 0),
            new Edit(0, 0, 0, 0),
            new Edit(0, 1, 0, -1),
            Edit.hole(-1, 1),
            Edit.hole(1, Long.MAX_VALUE))) {
      refusedWithoutEffect(
          ErrorCode.INVALID,
          ExtentWorld.commit(file, 16 * UNIT, chunk, List.of(new Edit(UNIT, UNIT, 0, 0), bad)));
    }
    refusedWithoutEffect(ErrorCode.CONFLICT, commit(0, 0, Allocation.NONE));
    StateFixture.done(w.apply(new LogCommand.CloseLeases(new long[] {file.epoch()})));
    refusedWithoutEffect(ErrorCode.LEASE_LOST, commit(1, 0, Allocation.NONE));
  }

  @Test
  void partsBecomeVisibleTogetherAndTheCommitStagesTheNextChunk() {
    w.raiseLevel(OldLevel.EXTENTS); // later levels commit parts in steps

    long[] units = x.units(2);
    StateFixture.done(
        w.ask(
            new StageEdits(
                inode,
                file.epoch(),
                0,
                List.of(x.write(file, MIRROR, 0, units)),
                List.of(new Edit(0, 2 * UNIT, 0, 0)))));
    refusedWithoutEffect(ErrorCode.INVALID, commit(0, 2, Allocation.NONE));
    StateFixture.done(
        w.ask(new StageEdits(inode, file.epoch(), 1, List.of(), List.of(Edit.hole(0, UNIT)))));
    assertEquals(List.of(), x.extents(inode).extents());
    Committed done =
        x.ask(
            Committed.class,
            commit(0, 2, Allocation.of(MIRROR, 9, 1, false).withGroups(new long[] {1})));
    assertArrayEquals(new long[] {0, units[1]}, x.read(inode, 1, 2, 10));
    assertEquals(9, done.next().getFirst().index());
    assertEquals(0, w.rows(Table.PENDING_EDITS.key()));
  }

  @Test
  void aPinKeepsOnlyItsOwnVersionThroughUnlinkAndFailover() {
    x.upgrade();
    long[] first = write(0, 16);
    for (int i = 0; i < 5; i++) {
      write(0, 16);
    }
    StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, "f")));
    x.failOver();
    assertEquals(List.of(), x.planReclaim(), "a new leader waits for renewals");
    x.reclaim(new Pin(inode, 1));
    assertArrayEquals(first, x.read(inode, 1, 16, 1));
    assertEquals(2, chunks(), "the pinned and the last version");
    assertThrows(Refusal.class, () -> x.read(inode, 2, 16, 1));
    x.pins.beginOpen(inode);
    x.reclaim();
    assertEquals(2, chunks());
    x.pins.endOpen(inode);
    x.reclaim();
    assertEquals(0, chunks());
  }

  @Test
  void relocationMergesExtentsAndKeepsClonesShared() {
    x.upgrade();
    write(0, 16);
    write(3, 2);
    write(9, 1);
    long copy = cloneOfFile().attr().inode();
    Attr before = x.extents(inode).attr();
    x.ask(Relocated.class, x.compact(inode, 0));
    x.reclaim();
    assertEquals(before, x.extents(inode).attr());
    assertEquals(List.of(new Extent(0, 16 * UNIT, 0, 0)), x.extents(copy).extents());
    assertEquals(1, chunks());
    long chunk = x.extents(inode).chunks().getFirst().place().chunk();
    assertEquals(List.of(inode, copy), w.tables(t -> new ChunkUsers(t).filesOfChunk(1, chunk, 10)));
  }

  @Test
  void manyDeletedReferrersCountAsSharingInsteadOfBeingSearched() {
    x.upgrade();
    write(0, 16);
    for (int deleted = 1; deleted <= 20; deleted++) {
      cloneOfFile();
      StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, "copy")));
      assertEquals(deleted >= 16, x.extents(inode).chunks().getFirst().shared(), "" + deleted);
    }
  }

  /** A snapshot may keep the thousands of files of a pack, and a description takes many reads. */
  @Test
  void aScanOfSnapshotsDescribesASharedChunkOnce() {
    x.upgrade();
    write(0, 16);
    cloneOfFile();
    x.ask(
        TreeReply.SnapshotPage.class, new TreeCommand.CreateSnapshot(Attr.ROOT, "s", 1, false, 0));
    StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, "f")));
    StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, "copy")));

    ScanContent snapshots = x.query(q -> q.scan(ScanContent.all(10))).next();
    ContentPage page = x.query(q -> q.scan(snapshots));
    assertEquals(2, page.files().size());
    assertSame(
        page.files().getFirst().chunks().getFirst(), page.files().getLast().chunks().getFirst());
  }

  @Test
  void aPolicyChangeLeavesClonesAndTheWriterAlone() {
    x.upgrade();
    write(0, 16);
    long copy = cloneOfFile().attr().inode();
    StateFixture.attr(w.ask(new SetFilePolicy(inode, CODED)));
    assertEquals(
        16 * UNIT,
        x.query(q -> q.fileCandidates(new ListFileCandidates(0, 10)))
            .files()
            .getFirst()
            .usage()
            .foreignBytes());
    x.ask(Relocated.class, x.compact(inode, 0));
    assertEquals(
        new Usage(16 * UNIT, 1, 0, 0),
        x.ask(Committed.class, commit(1, 0, Allocation.NONE)).usage());
    assertEquals(MIRROR, x.extents(copy).chunks().getFirst().policy());
    assertEquals(0, w.rows(Table.FILE_CANDIDATES.key()));
  }

  @Test
  void sharedBytesCountOnceForCompaction() {
    x.upgrade();
    write(0, 16);
    write(0, 9);
    cloneOfFile();
    x.reclaim();
    assertEquals(
        List.of(7 * UNIT),
        x.query(q -> q.chunkCandidates(new ListChunkCandidates(0, 10))).chunks().stream()
            .map(ChunkCandidate::liveBytes)
            .toList());
  }

  @Test
  void aLostChunkIsNoCandidateForCompaction() {
    x.upgrade();
    write(0, 16);
    write(0, 9);
    x.reclaim();
    Function<Health, Integer> candidates =
        health -> {
          TestView view = new TestView();
          view.set(health, w.group(1).members());
          return w.tables(t ->
              new ExtentQueries(t, view, StateFixture.TOKENS)
                  .chunkCandidates(new ListChunkCandidates(0, 10))
                  .chunks()
                  .size());
        };
    assertEquals(1, candidates.apply(Health.DOWN));
    assertEquals(0, candidates.apply(Health.LOST));
  }

  @Test
  void aLargeFileIsClonedAndPurgedInStepsWhileItsSourceChanges() {
    x.upgrade();
    List<Edit> edits =
        LongStream.range(0, 2_500)
            .mapToObj(i -> new Edit(2L * i * UNIT, UNIT, 0, i % 16 * UNIT))
            .toList();
    long size = 5_000 * UNIT;
    x.ask(
        Committed.class,
        ExtentWorld.commit(file, size, List.of(x.write(file, MIRROR, 0, x.units(16))), edits));
    long[] expected = x.read(inode, 1, 5_000, 1_000);
    Opened copy = x.stage(0);
    int steps = 0;
    for (long done = 0; done < size; steps++) {
      done +=
          x.ask(
                  Cloned.class,
                  new CloneRange(
                      copy.attr().inode(), copy.epoch(), done, inode, 1, done, size - done, false))
              .length();
      write(0, 16);
      x.reclaim(new Pin(inode, 1));
    }
    assertEquals(2, steps);
    assertArrayEquals(expected, x.read(copy.attr().inode(), ExtentCommand.LATEST, 5_000, 1_000));
    StateFixture.done(w.ask(new Command.ReleaseLease(copy.attr().inode(), copy.epoch())));
    x.reclaim();
    assertEquals(1, w.rows(Table.CHUNK_REFERENCES.key()));
  }

  @Test
  void blockReportsSeeNoDifferenceDuringMigration() {
    long old = w.file(Attr.ROOT, "old", 5, 1);
    Supplier<List<MasterRequest.BlockEntry>> listed =
        () ->
            w.places(old, ExtentWorld.VIEW).stream()
                .map(c ->
                    new MasterRequest.BlockEntry(
                        new BlockKey(c.chunk(), c.version(), 0),
                        1,
                        c.validLength(),
                        c.roots()[0],
                        1,
                        true))
                .toList();
    List<MasterRequest.BlockEntry> blocks = listed.get();
    MasterRequest.GroupDigest digest = w.query(BlockQueries::new, q -> q.digest(100, 1));
    x.upgrade();
    for (int left = 4; left >= 0; left--) {
      StateFixture.done(w.apply(new ContentLogCommand.Migrate(1)));
      assertEquals(left, w.rows(Table.CHUNKS.key()));
      assertEquals(blocks, listed.get());
      assertEquals(digest, w.query(BlockQueries::new, q -> q.digest(100, 1)));
      assertEquals(
          List.of(),
          w.query(BlockQueries::new, q -> q.compareReport(100, 1, blocks, 0, 0, ExtentWorld.VIEW))
              .delete());
    }
  }

  @Test
  void aLevel1AppendSpansTheUpgradeButNeverExtendsAClonedChunk() {
    long[] units = x.units(8);
    StateFixture.attr(
        w.commit(
            file,
            4 * UNIT,
            false,
            x.seal(w.allocate(file, 0, 1, false, 1).getFirst(), Arrays.copyOf(units, 4))));
    ChunkPlace next = w.allocate(file, 0, 1, false, 1).getFirst();
    x.upgrade();
    StateFixture.attr(w.commit(file, 8 * UNIT, false, x.seal(next, units)));
    assertArrayEquals(Arrays.copyOf(units, 4), x.read(inode, 1, 4, 10));
    assertArrayEquals(units, x.read(inode, 2, 8, 10));
    assertEquals(2, StateFixture.base(w.allocate(file, 0, 1, false, 1).getFirst()));
    cloneOfFile();
    assertEquals(0, StateFixture.base(w.allocate(file, 0, 1, false, 1).getFirst()));
  }

  /**
   * An exception in the state machine would stop every master, so extreme numbers must not throw.
   */
  @Test
  void extremeArgumentsAreAppliedOrRefused() {
    x.upgrade();
    long[] values = {
      Long.MIN_VALUE, -1, 0, 0, 1, 1, 1, UNIT, UNIT, 5 * UNIT, Long.MAX_VALUE - 1, Long.MAX_VALUE
    };
    Random random = new Random(1);
    LongSupplier n = () -> values[random.nextInt(values.length)];
    for (int i = 0; i < 400; i++) {
      write(0, 16);
      long source = x.extents(inode).chunks().getFirst().place().chunk() + random.nextInt(2);
      List<CommittedChunk> chunk = List.of(x.write(file, MIRROR, 0, x.units(16)));
      w.ask(
          switch (i % 3) {
            case 0 ->
                ExtentWorld.commit(
                    file,
                    n.getAsLong(),
                    chunk,
                    List.of(
                        new Edit(
                            n.getAsLong(), n.getAsLong(), (int) n.getAsLong(), n.getAsLong())));
            case 1 ->
                new CloneRange(
                    inode,
                    file.epoch(),
                    n.getAsLong(),
                    inode,
                    random.nextBoolean() ? -1 : n.getAsLong(),
                    n.getAsLong(),
                    n.getAsLong(),
                    true);
            default ->
                new Relocate(
                    inode,
                    file.epoch(),
                    chunk,
                    List.of(
                        new Move(1, source, 1, UNIT, UNIT, 0, 0),
                        new Move(1, source, 1, n.getAsLong(), n.getAsLong(), 0, n.getAsLong())));
          });
      x.checkTables();
      x.reclaim();
    }
  }

  @Test
  void aFileOfManyChunksIsTruncatedBeforeItIsMigrated() {
    for (int first = 0; first < 1_500; first += 250) {
      StateFixture.attr(
          w.commit(
              file,
              (first + 250) * UNIT * 16,
              false,
              w.allocate(file, first, 250, true, 1).stream()
                  .map(p -> x.seal(p, x.units(16)))
                  .toArray(CommittedChunk[]::new)));
    }
    long[] before = x.read(inode, 6, 24_000, 500);
    x.upgrade();
    StateFixture.attr(w.ask(new Command.Truncate(inode, file.epoch(), UNIT, 0)));
    x.checkTables();
    assertArrayEquals(before, x.read(inode, 6, 24_000, 500));
    x.migrate();
    x.reclaim();
    assertEquals(1, chunks());
  }
}
