package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.health.ReplicationJobs;
import dev.ashlar.master.state.protection.ReplicaStates;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The roles of replicated directories and volumes, and what they forbid. */
final class ReplicaRolesTest {
  private static final String NOTE = "0000002a/1/none/0/false/300 - 1000 /data at site";
  private static final String TO_JOB = CopyHolds.SOURCE + "0000002a";
  private static final long OTHER = 77;

  private final StateFixture w = new ExtentWorld(new MemoryStore()).w;
  private long data;
  private long inner;
  private long file;

  @BeforeEach
  void createTree() {
    w.raiseLevel(OldLevel.REPLICA_ROLES - 1);
    w.settle();
    data = w.mkdir(Attr.ROOT, "data");
    inner = w.mkdir(data, "inner");
    file = w.touch(inner, "file");
  }

  private void upgrade() {
    w.raiseLevel(OldLevel.REPLICA_ROLES);
  }

  private void snapshot(String name) {
    assertInstanceOf(
        TreeReply.SnapshotPage.class,
        w.ask(new TreeCommand.CreateSnapshot(data, name, 1, false, 0)));
  }

  private void hold(long directory, String name, String holder) {
    done(w.ask(new TreeCommand.HoldSnapshot(directory, name, holder, NOTE, null)));
  }

  private void round(String name, String holder) {
    snapshot(name);
    hold(data, name, holder);
  }

  private List<Role> roles() {
    try (ReadTxn txn = w.store.read()) {
      return ReplicaStates.all(SnapshotView.tables(txn)).stream().map(ReplicaState::role).toList();
    }
  }

  private static void assertReadOnly(Message reply) {
    assertEquals(ErrorReason.READ_ONLY_COPY, assertInstanceOf(ErrorReply.class, reply).reason());
  }

  private Command.SetXattr touch(long inode) {
    return new Command.SetXattr(inode, "user.a", new byte[1], false, false);
  }

  @Test
  void fieldOfAHoldCountsOnceAllMastersStoreIt() {
    upgrade();
    snapshot("r1");
    JobNote note =
        new JobNote(new JobNote.Job("0000002a", 1, "none", 0, false, 0), null, 1, "field");
    var hold = new TreeCommand.HoldSnapshot(data, "r1", CopyHolds.COPY, NOTE, note);
    done(w.ask(hold));
    assertEquals("/data at site", peer());

    w.raiseLevel(FeatureLevel.JOB_NOTES);
    assertEquals("/data at site", peer());
    done(w.ask(hold));
    assertEquals("field", peer());

    hold(data, "r1", CopyHolds.COPY); // as a job of 0.7.0 does
    assertEquals("/data at site", peer());
  }

  private String peer() {
    try (ReadTxn txn = w.store.read()) {
      return ReplicaStates.all(SnapshotView.tables(txn)).getFirst().peer();
    }
  }

  @Test
  void jobThatNeverCompletesARoundBecomesOverdue() {
    upgrade();
    SiteJob.Settings settings =
        new SiteJob.Settings(new SiteJob.Scope(List.of("/data"), false, "", false), 60_000);
    done(
        w.ask(
            new TreeCommand.PutSiteJob(
                new SiteJob(
                    "site", 0, Role.COPY, 0, 3, "site", settings, 0, List.of(), List.of(), true))));
    round("r1", CopyHolds.COPY);
    try (ReadTxn txn = w.store.read()) {
      assertEquals(List.of(), ReplicationJobs.problems(SnapshotView.tables(txn), 60_000));
      String late = ReplicationJobs.problems(SnapshotView.tables(txn), 300_000).toString();
      assertTrue(late.contains("no complete round"), late);
    }
  }

  @Test
  void copyOfAnEarlierReleaseRefusesEveryChangeAfterTheUpgrade() {
    round("r1", CopyHolds.COPY);
    MasterReply.Opened writer = w.create(inner, "open");
    upgrade();
    for (Command command :
        List.of(
            touch(data),
            touch(file),
            new Command.Mkdir(inner, "d", 0755, 0, 0),
            new Command.Unlink(inner, "file"),
            new Command.Rmdir(data, "inner"),
            new Command.Rename(inner, "file", Attr.ROOT, "out", false, false),
            new Command.HardLink(file, Attr.ROOT, "link"),
            new Command.AcquireLease(file),
            new ObjectCommand.Delete(
                data, "inner/file", "", CommitFiles.Condition.ANY, false, false, ClockReading.NONE),
            new ObjectCommand.Delete(
                Attr.ROOT,
                "data/inner/file",
                "",
                CommitFiles.Condition.ANY,
                false,
                false,
                ClockReading.NONE))) {
      assertReadOnly(w.ask(command));
    }
    assertReadOnly(w.commit(writer, 0, true));
    done(w.ask(new Command.Rename(Attr.ROOT, "data", Attr.ROOT, "moved", false, false)));
    done(w.ask(new Command.SetXattr(data, BucketXattrs.COPY_NOTE, new byte[1], false, false)));
    snapshot("own");
  }

  @Test
  void promotionOutlastsTheHoldOfARoundThatArrivedBeforeIt() {
    upgrade();
    round("r1", CopyHolds.COPY);
    snapshot("r2");
    hold(data, "r1", CopyHolds.PROMOTED);
    hold(data, "r2", CopyHolds.COPY);
    done(w.ask(touch(file)));
    round("r3", CopyHolds.COPY);
    done(w.ask(new TreeCommand.ReleaseSnapshot(data, "r1", CopyHolds.PROMOTED)));
    assertReadOnly(w.ask(touch(file)));
    done(w.ask(new TreeCommand.ReleaseSnapshot(data, "r3", CopyHolds.COPY)));
    assertEquals(List.of(), roles());
  }

  @Test
  void promotedCopyOfAnEarlierReleaseStaysInUse() {
    round("r1", CopyHolds.COPY);
    hold(data, "r1", CopyHolds.PROMOTED);
    upgrade();
    assertEquals(List.of(Role.PROMOTED), roles());
    done(w.ask(touch(file)));
  }

  @Test
  void demotionEndsWithTheRoundOrByACommand() {
    upgrade();
    round("r1", TO_JOB);
    assertEquals(List.of(Role.SOURCE), roles());
    done(w.ask(new TreeCommand.Demote(data, "r1", "0000002a")));
    assertEquals(List.of(Role.DEMOTED), roles());
    assertReadOnly(w.ask(touch(file)));
    done(w.ask(new TreeCommand.Reinstate(data, "r1")));
    done(w.ask(touch(file)));
    done(w.ask(new TreeCommand.Demote(data, "r1", "0000002a")));
    done(w.ask(new TreeCommand.ReleaseSnapshot(data, "r1", TO_JOB)));
    done(w.ask(touch(file)));
  }

  @Test
  void unfinishedTransferKeepsOthersOutAndItsMarkerInACopy() {
    upgrade();
    snapshot(ReceiveMarker.NAME);
    assertReadOnly(w.ask(touch(file)));
    done(w.ask(new TreeCommand.DeleteSnapshot(data, ReceiveMarker.NAME)));
    done(w.ask(touch(file)));
    round("r1", CopyHolds.COPY);
    snapshot(ReceiveMarker.NAME);
    assertReadOnly(w.ask(new TreeCommand.DeleteSnapshot(data, ReceiveMarker.NAME)));
  }

  @Test
  void volumeIsWrittenOnlyByTheCleanerAndReplacedOnlyByTheHolderOfItsMarker() {
    upgrade();
    long volumes = w.mkdir(Attr.ROOT, ".volumes");
    MasterReply.Opened log = w.create(volumes, "vm");
    var _ = w.touch(volumes, "vm@r1");
    var _ = w.touch(volumes, "next");
    hold(volumes, "vm@r1", CopyHolds.COPY);
    assertReadOnly(w.commit(log, 0, false));
    byte[] cleaner = ("1:2 " + VolumeFiles.CLEANER_PROCESS).getBytes(StandardCharsets.UTF_8);
    done(
        w.ask(
            new Command.SetXattr(
                log.attr().inode(), VolumeFiles.WRITER_ATTRIBUTE, cleaner, false, false)));
    var _ = StateFixture.attr(w.commit(log, 0, true));

    Command replace = new Command.Rename(volumes, "next", volumes, "vm", false, false);
    assertReadOnly(w.ask(new Command.Unlink(volumes, "vm")));
    assertReadOnly(w.ask(replace));
    var _ = w.create(volumes, "vm@" + ReceiveMarker.NAME);
    w.open(OTHER);
    assertReadOnly(w.client(OTHER, replace));
    done(w.ask(replace));
  }
}
