package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.snapshot.Schedules;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeCommand.ConfigureSchedule;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.IdentityRole;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Snapshot schedules in the state machine. */
class SchedulesTest {
  private final StateFixture w = new StateFixture(new MemoryStore(), "rs-2-1").withGroup();
  private final long home = w.mkdir(Attr.ROOT, "home");
  private final ConfigureSchedule schedule =
      new ConfigureSchedule(home, "", 86_400_000, 2, "30d,12m", 604_800_000);

  /** Freezes the schedule in a snapshot, and ends it. */
  private TreeCommand.RestoreSchedule freeze() {
    done(w.ask(schedule));
    var page =
        (TreeReply.SnapshotPage) w.ask(new TreeCommand.CreateSnapshot(home, "s", 1, false, 0));
    done(w.ask(new TreeCommand.SetSchedule(home, "", 0, 0)));
    return new TreeCommand.RestoreSchedule(home, page.snapshots().getFirst().root());
  }

  @Test
  void limitedClientCannotCopyTheLockOfAnotherSchedule() {
    TreeCommand.RestoreSchedule restore = freeze();
    w.identify(7, new Caller("tenant", 0, 0, "/home", ""), IdentityRole.CLIENT);
    w.open(7);
    StateFixture.refused(ErrorCode.PERMISSION, w.client(7, restore));
    done(w.ask(restore));
    assertEquals(List.of(schedule), w.tables(Schedules::all));
  }

  /** Record the log again with -Dashlar.record=FILE only while level 5 is unreleased. */
  @Test
  void recordedEntriesGiveTheSameRows() throws Exception {
    String file = System.getProperty("ashlar.record");
    if (file != null) {
      done(w.ask(freeze()));
      long volumes = w.mkdir(Attr.ROOT, ".volumes");
      w.touch(volumes, "db");
      done(w.ask(new ConfigureSchedule(volumes, "db", 60_000, 1, "24h", 0)));
      w.ask(new TreeCommand.CreateSnapshot(home, ReceiveMarker.NAME, 2, false, 0));
      done(
          w.ask(
              new ObjectCommand.CreateAccessKey(
                  new AccessKey("AK1", "k", List.of(), false, 1), "secret")));
      done(w.apply(new AccessCommand.RemoveRestoredKey("AK1")));
      RecordedLog.write(Path.of(file), new MetadataState(), w.log);
    }
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("5-schedule", new MetadataState(), txn);
    }
  }
}
