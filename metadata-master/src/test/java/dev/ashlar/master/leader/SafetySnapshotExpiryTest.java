package dev.ashlar.master.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.snapshot.SafetySnapshots;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.TreeCommand;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class SafetySnapshotExpiryTest {
  private final MemoryStore store = new MemoryStore();
  private final Metadata metadata =
      new Metadata(new LocalReplicator(store, 1), store, RealWorld.INSTANCE, null);
  private final List<String> events = new ArrayList<>();
  private final SafetySnapshotExpiry expiry =
      new SafetySnapshotExpiry(metadata, () -> this.nowMs, events::add);
  private long nowMs;
  private long sequence;

  SafetySnapshotExpiryTest() throws AshlarException {
    metadata.proposeAndWait(
        new ContentLogCommand.InitAtLevel(
            new LogCommand.InitCluster(1, "mirror-1", 1, new byte[32]), FeatureLevel.LATEST));
    metadata.proposeAndWait(new ContentLogCommand.CountUsage());
    submit(new Command.OpenSession("test"));
    for (String name : List.of("first", "second", "third")) {
      submit(new TreeCommand.CreateSafetySnapshot(Attr.ROOT, name, 1, 0, 0, 0, 7));
    }
    nowMs = metadata.read(t -> SnapshotRow.newestBefore(t, Long.MAX_VALUE).createdNs()) / 1_000_000;
  }

  private Message submit(Command command) throws AshlarException {
    return metadata.proposeAndWait(
        new LogCommand.ClientCommand(1, ++sequence, sequence, command, ""));
  }

  private List<String> left() {
    return metadata.read(t ->
        SafetySnapshots.all(t).stream()
            .map(row -> SafetySnapshots.snapshot(t, row).name())
            .toList());
  }

  @Test
  void theyLastAWeek() {
    nowMs += Duration.ofDays(6).toMillis();
    expiry.run(() -> false);
    assertEquals(3, left().size());
    nowMs += Duration.ofDays(1).toMillis();
    expiry.run(() -> false);
    assertEquals(List.of(), left());
    assertFalse(expiry.canFreeSpace(false));
  }

  @Test
  void oldestGivesWayToAShortageOnceItKeepsData() throws AshlarException {
    expiry.run(() -> true);
    assertEquals(3, left().size());
    retain(0, 100);
    retain(1, 100);
    expiry.run(() -> true);
    assertEquals(List.of("second", "third"), left());
    assertEquals(List.of("Removed the safety snapshot /@first, because space is short"), events);
  }

  private void retain(int position, long bytes) throws AshlarException {
    long id = metadata.read(t -> SafetySnapshots.all(t).get(position).id());
    metadata.proposeAndWait(
        new ContentLogCommand.RetainFiles(
            List.of(
                new ContentLogCommand.Retained(
                    90 + position, true, 0, new long[] {id}, new long[] {bytes}))));
  }

  @Test
  void shortageSkipsASnapshotThatWouldFreeNextToNothing() throws AshlarException {
    retain(0, 10);
    retain(1, 100 << 20);
    expiry.run(() -> true);
    assertEquals(List.of("first", "third"), left());
  }

  @Test
  void snapshotOfAnInterruptedRestoreOutlastsAShortage() throws AshlarException {
    retain(0, 100 << 20);
    retain(1, 1);
    long lease = ((PosixReply.Granted) submit(new PosixCommand.OpenClientLease())).token();
    submit(new TreeCommand.HoldSnapshotForSend(Attr.ROOT, "first", lease));
    expiry.run(() -> false);
    submit(new PosixCommand.CloseClientLease(lease));
    expiry.run(() -> true);
    assertEquals(List.of("first", "third"), left());
  }

  @Test
  void refusedWriteTakesOneThatKeepsDataOnItsKindOfDisk() throws AshlarException {
    long second = metadata.read(t -> SafetySnapshots.all(t).get(1).id());
    metadata.proposeAndWait(
        new ContentLogCommand.RetainFiles(
            List.of(
                new ContentLogCommand.Retained(99, true, 0, new long[] {second}, new long[] {1}))));
    assertFalse(expiry.canFreeSpace(true));
    expiry.run(() -> false);
    assertEquals(3, left().size());
    assertTrue(expiry.canFreeSpace(false));
    expiry.run(() -> false);
    assertEquals(List.of("first", "third"), left());
  }

  @Test
  void shortageTakesFromARoutineJobBeforeAMistake() throws AshlarException {
    submit(new TreeCommand.CreateSafetySnapshot(Attr.ROOT, "slip", 1, 0, 30, 1 << 30, 7));
    for (int i = 0; i < 4; i++) {
      submit(new TreeCommand.CreateSafetySnapshot(Attr.ROOT, "run" + i, 1, 0, 1, 1 << 28, 7));
      retain(4 + i, 1 << 28);
    }
    retain(3, 1 << 30);
    expiry.run(() -> true);
    assertEquals(List.of("Removed the safety snapshot /@run0, because space is short"), events);
  }
}
