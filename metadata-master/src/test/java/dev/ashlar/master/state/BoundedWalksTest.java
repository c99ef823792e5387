package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.leader.content.ReclaimPlanner;
import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.state.snapshot.SnapshotFence;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.master.store.CountingTxn;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Commands whose cost is the tree's depth times the number of files, names or snapshots. */
@Tag("extended")
final class BoundedWalksTest {
  private static final int BUDGET = 16;
  private static final int MAX_ROWS = 6_000;
  private static final int DEPTH = 100;
  private static final int MANY = 100;
  private static final long OTHER = 7;

  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;
  private long top;
  private long deep;

  @BeforeEach
  void createDeepDirectory() {
    x.upgrade();
    w.state = new MetadataState(BUDGET);
    top = w.mkdir(Attr.ROOT, "top");
    deep = nested(top, DEPTH);
  }

  private long nested(long parent, int levels) {
    return levels == 0 ? parent : nested(w.mkdir(parent, "d"), levels - 1);
  }

  @AfterEach
  void checkBound() {
    w.settle();
    assertTrue(w.maxRows <= MAX_ROWS, () -> "one entry touched " + w.maxRows + " rows");
    assertEquals(0, w.rows(Table.PINNED_MAPS.key()));
    w.tables(t -> {
      ExtentInvariants.check(t);
      return true;
    });
  }

  private long[] directories(long parent) {
    return IntStream.range(0, MANY).mapToLong(i -> w.mkdir(parent, "s" + i)).toArray();
  }

  private Message snapshot(long directory, String name) {
    return w.ask(new TreeCommand.CreateSnapshot(directory, name, 1, false, 0));
  }

  private PosixCommand.Hold watch() {
    return new PosixCommand.Hold(
        x.ask(PosixReply.Granted.class, new PosixCommand.OpenClientLease()).token(), 1);
  }

  private static CommitFiles.File[] files(IntFunction<CommitFiles.File> file) {
    return IntStream.range(0, MANY).mapToObj(file).toArray(CommitFiles.File[]::new);
  }

  private static CommitFiles.File created(int index, CommitFiles.Name name) {
    return CommitFiles.File.packed(
        new CommitFiles.Created(0644, 0, 0, ""), 0, index % 16 * UNIT, UNIT, 0, name);
  }

  private long usedInodes() {
    return w.tables(t -> UsageLedger.of(t, deep).totals().inodes());
  }

  /** Masters of two versions must count the same reads, or they stop at different items. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "4-pack",
        "4-sweep",
        "5-pack",
        "5-sweep",
        "5-permission",
        "6-pack",
        "6-sweep",
        "6-permission"
      })
  void recordedEntriesGiveTheirRecordedResults(String name) throws Exception {
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay(name, new MetadataState(BUDGET), txn);
    }
  }

  /** Records the newest level's logs into a directory. Never record a released level again. */
  public static void main(String[] args) throws IOException {
    Map<String, Consumer<BoundedWalksTest>> histories =
        Map.of(
            "pack", BoundedWalksTest::packOfNewFilesTakesSeveralEntriesAndLogsEachFile,
            "sweep", BoundedWalksTest::removingASnapshotKeepsTheNamesOfAnOlderOne,
            "permission", BoundedWalksTest::permissionCheckGivesUpOnAFileWithManyDeepNames);
    for (var history : histories.entrySet()) {
      BoundedWalksTest test = new BoundedWalksTest();
      test.createDeepDirectory();
      history.getValue().accept(test);
      String name = "level-" + FeatureLevel.LATEST + "-" + history.getKey() + "-log.bin.gz";
      RecordedLog.write(Path.of(args[0], name), test.w.state, test.w.log);
    }
  }

  @Test
  void removingASnapshotKeepsTheNamesOfAnOlderOne() {
    long[] directories = directories(deep);
    long old = ((TreeReply.SnapshotPage) snapshot(top, "old")).snapshots().getFirst().root();
    for (long other : directories(Attr.ROOT)) {
      snapshot(other, "s");
    }
    snapshot(top, "new");
    for (long directory : directories) {
      w.touch(directory, "late");
    }
    StateFixture.done(w.ask(new TreeCommand.DeleteSnapshot(top, "new")));
    w.settle();
    for (long directory : directories) {
      assertNull(w.tables(t -> t.entry(old - top + directory, "late")));
    }
  }

  @Test
  void packOfNewFilesTakesSeveralEntriesAndLogsEachFile() {
    long[] directories = directories(deep);
    StateFixture.done(w.ask(new TreeCommand.SetQuota(top, 0, DEPTH + 2 * MANY - 1)));
    watch();
    long[] units = x.units(16);
    CommitFiles pack =
        x.pack(units, files(i -> created(i, CommitFiles.Name.of(directories[i], "f", false))));
    w.betweenSteps = w::reclaim;
    FilesCommitted reply = x.ask(FilesCommitted.class, pack);
    for (int i = 0; i < MANY - 1; i++) {
      Attr file = reply.outcomes().get(i).attr();
      assertArrayEquals(new long[] {units[i % 16]}, x.read(file.inode(), file.version(), 1, 1));
    }
    assertEquals(ErrorReason.QUOTA_EXCEEDED, reply.refusal(MANY - 1).reason());
    assertEquals(MANY - 1, w.rows(Table.CHANGE_LOG.key()));
    assertEquals(2 * MANY - 1, usedInodes());
  }

  @Test
  void packOfLeasedFilesTakesSeveralEntries() {
    long[] directories = directories(deep);
    CommitFiles.File[] files =
        files(i -> {
          Opened file = w.create(directories[i], "f");
          var target =
              new CommitFiles.Leased(file.attr().inode(), file.epoch(), ExtentCommand.LATEST, true);
          return CommitFiles.File.packed(target, 0, 0, UNIT, 0, null);
        });
    watch();
    x.ask(FilesCommitted.class, x.pack(x.units(1), files));
    assertEquals(
        MANY * UNIT, (long) w.tables(t -> UsageLedger.of(t, top).totals().allocatedBytes()));
    assertEquals(MANY, w.rows(Table.CHANGE_LOG.key()));
  }

  @Test
  void delegatedOperationsContinueInOrder() {
    PosixCommand.Hold hold = watch();
    long root =
        x.ask(
                PosixReply.Delegated.class,
                new PosixCommand.Delegate(hold, new Command.Mkdir(deep, "r", 0755, 0, 0)))
            .directory()
            .inode();
    CommitFiles.File[] chain =
        files(i ->
            CommitFiles.File.packed(
                new CommitFiles.Delegated(
                    hold, i + 1, root + i + 1, new Command.Mkdir(root + i, "d", 0755, 0, 0)),
                0,
                0,
                0,
                1,
                null));
    x.ask(
        FilesCommitted.class, new CommitFiles(0, 0, 0, List.of(), List.of(chain), Allocation.NONE));
    assertEquals(MANY + 1, usedInodes());
  }

  @Test
  void packLeavesADirectoryAloneThatWasDelegatedBetweenItsEntries() {
    w.open(OTHER);
    long lease = ((PosixReply.Granted) w.client(OTHER, new PosixCommand.OpenClientLease())).token();
    CommitFiles pack =
        x.pack(
            x.units(16),
            files(i ->
                created(
                    i,
                    new CommitFiles.Name(
                        deep,
                        List.of(i == MANY - 1 ? "r" : "s" + i),
                        0755,
                        "f",
                        CommitFiles.Condition.ANY,
                        List.of()))));
    w.betweenSteps =
        () -> {
          w.betweenSteps = () -> {};
          w.client(
              OTHER,
              new PosixCommand.Delegate(
                  new PosixCommand.Hold(lease, 1), new Command.Mkdir(deep, "r", 0755, 0, 0)));
        };
    assertEquals(ErrorCode.CONFLICT, x.ask(FilesCommitted.class, pack).refusal(MANY - 1).code());
    assertEquals(0, w.query(q -> q.lookup(deep, "r")).size());
  }

  @Test
  void packOfLevel1LeavesItsLastFilesToTheClient() {
    long[] directories = directories(deep);
    watch();
    List<Command.PackedFile> files =
        IntStream.range(0, MANY)
            .mapToObj(i ->
                new Command.PackedFile(
                    new Command.Link(directories[i], "f", false), 0644, 0, 0, "", 0, 0, 1))
            .toList();
    List<MasterReply.PackedOutcome> outcomes =
        x.ask(
                MasterReply.Packed.class,
                new Command.CommitPack(0, 0, List.of(), files, List.of(), false, new long[0]))
            .outcomes();
    assertNull(outcomes.getFirst().refusal());
    assertEquals(ErrorCode.CONFLICT, outcomes.getLast().refusal().code());
  }

  /** Creates a file with a hard link in each of many deep directories. */
  private Opened linkedFile() {
    Opened file = w.create(deep, "f");
    for (long directory : directories(deep)) {
      StateFixture.attr(
          w.ask(new Command.HardLink(file.attr().inode(), w.mkdir(directory, "in"), "f")));
    }
    return file;
  }

  @Test
  void permissionCheckGivesUpOnAFileWithManyDeepNames() {
    long file = linkedFile().attr().inode();
    w.identify(OTHER, new Caller("tenant", 0, 0, "/elsewhere", ""), IdentityRole.CLIENT);
    w.open(OTHER);
    StateFixture.refused(ErrorCode.TOO_LARGE, w.client(OTHER, new Command.AcquireLease(file)));
  }

  @Test
  void journalIsRefusedIfTooManySnapshotsAreWaiting() {
    Opened file = linkedFile();
    long[] waiting = directories(Attr.ROOT);
    try (WriteTxn txn = w.store.write()) {
      Changes c = w.state.begin(txn, w.nowNs);
      Arrays.stream(waiting).forEach(directory -> SnapshotFence.raise(c, directory));
      txn.commit();
    }
    StateFixture.refused(
        ErrorCode.CONFLICT,
        w.ask(
            new JournalCommand.OpenJournal(
                file.attr().inode(), file.epoch(), 0, 1, new long[] {100, 101})));
  }

  @Test
  void commitCannotCreateParentsBeyondTheDepthLimit() {
    w.state = new MetadataState();
    int step = CommitFiles.MAX_NAME_WEIGHT / 4;
    long parent = deep;
    for (int depth = DEPTH + 1 + step; ; depth += step) {
      var name =
          new CommitFiles.Name(
              parent,
              Collections.nCopies(step, "p"),
              0755,
              "f",
              CommitFiles.Condition.ANY,
              List.of());
      FilesCommitted reply = x.ask(FilesCommitted.class, x.pack(x.units(1), created(0, name)));
      if (depth > Inodes.MAX_DEPTH) {
        assertEquals(ErrorCode.TOO_LARGE, reply.refusal(0).code());
        break;
      }
      parent = w.tables(t -> t.inode(reply.attr().inode()).parent());
    }
    assertTrue(w.maxRows < 16 * Inodes.MAX_DEPTH, () -> w.maxRows + " rows");
    w.maxRows = 0;
  }

  @Test
  void leaderPlansReclamationInBoundedRounds() {
    long[] directories = LongStream.of(directories(top)).map(parent -> nested(parent, 5)).toArray();
    for (long directory : directories) {
      w.file(directory, "f", 1, 1);
    }
    snapshot(top, "holder");
    for (long other : directories(Attr.ROOT)) {
      for (int i = 0; i < 4; i++) {
        snapshot(other, "s" + i);
      }
    }
    for (long directory : directories) {
      StateFixture.done(w.ask(new Command.Unlink(directory, "f")));
    }
    ReclaimPlanner planner = new ReclaimPlanner(new ReadPins(0, () -> w.nowNs));
    try (CountingTxn txn = new CountingTxn(w.store.write())) {
      planner.plan(SnapshotView.tables(txn));
      assertTrue(txn.rows() < 200_000, txn.rows() + " rows");
    }
    w.reclaim();
    assertEquals(MANY, w.rows(Table.RETAINED_FILES.key()));
  }
}
