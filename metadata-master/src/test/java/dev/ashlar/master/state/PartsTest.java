package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.opened;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.content.Parts;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Staged files that outlive their leases. */
class PartsTest {
  private final StateFixture w =
      new StateFixture(new MemoryStore(), "rs-2-1", FeatureLevel.LATEST).withGroup();
  private final long directory = w.mkdir(Attr.ROOT, "d");

  private MasterReply.Opened keep(long client, String name, int uid) {
    w.open(client);
    MasterReply.Opened file =
        opened(w.client(client, new Command.Stage(directory, 0600, uid, 0, "", 0, new long[0])));
    long inode = file.attr().inode();
    w.client(client, new Command.Truncate(inode, file.epoch(), 100, 0));
    done(
        w.client(
            client, new ExtentCommand.KeepPart(inode, file.epoch(), directory, name, "a", 64)));
    return file;
  }

  private long abandon(long client, String name, int uid) {
    long inode = keep(client, name, uid).attr().inode();
    w.client(client, new Command.CloseSession());
    w.settle();
    return inode;
  }

  private Message resume(String name, String source, boolean fences) {
    return w.ask(new ExtentCommand.ResumePart(directory, name, source, 0, fences));
  }

  private long[] abandoned(Duration later, boolean spaceIsShort) {
    return w.tables(
        t -> Parts.abandoned(t, w.nowNs / 1_000_000 + later.toMillis(), () -> spaceIsShort));
  }

  @Test
  void partIsResumedOnceAndEndsWithItsName() throws IOException {
    long inode = abandon(77, "f", 0);
    long other = abandon(78, "g", 0);

    var resumed = (ExtentReply.Resumed) resume("f", "a", false);
    assertEquals(64, resumed.bytes());
    done(resume("f", "a", false));
    var leased =
        new CommitFiles.Leased(inode, resumed.opened().epoch(), ExtentCommand.LATEST, true);
    var file =
        new CommitFiles.File(leased, List.of(), 100, 0, CommitFiles.Name.of(directory, "f", true));
    w.ask(
        new CommitFiles(
            inode, leased.epoch(), 0, List.of(), List.of(file), ExtentCommand.Allocation.NONE));
    done(resume("f", "a", true));
    assertArrayEquals(new long[] {other}, abandoned(Duration.ZERO, true));
    w.apply(new ContentLogCommand.DropParts(new long[] {inode, other}));

    assertTrue(w.exists(inode));
    assertFalse(w.exists(other));
    abandon(79, "h", 0);
    String record = System.getProperty("ashlar.record");
    if (record != null) {
      RecordedLog.write(Path.of(record), new MetadataState(), w.log);
    }
  }

  /** -Dashlar.record=FILE records it in the test above. */
  @Test
  void recordedLogReplays() throws Exception {
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("6-parts", new MetadataState(), txn);
    }
  }

  @Test
  void resumptionFencesTheFormerWriter() {
    MasterReply.Opened file = keep(77, "f", 0);
    assertArrayEquals(new long[0], abandoned(Duration.ofDays(3), true));

    assertInstanceOf(ExtentReply.Resumed.class, resume("f", "a", true));

    refused(
        ErrorCode.LEASE_LOST,
        w.client(
            77,
            new ExtentCommand.KeepPart(file.attr().inode(), file.epoch(), directory, "f", "a", 0)));
  }

  @Test
  void anotherSourceDropsThePartButNotItsWriter() {
    long left = abandon(77, "f", 0);
    long written = keep(78, "f", 0).attr().inode();

    done(resume("f", "b", true));

    assertFalse(w.exists(left));
    assertTrue(w.exists(written));
  }

  @Test
  void partOfAnotherUserIsNeitherResumedNorDropped() {
    long inode = abandon(77, "f", 1000);
    w.ask(new Command.SetAttr(directory, Command.SetAttr.MODE, 0777, 0, 0, 0, 0));
    w.identify(78, new Caller("bob", 1001, 1001, "/d", ""), IdentityRole.CLIENT);
    w.open(78);

    done(resume("f", "a", true));
    done(w.client(78, new ExtentCommand.ResumePart(directory, "f", "a", 1000, true)));

    assertTrue(w.exists(inode));
  }

  @Test
  void partExpiresSoonerUnderAQuota() {
    long[] part = {abandon(77, "f", 0)};
    assertArrayEquals(new long[0], abandoned(Duration.ofDays(1), false));
    assertArrayEquals(part, abandoned(Duration.ofDays(3), false));

    w.ask(new TreeCommand.SetQuota(directory, 1 << 30, 0));

    assertArrayEquals(part, abandoned(Duration.ofHours(2), false));
  }
}
