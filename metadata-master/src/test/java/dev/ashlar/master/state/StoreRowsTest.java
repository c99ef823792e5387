package dev.ashlar.master.state;

import static dev.ashlar.master.state.RowWorld.assertReason;
import static dev.ashlar.master.state.RowWorld.removing;
import static dev.ashlar.master.state.RowWorld.renaming;
import static dev.ashlar.master.state.RowWorld.spec;
import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreCommand.Authority;
import dev.ashlar.protocol.message.VolumeCommand.CreateDraft;
import dev.ashlar.protocol.message.VolumeCommand.Disposal;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The commands of the job that maintains stores. */
class StoreRowsTest {
  private final RowWorld r = new RowWorld();
  private final StateFixture w = r.w;
  private final VolumeRow db = r.create("db");
  private final Authority job = r.createStore(db);
  private final long lane = r.addLane(job, db, 1);

  @AfterEach
  void checkRows() {
    r.check();
  }

  private List<Command> commandsOf(Authority sender, long snapshot) {
    return List.of(
        new StoreCommand.LeaseStoreFile(lane, sender, true),
        new StoreCommand.AddLane(sender, db.id(), 2),
        new StoreCommand.FreezeLog(sender, db.log(), 9),
        r.announcing(sender, snapshot, 4),
        r.announcing(sender, db.log(), 4),
        new StoreCommand.PutGrants(
            sender,
            db.id(),
            db.log(),
            List.of(new StoreCommand.Grant(lane, 0, new byte[] {1})),
            true),
        new StoreCommand.RemoveStoreFile(sender, lane));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void jobThatWasReplacedChangesNothing(boolean sameProcess) {
    r.write(db);
    long snapshot = r.snapshot(db, "s");
    Opened open = r.v.x.ask(Opened.class, new StoreCommand.LeaseStoreFile(lane, job, false));
    Command commit = r.v.commit(open, 0, 1);
    if (!sameProcess) {
      w.session = r.connect(11, new Caller("successor", 0, 0, "/", ""), IdentityRole.MASTER);
    }
    refused(
        ErrorCode.LEASE_LOST,
        w.ask(new StoreCommand.LeaseStoreFile(r.index(job.store()), null, false)));
    Authority successor = r.take(job.store());

    refused(ErrorCode.LEASE_LOST, w.client(RowWorld.JOB, commit));
    for (Command late : commandsOf(job, snapshot)) {
      refused(ErrorCode.LEASE_LOST, w.client(RowWorld.JOB, late));
    }
    for (Command command : commandsOf(successor, snapshot)) {
      int before = w.log.size();
      Message reply = w.ask(command);
      assertFalse(reply instanceof ErrorReply, reply::toString);
      assertEquals(before + 1, w.log.size(), command::toString);
    }
  }

  @Test
  void authorityCoversOnlyItsOwnStore() {
    VolumeRow other = r.create("other");
    Authority foreign = r.createStore(other);
    assertNotEquals(job.store(), foreign.store());
    refused(ErrorCode.INVALID, w.ask(new StoreCommand.LeaseStoreFile(lane, foreign, true)));
    refused(ErrorCode.INVALID, w.ask(new StoreCommand.LeaseStoreFile(lane, null, true)));
    refused(ErrorCode.INVALID, w.ask(new StoreCommand.RemoveStoreFile(foreign, lane)));
    refused(
        ErrorCode.LEASE_LOST,
        w.ask(new StoreCommand.RemoveStoreFile(new Authority(job.store(), foreign.epoch()), lane)));
  }

  @ParameterizedTest
  @EnumSource(names = {"CLIENT", "ADMIN"})
  void onlyAMasterChangesAStore(IdentityRole role) {
    long client = r.connect(11, new Caller("other", 0, 0, "/", ""), role);
    for (Command command :
        List.of(
            new StoreCommand.LeaseStoreFile(r.index(job.store()), null, true),
            new StoreCommand.ConfirmBase(db.log(), r.content(db.log()).base()),
            new StoreCommand.RemoveStore(job.store()))) {
      refused(ErrorCode.PERMISSION, w.client(client, command));
    }
  }

  @Test
  void announcedBaseStaysNeededUntilTheLogHasTakenIt() {
    r.write(db);
    Command second = r.announcing(job, db.log(), 5);
    done(w.ask(r.announcing(job, db.log(), 4)));
    assertReason(ErrorReason.TARGET_CHANGED, w.ask(second));
    assertEquals(List.of(0L, 4L), r.epochs(job.store()));

    VolumeRow kept = r.change(removing(db, Disposal.KEEP));
    assertEquals(List.of(0L, 4L), r.epochs(job.store()));
    r.change(renaming(kept, "db"));
    assertReason(
        ErrorReason.TARGET_CHANGED,
        w.ask(new StoreCommand.ConfirmBase(db.log(), new LogState.Base(job.store(), 5, 1))));
    done(w.ask(new StoreCommand.ConfirmBase(db.log(), r.content(db.log()).newest())));
    assertEquals(List.of(4L), r.epochs(job.store()));
  }

  @Test
  void snapshotCannotClaimABaseThatItWasNotGiven() {
    r.absorbed(job, db, "private", 4);
    VolumeRow clone = r.cloneOf(r.absorbed(job, db, "public", 5), "clone");
    r.write(clone);
    long snapshot = r.snapshot(clone, "s");
    LogState.Base claimed = new LogState.Base(job.store(), 4, 0);
    assertReason(
        ErrorReason.TARGET_CHANGED,
        w.ask(new StoreCommand.AnnounceBase(job, snapshot, claimed, claimed, RowWorld.BYTES, 0)));
  }

  @Test
  void storeGoesAfterItsLastUserAndItsIdIsNotReused() {
    long snapshot = r.absorbed(job, db, "s", 4);
    VolumeRow draft =
        r.change(
            new CreateDraft(
                spec("clone"),
                new ExtentRequest.Pin(snapshot, r.v.attr(snapshot).version()),
                null));
    r.change(removing(db, Disposal.DELETE));
    assertEquals(List.of(4L), r.epochs(job.store()));
    refused(ErrorCode.CONFLICT, w.ask(new StoreCommand.RemoveStore(job.store())));

    r.change(removing(draft, Disposal.DISCARD));
    done(w.ask(new StoreCommand.RemoveStore(job.store())));
    assertEquals(List.of(), r.names());
    assertTrue(r.createStore(r.create("db")).store() > job.store());
    refused(ErrorCode.LEASE_LOST, w.ask(new StoreCommand.AddLane(job, db.id(), 2)));
  }

  @Test
  void storeWithManyLanesGoesInBoundedSteps() {
    for (int number = 2; number <= 2_000; number++) {
      r.addLane(job, db, number);
    }
    r.change(removing(db, Disposal.DELETE));
    w.maxRows = 0;
    while (w.rows(Table.STORES.key()) > 0) {
      done(w.ask(new StoreCommand.RemoveStore(job.store())));
    }
    assertEquals(List.of(), r.names());
    assertTrue(w.maxRows < 10_000, () -> w.maxRows + " rows");
  }

  @Test
  void jobOfAStoreWithTooManyFilesIsNotDisplacedButOutlived() {
    for (int number = 2; number <= StoreTable.MAX_SEARCHED; number++) {
      r.addLane(job, db, number);
    }
    long index = r.index(job.store());
    w.session = r.connect(11, new Caller("successor", 0, 0, "/", ""), IdentityRole.MASTER);
    refused(ErrorCode.LEASE_LOST, w.ask(new StoreCommand.LeaseStoreFile(index, null, true)));

    w.apply(new LogCommand.CloseLeases(new long[] {job.epoch()}));
    assertEquals(job.store(), r.take(job.store()).store());
  }
}
