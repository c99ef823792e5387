package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.TreeQueries;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Freeze;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import dev.ashlar.protocol.security.IdentityRole;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Frozen files, and the replacement of the snapshots of volumes. */
class FrozenFilesTest {
  private VolumeWorld v = new VolumeWorld();

  @AfterEach
  void checkTables() {
    v.x.checkTables();
  }

  private long chunks() {
    return v.w.rows(Table.CHUNK_INDEX.key());
  }

  private void as(String volume, IdentityRole role) {
    v.w.session = 7;
    v.w.identify(7, new Caller("sender", 0, 0, volume.isEmpty() ? "/" : "", volume), role);
    v.w.open(7);
  }

  @Test
  void frozenFileKeepsItsVersionWithoutExtentsOfItsOwn() {
    long log = v.file("vm", 20);
    long[] content = v.read(log);
    v.w.nowNs += 5;
    long frozen = v.freeze(log, "vm@a");

    Attr attr = v.attr(frozen);
    assertEquals(
        List.of(0600L, 20 * UNIT, v.w.nowNs),
        List.of((long) attr.mode(), attr.size(), attr.modifiedNs()));
    assertEquals(20, v.w.rows(Table.EXTENTS.key()));
    assertEquals(
        40 * UNIT, v.w.tables(t -> UsageLedger.of(t, v.volumes)).totals().allocatedBytes());
    assertEquals(1, v.w.rows(Table.FILE_CANDIDATES.key()), "only the log is fragmented");

    v.write(log, 2, 5);
    v.x.reclaim();
    assertArrayEquals(content, v.read(frozen));
    v.unlink("vm");
    v.x.reclaim();
    assertArrayEquals(content, v.read(frozen));
    assertEquals(20, chunks());
    v.unlink("vm@a");
    v.x.reclaim();
    assertEquals(0, chunks());
  }

  @Test
  void commandCreatesAllFilesOrNone() {
    long log = v.file("vm", 1);
    Freeze.File first = new Freeze.File(log, "vm@a");
    refused(ErrorCode.EXISTS, v.w.ask(v.freezing(first, new Freeze.File(log, "vm"))));
    refused(ErrorCode.EXISTS, v.w.ask(v.freezing(first, first)));
    refused(ErrorCode.IS_DIRECTORY, v.w.ask(v.freezing(first, new Freeze.File(v.volumes, "b"))));
    refused(ErrorCode.INVALID, v.w.ask(new Freeze(Attr.ROOT, 0, 0, List.of(first))));
    refused(
        ErrorCode.TOO_LARGE, v.w.ask(new Freeze(v.volumes, 0, 0, Collections.nCopies(65, first))));
    assertNull(v.w.tables(t -> t.entry(v.volumes, "vm@a")));
    assertEquals(0, v.w.rows(Table.KEPT_VERSIONS.key()));
  }

  @Test
  void commandWaitsForJournalsAndFencesOnlyItsSources() {
    List<Opened> writers = List.of("a", "b", "c").stream().map(n -> v.lease(v.file(n, 1))).toList();
    Command freeze =
        v.freezing(
            new Freeze.File(writers.get(0).attr().inode(), "a@s"),
            new Freeze.File(writers.get(1).attr().inode(), "b@s"));
    v.x.ask(JournalReply.JournalOpened.class, journal(writers.get(1)));

    refused(ErrorCode.RETRY, v.w.ask(freeze));
    refused(ErrorCode.CONFLICT, v.w.ask(journal(writers.get(0))));
    v.x.ask(JournalReply.JournalOpened.class, journal(writers.get(2)));
    v.x.ask(ExtentReply.FilesCommitted.class, v.commit(writers.get(1), 1, 1));

    assertEquals(
        2 * UNIT, v.x.ask(MasterReply.Entries.class, freeze).entries().getLast().attr().size());
    v.x.ask(JournalReply.JournalOpened.class, journal(writers.get(0)));
  }

  private static Command journal(Opened file) {
    return new JournalCommand.OpenJournal(
        file.attr().inode(), file.epoch(), ExtentCommand.LATEST, 1, new long[] {100, 101});
  }

  @Test
  void frozenFileCannotBeWritten() {
    long frozen = v.freeze(v.file("vm", 1), "vm@a");
    refused(ErrorCode.PERMISSION, v.w.ask(new Command.AcquireLease(frozen)));
    refused(ErrorCode.PERMISSION, v.w.ask(new Command.Truncate(frozen, 0, 0, 0)));
  }

  @Test
  void limitedCallerFreezesOnlyItsOwnVolume() {
    v = VolumeWorld.withoutRows(Changes.ENTRY_BUDGET);
    long own = v.file("vm", 1);
    long other = v.file("other", 1);
    as("vm", IdentityRole.CLIENT);
    refused(ErrorCode.PERMISSION, v.w.ask(v.freezing(new Freeze.File(other, "vm@a"))));
    refused(ErrorCode.PERMISSION, v.w.ask(v.freezing(new Freeze.File(own, "other@a"))));
    assertArrayEquals(v.read(own), v.read(v.freeze(own, "vm@a")));
  }

  @Test
  void chunkIsSharedWhileAFrozenFileShowsIt() {
    long log = v.file("vm", 1);
    long frozen = v.freeze(log, "vm@a");
    long data = v.cloneOf(frozen, "vm@.data-1-1");
    v.write(log, 0, 1);
    v.x.reclaim();
    assertTrue(v.x.extents(data).chunks().getFirst().shared());
    assertFalse(v.x.extents(log).chunks().getFirst().shared());
    v.replace(frozen);
    assertFalse(v.x.extents(data).chunks().getFirst().shared());
  }

  @Test
  void chunkCountsAsSharedIfTooManyReplacedSnapshotsKeepIt() {
    long log = v.file("vm", 1);
    long stub = v.file("stub", 1);
    for (int i = 0; i < 300; i++) {
      StateFixture.attr(v.w.ask(v.replacing(v.freeze(log, "vm@" + i), stub)));
    }
    assertTrue(v.x.extents(log).chunks().getFirst().shared());
    v.x.reclaim();
    assertFalse(v.x.extents(log).chunks().getFirst().shared());
  }

  @Test
  void lostDataIsReportedUnderTheFrozenFileOrItsSnapshot() {
    long frozen = v.freeze(v.file("vm", 1), "vm@a");
    ChunkPlace chunk = v.x.extents(frozen).chunks().getFirst().place();
    v.unlink("vm");
    assertEquals(List.of(frozen), users(chunk));
    assertEquals(List.of("/.volumes/vm@a"), scannedPaths(chunk));

    int slot = SnapshotIds.slot(v.snapshot("s").root());
    v.replace(frozen);
    v.x.reclaim();
    assertEquals(List.of(SnapshotIds.of(slot, frozen)), users(chunk));
    assertEquals(List.of("/.volumes/.snapshots/s/vm@a"), scannedPaths(chunk));
  }

  @Test
  void transferClonesAFrozenFileFromItsSourceAndTheReverse() {
    long log = v.file("vm", 2);
    long base = v.snapshot("base").root();
    long frozen = v.freeze(log, "vm@a");
    long next = v.snapshot("next").root();
    assertEquals(
        List.of("/vm"),
        clones(base, next, frozen).earlier().stream().map(TreeReply.Located::path).toList());
    assertTrue(clones(0, next, log).shared());
  }

  private TreeReply.Clones clones(long from, long to, long inode) {
    var request = new TreeRequest.FindClones(from, to, inode, -1, 0);
    return (TreeReply.Clones) v.w.tables(t -> new TreeQueries(t, null).answer(request));
  }

  private List<Long> users(ChunkPlace chunk) {
    return v.w.tables(t -> new Retention(t).users(chunk.group(), chunk.chunk(), 9));
  }

  private List<String> scannedPaths(ChunkPlace chunk) {
    List<String> paths = new ArrayList<>();
    for (var next = ExtentRequest.ScanContent.all(9); next != null; ) {
      ExtentRequest.ScanContent request = next;
      ExtentReply.ContentPage page = v.x.query(q -> q.scan(request));
      page.files().stream()
          .filter(file -> file.chunks().stream().anyMatch(c -> c.place().chunk() == chunk.chunk()))
          .forEach(file -> paths.add(file.path()));
      next = page.next();
    }
    return paths;
  }

  @ParameterizedTest
  @EnumSource(names = {"CLIENT", "ADMIN", "MASTER"})
  void onlyAMasterMovesTheDataOrReplacesTheContent(IdentityRole role) {
    long log = v.file("vm", 1);
    long frozen = v.freeze(log, "vm@a");
    long stub = v.file("stub", 1);
    v.lock("vm@a");
    as("", role);
    boolean master = role == IdentityRole.MASTER;
    assertEquals(
        master ? UNIT : 0, v.x.ask(ExtentReply.Relocated.class, v.x.compact(log, 0)).bytes());
    assertEquals(master, v.w.ask(v.replacing(frozen, stub)) instanceof MasterReply.AttrReply);
    assertArrayEquals(v.read(master ? stub : log), v.read(frozen));
  }

  @Test
  void frozenDataKeepsItsParity() {
    long log = v.file("vm", 1);
    long frozen = v.freeze(log, "vm@a");
    String single = "mirror-1-16k-16k";
    done(v.w.apply(new LogCommand.CreateGroup(single, new long[] {100})));
    ExtentCommand.Relocate moves = v.x.compact(log, 0);
    StateFixture.attr(v.w.ask(new ExtentCommand.SetFilePolicy(log, single)));
    assertEquals(0, reencode(log, moves, single));
    v.replace(frozen);
    v.x.reclaim();
    assertEquals(UNIT, reencode(log, moves, single));
  }

  private long reencode(long inode, ExtentCommand.Relocate moves, String policy) {
    var allocation = ExtentCommand.Allocation.of(policy, 0, 1, false).withGroups(new long[] {3});
    Command allocate =
        new ExtentCommand.AllocateChunks(
            moves.inode(), moves.epoch(), allocation, new int[0], null);
    var chunk = v.x.seal(StateFixture.allocated(v.w.ask(allocate)).getFirst(), v.read(inode));
    Command relocate =
        new ExtentCommand.Relocate(moves.inode(), moves.epoch(), List.of(chunk), moves.moves());
    return v.x.ask(ExtentReply.Relocated.class, relocate).bytes();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void replacementIsAtomicAndSparesPinnedReaders(boolean frozen) {
    v = new VolumeWorld(4);
    long log = v.file("vm", 30);
    long file = frozen ? v.freeze(log, "vm@a") : v.cloneOf(log, "vm@a");
    long stub = v.file("stub", 2);
    long[] content = v.read(file);
    Attr before = v.attr(file);
    v.unlink("vm");
    v.lock("vm@a");
    v.w.nowNs += 5;
    v.w.betweenSteps =
        () -> {
          assertArrayEquals(content, v.read(file));
          assertEquals(List.of(), v.w.query(q -> q.xattrs(file)));
          v.lock("vm@a");
        };

    Attr after = StateFixture.attr(v.w.ask(v.replacing(file, stub)));
    assertEquals(before.modifiedNs(), after.modifiedNs());
    assertArrayEquals(v.read(stub), v.read(file));
    assertEquals(List.of(VolumeWorld.STUB), v.w.query(q -> q.xattrs(file)));
    refused(ErrorCode.PERMISSION, v.w.ask(new Command.Unlink(v.volumes, "vm@a")));

    v.unlink("stub");
    v.x.reclaim(new ExtentRequest.Pin(file, before.version()));
    assertArrayEquals(content, v.x.read(file, before.version(), 30, 7));
    v.x.reclaim();
    assertEquals(2, chunks());
  }

  @Test
  void replacementNeedsTheExpectedVersionOfAnIdleSnapshot() {
    long file = v.file("vm@a", 1);
    long stub = v.file("stub", 1);
    Command stale = v.replacing(file, stub);
    v.write(file, 0, 1);
    refused(ErrorCode.CONFLICT, v.w.ask(stale));
    Opened lease = v.lease(file);
    refused(ErrorCode.CONFLICT, v.w.ask(v.replacing(file, stub)));
    v.release(lease);
    refused(ErrorCode.INVALID, v.w.ask(v.replacing(stub, file)));
    assertInstanceOf(MasterReply.AttrReply.class, v.w.ask(v.replacing(file, stub)));
  }

  /** -Dashlar.record=FILE records the log again. */
  @Test
  void recordedLogReplays() throws Exception {
    String file = System.getProperty("ashlar.record");
    if (file != null) {
      v = VolumeWorld.withoutRows(4);
      long log = v.file("vm", 8);
      long frozen = v.freeze(log, "vm@a");
      v.write(log, 0, 2);
      v.freeze(log, "vm@b");
      v.freeze(frozen, "vm@c");
      v.replace(v.cloneOf(frozen, "vm@d"));
      v.snapshot("s");
      v.replace(frozen);
      v.freeze(v.file("gone", 2), "gone@a");
      List.of("vm", "vm@c", "gone").forEach(v::unlink);
      v.x.reclaim();
      v.lock("vm@a");
      as("", IdentityRole.ADMIN);
      refused(ErrorCode.PERMISSION, v.w.ask(new Command.Mkdir(v.volumes, "vm@.a", 0, 0, 0)));
      v.file("vm@.data-2-1", 0);
      v.file("gone@.data-3-1", 0);
      Command unlink =
          new ExtentCommand.UnlinkStoreFiles(
              v.volumes, v.attr(v.volumes).version(), List.of("gone@.data-3-1"));
      StateFixture.attr(v.w.ask(unlink));
      refused(ErrorCode.CONFLICT, v.w.ask(unlink));
      RecordedLog.write(Path.of(file), new MetadataState(4), v.w.log);
      return;
    }
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("7-frozen", new MetadataState(4), txn);
      assertEquals(4, SnapshotView.tables(txn).keys(Table.ORIGINS.key(), 9).size());
      Invariants.check(txn);
    }
  }

  static IntStream seeds() {
    return IntStream.range(0, Integer.getInteger("ashlar.seeds", 4));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void everyFileFollowsTheModelAndNothingLeaks(int seed) {
    v = new VolumeWorld(seed % 2 == 0 ? 4 : Changes.ENTRY_BUDGET);
    Model model = new Model(new Random(seed));
    for (int step = 0; step < 300; step++) {
      model.change("n" + step);
      if (step % 10 == 0) {
        v.x.reclaim();
        v.x.checkTables();
        model.contents.forEach((id, content) -> assertArrayEquals(content, v.read(id)));
      }
    }
    while (!model.names.isEmpty() || !model.snapshots.isEmpty()) {
      model.remove();
      v.x.reclaim();
    }
    v.w.settle();
    v.x.reclaim();
    for (Table table : List.of(Table.CHUNK_INDEX, Table.ORIGINS, Table.FILE_MAPS)) {
      assertEquals(0, v.w.rows(table.key()), table.name());
    }
  }

  /** The content of every live file, and of every file in a directory snapshot. */
  private final class Model {
    final Random random;
    final Map<Long, long[]> contents = new LinkedHashMap<>();
    final Map<Long, String> names = new LinkedHashMap<>();
    final List<TreeReply.Snapshot> snapshots = new ArrayList<>();

    Model(Random random) {
      this.random = random;
    }

    long pick(Map<Long, ?> files) {
      return List.copyOf(files.keySet()).get(random.nextInt(files.size()));
    }

    void add(long inode, String name, long[] content) {
      names.put(inode, name);
      contents.put(inode, content);
    }

    void change(String name) {
      if (names.values().stream().allMatch(each -> each.contains("@"))) {
        long log = v.file(name, 8);
        add(log, name, v.read(log));
        return;
      }
      long file = pick(names);
      long source = random.nextBoolean() ? file : pick(contents);
      switch (random.nextInt(12)) {
        case 0, 1, 2 -> add(v.freeze(source, "v@" + name), "v@" + name, contents.get(source));
        case 3 -> add(v.cloneOf(source, name), name, contents.get(source));
        case 4, 5, 6 -> remove();
        case 7 -> snapshot(name);
        case 8 -> {
          ExtentCommand.Relocate moves = v.x.compact(file, 0);
          v.x.ask(ExtentReply.Relocated.class, moves);
          done(v.w.ask(new Command.ReleaseLease(moves.inode(), moves.epoch())));
        }
        default -> {
          if (names.get(file).contains("@")) {
            v.replace(file);
          } else {
            v.write(file, random.nextInt(8), 1 + random.nextInt(3));
          }
          contents.put(file, v.read(file));
        }
      }
    }

    void snapshot(String name) {
      snapshots.add(v.snapshot(name));
      int slot = SnapshotIds.slot(snapshots.getLast().root());
      names.keySet().forEach(file -> contents.put(SnapshotIds.of(slot, file), contents.get(file)));
    }

    void remove() {
      int index = random.nextInt(names.size() + snapshots.size());
      if (index < snapshots.size()) {
        TreeReply.Snapshot snapshot = snapshots.remove(index);
        done(v.w.ask(new TreeCommand.DeleteSnapshot(v.volumes, snapshot.name())));
        contents.keySet().removeIf(id -> SnapshotIds.slot(id) == SnapshotIds.slot(snapshot.root()));
        v.w.settle();
      } else {
        long file = pick(names);
        v.unlink(names.remove(file));
        contents.remove(file);
      }
    }
  }
}
