package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.ObjectQueries;
import dev.ashlar.master.state.access.Permissions;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.snapshot.SafetyLimits;
import dev.ashlar.master.state.snapshot.SafetySnapshots;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Safety snapshots are in nobody's way, unless a user has chosen to keep one. */
class SafetySnapshotsTest {
  private static final Caller ALICE = new Caller("alice", 1000, 100, "/", "");
  private static final Caller BOB = new Caller("bob", 1001, 100, "/", "");

  private static final long JOB = 7;

  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;
  private final long home;

  SafetySnapshotsTest() {
    x.upgrade();
    home = w.mkdir(Attr.ROOT, "home");
  }

  private long take(long directory, String name) {
    return x.ask(
            TreeReply.SnapshotPage.class,
            new TreeCommand.CreateSafetySnapshot(directory, name, 1, 0, 0, 0, 7))
        .snapshots()
        .getFirst()
        .id();
  }

  private boolean exists(long id) {
    return w.tables(t -> SnapshotRow.byId(t, id) != null);
  }

  @Test
  void oneGoesWithItsDirectoryAndTheSnapshotAboveKeepsBoth() {
    long inner = w.mkdir(home, "inner");
    w.touch(inner, "file");
    long above = take(home, "above");
    long removed = take(inner, "s");
    done(w.ask(new Command.Unlink(inner, "file")));
    done(w.ask(new Command.Rmdir(home, "inner")));
    long replaced = take(w.mkdir(home, "target"), "s");
    var _ = w.mkdir(home, "source");
    assertFalse(
        w.ask(new Command.Rename(home, "source", home, "target", false, false))
            instanceof ErrorReply);
    w.settle();
    assertFalse(exists(removed) || exists(replaced));
    assertEquals(
        List.of(above),
        w.tables(t -> SafetySnapshots.all(t).stream().map(SafetySnapshots.Row::id).toList()));
    long root = w.tables(t -> SnapshotRow.byId(t, above)).root();
    assertEquals(
        FileType.FILE, w.query(q -> q.lookup(q.lookup(root, "inner").inode(), "file")).type());
  }

  @Test
  void holdOrLockMakesOneOrdinary() {
    long held = take(home, "held");
    long locked = take(home, "locked");
    done(w.ask(new TreeCommand.HoldSnapshot(home, "held", "me", "", null)));
    done(w.ask(new TreeCommand.ReleaseSnapshot(home, "held", "me")));
    done(w.ask(new TreeCommand.LockSnapshot(home, "locked", 60_000, new ClockReading(1, 0, 0, 0))));
    var _ = w.apply(new ContentLogCommand.DropSafetySnapshots(new long[] {held, locked}));
    assertTrue(exists(held) && exists(locked));
    refused(ErrorCode.NOT_EMPTY, w.ask(new Command.Rmdir(Attr.ROOT, "home")));
  }

  private long run(long directory, long entries, long bytes) {
    return run(JOB, directory, entries, bytes);
  }

  private long run(long job, long directory, long entries, long bytes) {
    w.nowNs += 60_000_000_000L;
    var command =
        new TreeCommand.CreateSafetySnapshot(directory, "run" + w.nowNs, 1, 0, entries, bytes, job);
    return x.ask(TreeReply.SnapshotPage.class, command).snapshots().getFirst().id();
  }

  private int count() {
    return w.tables(t -> SafetySnapshots.all(t).size());
  }

  @ParameterizedTest
  @CsvSource({"0, 1000000, 30, 300", "1, 1000, 30, 1000", "100, 1000000, 3, 50", "5, 100, 0, 9000"})
  void routineJobDoesNotDisplaceAMistake(
      long entries, long bytes, long slipEntries, long slipBytes) {
    long slip = 0;
    for (int i = 0; i < 200; i++) {
      long newest = run(home, entries, bytes + i);
      slip = i == 10 ? run(home, slipEntries, slipBytes) : slip;
      assertTrue(exists(newest));
    }
    assertTrue(exists(slip));
    assertEquals(SafetyLimits.MAX_PER_TAKER_AND_DIRECTORY, count());
  }

  @Test
  void routineJobDoesNotDisplaceAnotherCommandThatDeletesAsMuch() {
    List<Long> slips = new ArrayList<>();
    for (int i = 0; i < 300; i++) {
      assertTrue(exists(run(home, 5, 100)));
      if (i % 20 == 10) { // also several of one command, and some of no known command
        slips.add(run(i < 100 ? 0 : i < 200 ? JOB + 1 : JOB + i, home, 5, 100));
      }
    }
    assertEquals(slips, slips.stream().filter(this::exists).toList());
  }

  @Test
  void routineJobDisplacesOnlyItsOwnEvenIfAnotherSeriesIsLonger() {
    List<Long> others = new ArrayList<>();
    for (int i = 0; i < 50; i++) {
      others.add(run(JOB + 1, home, 5, 100));
    }
    for (int i = 0; i < 50; i++) {
      var _ = run(home, 5, 100);
    }
    assertEquals(others, others.stream().filter(this::exists).toList());
  }

  @Test
  void mistakeStillGetsItsSnapshotAtTheExpenseOfARoutineJob() {
    for (int i = 0; i < SafetyLimits.MAX_PER_TAKER_AND_DIRECTORY; i++) {
      var _ = run(home, 5, 100);
    }
    assertTrue(exists(run(JOB + 1, home, 5, 100)));
  }

  @Test
  void oneOfManyEqualRunsKeepsASnapshotFromShortlyBefore() {
    for (int i = 0; i < 640; i++) {
      var _ = run(home, 5, 100);
    }
    List<Long> minutes =
        w.tables(t ->
            SafetySnapshots.all(t).stream()
                .map(row -> SafetySnapshots.snapshot(t, row).createdNs() / 60_000_000_000L)
                .toList());
    assertEquals(639, minutes.getLast() - minutes.getFirst());
    for (int i = 1; i < minutes.size(); i++) {
      assertTrue(minutes.get(i) - minutes.get(i - 1) <= 24, minutes::toString);
    }
  }

  @Test
  void jobInEverOtherDirectoriesStaysWithinTheLimitOfTheCluster() {
    long slip = run(home, 3_000, 1 << 30);
    for (int i = 0; i < SafetySnapshots.MAX_IN_ALL + 10; i++) {
      var _ = run(w.mkdir(home, "job" + i), 2, 100);
    }
    assertTrue(exists(slip));
    assertEquals(SafetySnapshots.MAX_IN_ALL, count());
  }

  @Test
  void unusualRunsAreRefusedAtTheLimitRatherThanDisplaced() {
    for (int i = 0; i < SafetyLimits.MAX_PER_TAKER_AND_DIRECTORY; i++) {
      var _ = run(home, 1L << 2 * (i % 8), 1L << 2 * (i / 8));
    }
    refused(
        ErrorCode.TOO_LARGE,
        w.ask(new TreeCommand.CreateSafetySnapshot(home, "more", 1, 0, 1, 1, 7)));
  }

  private Message as(Caller caller, Command command) {
    w.session = caller.uid();
    w.identify(caller.uid(), caller, IdentityRole.CLIENT);
    var _ = w.ask(new Command.OpenSession("host"));
    Message reply = w.ask(command);
    w.session = StateFixture.CLIENT;
    return reply;
  }

  private boolean mayRead(Caller caller, long inode) {
    return w.tables(t -> new Permissions(t, caller).mayRead(inode));
  }

  private long sharedDirectory() {
    return StateFixture.attr(w.ask(new Command.Mkdir(home, "shared", 0777, 0, 0))).inode();
  }

  @Test
  void everyWriterTakesOneThatNoOtherUserReadsOrRemoves() throws IOException {
    long shared = sharedDirectory();
    long file = w.touch(shared, "secret");
    refused(
        ErrorCode.PERMISSION,
        as(ALICE, new TreeCommand.CreateSafetySnapshot(home, "s", 1, 0, 1, 1, 7)));
    var page =
        (TreeReply.SnapshotPage)
            as(ALICE, new TreeCommand.CreateSafetySnapshot(shared, "s", 1, BOB.uid(), 1, 1, 7));
    long frozen = SnapshotIds.of(SnapshotIds.slot(page.snapshots().getFirst().root()), file);
    assertTrue(mayRead(BOB, file) && mayRead(ALICE, frozen));
    assertFalse(mayRead(BOB, frozen));
    refused(ErrorCode.PERMISSION, as(BOB, new TreeCommand.DeleteSnapshot(shared, "s")));
    refused(
        ErrorCode.PERMISSION, as(ALICE, new TreeCommand.HoldSnapshot(shared, "s", "me", "", null)));
    for (int i = 0; i < 70; i++) {
      var _ = as(BOB, new TreeCommand.CreateSafetySnapshot(shared, "b" + i, 1, 0, 1, 1, 7));
    }
    done(as(ALICE, new TreeCommand.DeleteSnapshot(shared, "s")));

    String record = System.getProperty("ashlar.recordSafety");
    if (record != null) {
      var _ = run(Attr.ROOT, 1, 1);
      RecordedLog.write(Path.of(record), new MetadataState(), w.log);
    }
  }

  @Test
  void writerOfADropBoxCannotListItThroughOne() {
    long box = StateFixture.attr(w.ask(new Command.Mkdir(home, "box", 01733, 0, 0))).inode();
    refused(
        ErrorCode.PERMISSION,
        as(ALICE, new TreeCommand.CreateSafetySnapshot(box, "s", 1, 0, 1, 1, 7)));
  }

  @Test
  void recordedLogReplays() throws Exception {
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("8-safety", new MetadataState(), txn);
    }
  }

  @Test
  void oneOfLevel7BecomesPrivateAndStaysSoUnderAHold() {
    try (StateFixture old = new StateFixture(new MemoryStore(), "rs-2-1", 7).withGroup()) {
      var page =
          (TreeReply.SnapshotPage)
              old.ask(new TreeCommand.CreateSafetySnapshot(Attr.ROOT, "s", 1, 0, 0, 0, 7));
      long root = page.snapshots().getFirst().root();
      Supplier<Boolean> open = () -> old.tables(t -> new Permissions(t, BOB).mayRead(root));
      assertTrue(open.get());
      old.raiseLevel(FeatureLevel.LATEST);
      assertFalse(open.get());
      done(old.ask(new TreeCommand.HoldSnapshot(Attr.ROOT, "s", "me", "", null)));
      assertFalse(open.get());
    }
  }

  @Test
  void s3SeesOnlyOrdinarySnapshots() {
    w.touch(home, "key");
    var _ = take(home, "safety");
    x.ask(TreeReply.SnapshotPage.class, new TreeCommand.CreateSnapshot(home, "plain", 1, false, 0));
    for (String prefix : List.of(".snapshots/", ".snapshots/safety/")) {
      var list = new ObjectRequest.ListObjects(home, prefix, "", new byte[0], 10);
      var page = (ObjectReply.Page) w.tables(t -> new ObjectQueries(t).answer(list));
      assertEquals(
          prefix.contains("safety") ? List.of() : List.of(".snapshots/plain/key"),
          page.items().stream().map(ObjectReply.Item::key).toList());
    }
    var find = new ObjectRequest.Find("/", "home", ".snapshots/safety/key", List.of(), 0);
    assertNull(((ObjectReply.Found) w.tables(t -> new ObjectQueries(t).answer(find))).object());
  }

  @Test
  void oneOfTheRootKeepsNoVolumes() {
    long volume = w.touch(w.mkdir(Attr.ROOT, ".volumes"), "db");
    long file = w.touch(home, "file");
    long id = take(Attr.ROOT, "s");
    assertEquals(
        List.of(true, false),
        w.tables(t -> {
          Subtree tree = Subtree.of(t, SnapshotRow.byId(t, id), Attr.ROOT);
          return List.of(tree.contains(file), tree.contains(volume));
        }));
  }

  @Test
  void theyTakeNoPlaceOfOrdinarySnapshotsAndMakeNoneEither() {
    long safety = take(home, "safety");
    for (int i = 0; i < 1_024; i++) {
      x.ask(
          TreeReply.SnapshotPage.class, new TreeCommand.CreateSnapshot(home, "s" + i, 1, false, 0));
    }
    var _ = take(home, "another");
    refused(ErrorCode.TOO_LARGE, w.ask(new TreeCommand.CreateSnapshot(home, "more", 1, false, 0)));
    refused(
        ErrorCode.TOO_LARGE, w.ask(new TreeCommand.CreateSnapshot(home, "more", 1, false, safety)));
    refused(
        ErrorCode.TOO_LARGE, w.ask(new TreeCommand.HoldSnapshot(home, "safety", "me", "", null)));
  }

  @Test
  void storedFormsKeepTheirMeaning() {
    HexFormat hex = HexFormat.of();
    assertEquals(
        List.of("020204", "de2f080201730406080a0c", "df2f03020204"),
        List.of(
            hex.formatHex(RecordCodec.encode(new SafetySnapshots.Row(1, 2))),
            hex.formatHex(
                RecordCodec.encodeTagged(
                    new TreeCommand.CreateSafetySnapshot(1, "s", 2, 3, 4, 5, 6))),
            hex.formatHex(
                RecordCodec.encodeTagged(
                    new ContentLogCommand.DropSafetySnapshots(new long[] {1, 2})))));
  }

  @Test
  void oneOutlivesItsDirectoryBelowANewerOneAndStaysPrivate() {
    long shared = sharedDirectory();
    long file = w.touch(shared, "secret");
    var page =
        (TreeReply.SnapshotPage)
            as(ALICE, new TreeCommand.CreateSafetySnapshot(shared, "s", 1, 0, 1, 1, 7));
    long id = page.snapshots().getFirst().id();
    done(w.ask(new Command.Unlink(shared, "secret")));
    var _ = take(home, "above");
    done(w.ask(new Command.Rmdir(home, "shared")));
    w.settle();

    long frozen = SnapshotIds.of(SnapshotIds.slot(page.snapshots().getFirst().root()), file);
    assertTrue(mayRead(ALICE, frozen));
    assertTrue(mayRead(new Caller("alice", 1000, 100, "/home", ""), frozen));
    assertFalse(mayRead(BOB, frozen) || mayRead(new Caller("other", 0, 0, "/srv", ""), frozen));
    var _ = w.apply(new ContentLogCommand.DropSafetySnapshots(new long[] {id}));
    w.settle();
    assertFalse(exists(id));
  }
}
