package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.log.BackupLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.BackupPins.Release;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Which chunks a backup's pin protects from deletion. */
class BackupPinsTest {
  private static final long HOUR_NS = Duration.ofHours(1).toNanos();

  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;

  @BeforeEach
  void upgrade() {
    x.upgrade();
  }

  @Test
  void aChunkStaysUntilTheLastPinThatNeedsItEnds() {
    write("old");
    pin(1);
    write("newer");
    pin(2);
    write("newest");
    remove("old", "newer", "newest");
    assertEquals(2, chunks());
    w.apply(new BackupLogCommand.EndPin(2));
    assertEquals(1, chunks());
    w.apply(new BackupLogCommand.EndPin(1));
    assertEquals(0, chunks());
  }

  @Test
  void aBackupThatStartsAgainPinsItsNewerView() {
    pin(1);
    write("new");
    pin(1);
    remove("new");
    assertEquals(1, chunks());
  }

  private void pin(long backup) {
    StateFixture.done(w.apply(new BackupLogCommand.BeginPin(backup, HOUR_NS)));
    StateFixture.done(w.apply(new BackupLogCommand.RenewPin(backup, HOUR_NS)));
  }

  private void write(String name) {
    MasterReply.Opened file = w.create(Attr.ROOT, name);
    x.ask(
        ExtentReply.FilesCommitted.class,
        ExtentWorld.commit(
            file,
            1,
            List.of(x.write(file, ExtentWorld.MIRROR, 0, x.units(1))),
            List.of(new Edit(0, 1, 0, 0)),
            null));
    StateFixture.done(w.ask(new Command.ReleaseLease(file.attr().inode(), file.epoch())));
  }

  private void remove(String... names) {
    for (String name : names) {
      StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, name)));
    }
    x.reclaim();
  }

  private int chunks() {
    w.settle();
    return w.rows(Table.CHUNK_INDEX.key());
  }

  @Test
  void releaseEndsAPinAndIsRecordedInTheFormatOfLevel7() throws DecodeException {
    write("old");
    pin(1);
    remove("old");
    BackupPins.Pin pin = w.tables(BackupPins::all).getFirst();
    BackupLogCommand command = new BackupLogCommand.ReleasePin(1);
    StateFixture.done(w.apply(command));
    assertEquals(0, chunks());
    Release release = w.tables(t -> Objects.requireNonNull(Release.last(t)));
    assertEquals(pin.releasedAt(release.releasedNs()), release);

    HexFormat hex = HexFormat.of();
    assertEquals(command, RecordCodec.decodeTagged(LogCommand.class, hex.parseHex("aa180102")));
    assertEquals(new Release(1, 3, 2), RecordCodec.decode(Release.class, hex.parseHex("03020604")));
  }
}
