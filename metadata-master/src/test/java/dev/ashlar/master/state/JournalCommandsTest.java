package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.MIRROR;
import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;

import dev.ashlar.master.state.log.JournalLogCommand;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The acknowledged fsyncs in an open journal, and the commands that must respect them. */
class JournalCommandsTest {
  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;
  private long directory;
  private long inode;
  private long journal;

  @BeforeEach
  void openJournal() {
    x.upgrade();
    directory = w.mkdir(Attr.ROOT, "d");
    MasterReply.Opened file = w.create(directory, "f");
    inode = file.attr().inode();
    Command open =
        new JournalCommand.OpenJournal(
            inode, file.epoch(), ExtentCommand.LATEST, 1, new long[] {100, 101});
    journal = x.ask(JournalReply.JournalOpened.class, open).place().chunk();
  }

  @AfterEach
  void close() {
    x.close();
  }

  private void fold(long[] unit) {
    ChunkPlace place =
        StateFixture.allocated(w.apply(new JournalLogCommand.StageFold(journal, MIRROR, 1, 0)))
            .getFirst();
    var content =
        new JournalLogCommand.FoldedContent(
            x.seal(place, unit), List.of(new Edit(0, UNIT, 0, 0)), UNIT, 0, List.of());
    StateFixture.done(w.apply(new JournalLogCommand.FinishFold(journal, content)));
  }

  @Test
  void foldKeepsTheRecordsThatExceedAQuota() {
    StateFixture.done(w.ask(new TreeCommand.SetQuota(directory, 1, 0)));
    long[] unit = x.units(1);
    fold(unit);
    assertArrayEquals(unit, x.read(inode, w.query(q -> q.attr(inode)).version(), 1, 10));
  }

  @Test
  void snapshotWaitsForTheFold() {
    Command snapshot = new TreeCommand.CreateSnapshot(directory, "s", 1, false, 0);
    StateFixture.refused(ErrorCode.RETRY, w.ask(snapshot));
    fold(x.units(1));
    var _ = x.ask(TreeReply.SnapshotPage.class, snapshot);
  }
}
