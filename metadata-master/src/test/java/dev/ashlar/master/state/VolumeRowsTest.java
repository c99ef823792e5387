package dev.ashlar.master.state;

import static dev.ashlar.master.state.RowWorld.assertReason;
import static dev.ashlar.master.state.RowWorld.removing;
import static dev.ashlar.master.state.RowWorld.renaming;
import static dev.ashlar.master.state.RowWorld.spec;
import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.snapshot.Schedules;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeCommand.CloneVolume;
import dev.ashlar.protocol.message.VolumeCommand.ConfigureVolume;
import dev.ashlar.protocol.message.VolumeCommand.CreateDraft;
import dev.ashlar.protocol.message.VolumeCommand.CreateVolume;
import dev.ashlar.protocol.message.VolumeCommand.Disposal;
import dev.ashlar.protocol.message.VolumeCommand.Keep;
import dev.ashlar.protocol.message.VolumeCommand.PublishDraft;
import dev.ashlar.protocol.message.VolumeCommand.Received;
import dev.ashlar.protocol.message.VolumeCommand.RemoveVolume;
import dev.ashlar.protocol.message.VolumeCommand.RollBackVolume;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.security.IdentityRole;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The commands that create, replace, rename and remove volumes. */
class VolumeRowsTest {
  private RowWorld r = new RowWorld();

  @AfterEach
  void checkRows() {
    r.check();
  }

  private VolumeRow inOneEntry(VolumeCommand command) {
    int before = r.w.log.size();
    VolumeRow row = r.change(command);
    assertEquals(before + 1, r.w.log.size(), command::toString);
    assertEquals(0, r.w.rows(Table.CONTINUATIONS.key()), command::toString);
    return row;
  }

  @Test
  void eachCommandTakesOneEntry() {
    VolumeRow db = inOneEntry(new CreateVolume(spec("db"), RowWorld.BYTES));
    StoreCommand.Authority job = r.createStore(db);
    long snapshot = r.absorbed(job, db, "s", 7);
    VolumeRow clone = inOneEntry(new CloneVolume(spec("clone"), snapshot));
    assertEquals(new LogState.Base(job.store(), 7, 0), clone.content().base());
    assertEquals(new VolumeRow.Origin(db.id(), "db", "s"), clone.origin());

    long[] present = r.v.read(db.log());
    db = inOneEntry(new RollBackVolume(db.id(), db.log(), snapshot, new Keep("before", true)));
    assertEquals(clone.content().base(), db.content().base());
    assertEquals(0, r.v.attr(db.log()).size());
    assertArrayEquals(
        present, r.v.read(r.w.tables(t -> t.entry(r.directory, "db@before")).inode()));

    VolumeRow draft = inOneEntry(new CreateDraft(spec("db"), null, null));
    r.write(draft);
    db = inOneEntry(new PublishDraft(draft.id(), db.log(), null, new Received("round", 5)));
    assertEquals(draft.log(), db.log());
    db = inOneEntry(renaming(db, "new"));
    db = inOneEntry(removing(db, Disposal.KEEP));
    assertEquals(List.of("clone"), named());
    db = inOneEntry(renaming(db, "back"));
    assertEquals(List.of("back", "back@before", "back@round", "back@s", "clone"), named());
    inOneEntry(removing(db, Disposal.DELETE));
    assertEquals(List.of("clone"), named());
    assertEquals(List.of(7L), r.epochs(job.store()));
  }

  private List<String> named() {
    return r.names().stream().filter(name -> !name.startsWith(".")).toList();
  }

  @Test
  void commandsOfARemovedVolumeNeverReachItsSuccessor() {
    Set<Long> ids = new HashSet<>();
    List<Command> late = new ArrayList<>();
    for (int round = 0; round < 3; round++) {
      VolumeRow db = r.create("db");
      long snapshot = r.snapshot(db, "s");
      List<String> names = r.names();
      late.forEach(
          command -> assertInstanceOf(ErrorReply.class, r.w.ask(command), command::toString));
      assertEquals(names, r.names());

      VolumeRow draft = r.draft("db");
      assertTrue(ids.add(db.id()) && ids.add(snapshot) && ids.add(draft.id()));
      late.addAll(
          List.of(
              r.snapshotting(db, "late"),
              new CloneVolume(spec("clone"), snapshot),
              new RollBackVolume(db.id(), db.log(), snapshot, null),
              new PublishDraft(draft.id(), db.log(), null, null),
              new PublishDraft(draft.id(), 0, null, null),
              new ConfigureVolume(
                  db.id(), db.log(), db.settings(), new VolumeRow.Settings("m", false, 0)),
              renaming(db, "other"),
              removing(db, Disposal.KEEP),
              removing(db, Disposal.DELETE)));
      r.change(removing(db, Disposal.DELETE));
    }
  }

  @Test
  void commandStopsOnceItsVolumeHasOtherContentOrAnotherState() {
    VolumeRow db = r.create("db");
    long snapshot = r.snapshot(db, "s");
    VolumeRow draft = r.draft("db");
    Command rollback = new RollBackVolume(db.id(), db.log(), snapshot, null);
    VolumeRow next = r.change((VolumeCommand) rollback);
    for (Command late :
        List.of(
            rollback,
            new PublishDraft(draft.id(), db.log(), null, null),
            removing(db, Disposal.DELETE))) {
      assertReason(ErrorReason.TARGET_CHANGED, r.w.ask(late));
    }
    VolumeRow kept = r.change(removing(next, Disposal.KEEP));
    assertReason(ErrorReason.TARGET_CHANGED, r.w.ask(renaming(next, "other")));
    r.change(renaming(kept, "db"));
    assertReason(ErrorReason.TARGET_CHANGED, r.w.ask(removing(kept, Disposal.DISCARD)));
  }

  @Test
  void snapshotWithALogOfItsOwnIsNeitherClonedNorBecomesABase() {
    VolumeRow db = r.create("db");
    r.write(db);
    long snapshot = r.snapshot(db, "s");
    assertReason(ErrorReason.NOT_ABSORBED, r.w.ask(new CloneVolume(spec("clone"), snapshot)));
    assertReason(
        ErrorReason.NOT_ABSORBED, r.w.ask(new RollBackVolume(db.id(), db.log(), snapshot, null)));
  }

  @Test
  void onlyTheSnapshotOfAnUnchangedVolumeIsAbsorbedFromTheStart() {
    VolumeRow db = r.create("db");
    StoreCommand.Authority job = r.createStore(db);
    r.write(db);
    done(r.w.ask(r.announcing(job, db.log(), 3)));
    long unchanged = r.snapshot(db, "unchanged");
    assertEquals(0, r.v.attr(unchanged).size());
    assertEquals(3, r.content(unchanged).base().epoch());
    assertEquals(0, r.w.rows(Table.VOLUME_AGENDA.key()));

    r.write(db);
    assertArrayEquals(r.v.read(db.log()), r.v.read(r.snapshot(db, "changed")));
    assertEquals(1, r.w.rows(Table.VOLUME_AGENDA.key()));
  }

  @Test
  void thousandsOfSnapshotsMoveInBoundedSteps() {
    r = new RowWorld(64);
    VolumeRow db = r.create("db");
    for (int i = 0; i < 3_000; i++) {
      r.snapshot(db, "s" + i);
    }
    long other = r.connect(11, new Caller("other", 0, 0, "/", ""), IdentityRole.ADMIN);
    Command hold = new TreeCommand.HoldSnapshot(r.directory, "db@s2999", "holder", "", null);
    List<String> namesBetweenSteps = new ArrayList<>();
    r.w.maxRows = 0;
    r.w.betweenSteps =
        () -> {
          VolumeRow renamed = r.row(db.id());
          namesBetweenSteps.add(renamed.name());
          for (Command early :
              List.of(
                  new CreateVolume(spec("db"), RowWorld.BYTES),
                  r.snapshotting(renamed, "s2999"),
                  renaming(renamed, "third"),
                  hold)) {
            if (namesBetweenSteps.size() == 1) {
              assertReason(ErrorReason.IN_PROGRESS, r.w.client(other, early));
            }
          }
        };
    VolumeRow renamed = r.change(renaming(db, "new"));
    assertEquals(Set.of("new"), Set.copyOf(namesBetweenSteps));
    r.check();

    Command late = new TreeCommand.HoldSnapshot(r.directory, "new@s2999", "holder", "", null);
    r.w.betweenSteps = () -> assertInstanceOf(ErrorReply.class, r.w.client(other, late));
    r.change(removing(renamed, Disposal.DELETE));
    assertEquals(List.of(), r.names());
    assertTrue(r.w.maxRows < 3_000, () -> r.w.maxRows + " rows");
  }

  @Test
  void lockedSnapshotKeepsItsVolumeAndItsName() {
    VolumeRow db = r.create("db");
    r.snapshot(db, "s");
    refused(
        ErrorCode.NOT_EMPTY, r.w.ask(new RemoveVolume(db.id(), db.log(), Disposal.DELETE, false)));
    r.v.lock("db@s");
    for (Command command :
        List.of(
            renaming(db, "new"),
            removing(db, Disposal.KEEP),
            removing(db, Disposal.DELETE),
            new Command.Unlink(r.directory, "db@s"))) {
      assertReason(ErrorReason.SNAPSHOT_LOCKED, r.w.ask(command));
    }
  }

  @Test
  void fileOperationsChangeNoFileOfAVolume() {
    VolumeRow db = r.create("db");
    long lane = r.addLane(r.createStore(db), db, 1);
    long snapshot = r.snapshot(db, "s");
    VolumeRow kept = r.change(removing(r.create("kept"), Disposal.KEEP));
    r.w.touch(Attr.ROOT, "other");
    for (long inode : List.of(db.log(), lane, snapshot, kept.log())) {
      String name = r.w.tables(t -> t.inode(inode)).name();
      for (Command command :
          List.of(
              new Command.AcquireLease(inode),
              new Command.Create(r.directory, name, 0600, 0, 0, false, ""),
              new Command.Truncate(inode, 0, 5, 0),
              new Command.HardLink(inode, Attr.ROOT, "link"),
              new Command.RemoveXattr(inode, VolumeLabel.ATTRIBUTE),
              new Command.Rename(r.directory, name, Attr.ROOT, "moved", false, false),
              new Command.Rename(Attr.ROOT, "other", r.directory, name, false, false),
              inode == snapshot
                  ? new Command.Rename(Attr.ROOT, ".volumes", Attr.ROOT, "moved", false, false)
                  : new Command.Unlink(r.directory, name))) {
        refused(ErrorCode.CONFLICT, r.w.ask(command));
      }
    }
    r.v.unlink("db@s");
    assertEquals(0, r.w.rows(Table.VOLUME_SNAPSHOTS.key()));
  }

  @Test
  void scheduleFollowsItsVolume() {
    VolumeRow db = r.create("db");
    done(r.w.ask(new TreeCommand.SetSchedule(r.directory, "db", 60_000, 3)));
    db = r.change(new RollBackVolume(db.id(), db.log(), r.snapshot(db, "s"), null));
    VolumeRow kept = r.change(removing(r.change(renaming(db, "new")), Disposal.KEEP));
    r.create("new");
    assertEquals(List.of(), r.w.tables(Schedules::all));
    r.change(renaming(kept, "back"));
    assertEquals(
        List.of("back"),
        r.w.tables(Schedules::all).stream().map(TreeCommand.ConfigureSchedule::volume).toList());
  }

  /**
   * -Dashlar.record=FILE records the log again, which is allowed only while level 8 is unreleased.
   */
  @Test
  @SuppressWarnings("JUnitMethodInvoked") // the log records the commands of the other tests
  void recordedLogReplays() throws Exception {
    String file = System.getProperty("ashlar.record");
    if (file != null) {
      eachCommandTakesOneEntry();
      scheduleFollowsItsVolume();
      RecordedLog.write(Path.of(file), new MetadataState(), r.w.log);
      return;
    }
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("8-volumes", new MetadataState(), txn);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void unfinishedTransferDoesNotPassToTheNextVolumeOfItsName(boolean renames) {
    VolumeRow db = r.create("db");
    VolumeRow draft = r.change(new CreateDraft(spec("db"), null, VolumeRow.Transfer.NONE));
    r.change(renames ? renaming(db, "other") : removing(db, Disposal.KEEP));
    assertNull(r.row(draft.id()));
    assertEquals(renames ? List.of("other") : List.of(), named());
  }

  @Test
  void draftOfASalvageTakesNoLaterBase() {
    VolumeRow db = r.create("db");
    StoreCommand.Authority job = r.createStore(db);
    r.write(db);
    StateFixture.done(r.w.ask(r.announcing(job, db.log(), 4)));
    LogState pending = r.content(db.log());
    var log = new ExtentRequest.Pin(db.log(), r.v.attr(db.log()).version());
    assertEquals(
        pending.announced(),
        r.change(new CreateDraft(spec("db"), log, null)).content().announced());
    for (LogState.Base base : List.of(pending.base(), pending.announced())) {
      LogState draft = r.change(new CreateDraft(spec("db"), log, null, base)).content();
      assertEquals(base, draft.newest());
      assertEquals(base, draft.base());
    }
    var foreign = new LogState.Base(job.store(), 9, 1);
    assertEquals(
        pending.base(),
        r.change(new CreateDraft(spec("db"), log, null, foreign)).content().newest());
  }
}
