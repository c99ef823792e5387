package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Precondition;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.IdentityRole;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A command with conditions changes nothing once one of them has stopped holding. */
class GuardedChangeTest {
  private final VolumeWorld v = new VolumeWorld();
  private final StateFixture w = v.w;
  private final long dir = v.volumes;

  private Command unlinkIf(Precondition condition) {
    return new Command.Guarded(List.of(condition), new Command.Unlink(dir, "vm"));
  }

  private void assertStopped(Precondition condition) {
    ErrorReply error = assertInstanceOf(ErrorReply.class, w.ask(unlinkIf(condition)));
    assertEquals(ErrorReason.TARGET_CHANGED, error.reason());
    assertNotNull(w.tables(t -> t.entry(dir, "vm")));
  }

  @Test
  void reusedNameIsNotRemoved() {
    long first = v.file("vm", 1);
    v.unlink("vm");
    long second = v.file("vm", 1);
    assertStopped(new Precondition.Named(dir, "vm", first));
    assertStopped(new Precondition.Named(dir, "vm", 0));
    done(w.ask(unlinkIf(new Precondition.Named(dir, "vm", second))));
    assertNull(w.tables(t -> t.entry(dir, "vm")));
  }

  @Test
  void endedLeaseStopsTheChangeEvenIfTheSenderHasANewOne() {
    long log = v.file("vm", 1);
    MasterReply.Opened first = v.lease(log);
    v.release(first);
    assertStopped(new Precondition.Leased(log, first.epoch()));
    MasterReply.Opened second = v.lease(log);
    assertStopped(new Precondition.Leased(log, first.epoch()));
    done(w.ask(unlinkIf(new Precondition.Leased(log, second.epoch()))));
  }

  @Test
  void changedFileIsNotRemoved() {
    long log = v.file("vm", 1);
    long version = v.attr(log).version();
    v.write(log, 0, 1);
    assertStopped(new Precondition.Unchanged(log, version));
    done(w.ask(unlinkIf(new Precondition.Unchanged(log, v.attr(log).version()))));
  }

  @Test
  void snapshotOfTheSameNameIsAnotherSnapshot() {
    v.file("vm", 1);
    long first = v.snapshot("s").id();
    done(w.ask(new TreeCommand.DeleteSnapshot(dir, "s")));
    long second = v.snapshot("s").id();
    assertStopped(new Precondition.Snapshot(dir, "s", first));
    done(w.ask(unlinkIf(new Precondition.Snapshot(dir, "s", second))));
  }

  @Test
  void conditionsGrantNothingAndRevealNothing() {
    long log = v.file("vm", 1);
    v.file("own", 1);
    w.identify(11, new Caller("guest", 0, 0, "", "own"), IdentityRole.CLIENT);
    w.open(11);
    refused(ErrorCode.PERMISSION, w.client(11, unlinkIf(new Precondition.Named(dir, "own@x", 0))));
    for (long guess : new long[] {log, 0}) {
      Command probe =
          new Command.Guarded(
              List.of(new Precondition.Named(dir, "vm", guess)), new Command.Unlink(dir, "own"));
      refused(ErrorCode.PERMISSION, w.client(11, probe));
    }
  }

  /** -Dashlar.record=FILE records the log. */
  @Test
  @SuppressWarnings("JUnitMethodInvoked") // the log records the commands of the other tests
  void recordedLogReplays() throws Exception {
    String file = System.getProperty("ashlar.record");
    if (file == null) {
      try (MemoryStore store = new MemoryStore();
          WriteTxn txn = store.write()) {
        RecordedLog.replay("8-guarded", new MetadataState(), txn);
      }
      return;
    }
    reusedNameIsNotRemoved();
    endedLeaseStopsTheChangeEvenIfTheSenderHasANewOne();
    changedFileIsNotRemoved();
    snapshotOfTheSameNameIsAnotherSnapshot();

    RecordedLog.write(Path.of(file), new MetadataState(), w.log);
  }

  @Test
  void guardsCannotBeNested() {
    Command inner = unlinkIf(new Precondition.Named(dir, "vm", v.file("vm", 1) + 1));
    refused(ErrorCode.INVALID, w.ask(new Command.Guarded(List.of(), inner)));
  }
}
