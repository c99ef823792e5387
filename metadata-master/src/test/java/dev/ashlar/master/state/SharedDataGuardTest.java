package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.MIRROR;
import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentCommand.Relocate;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Masters cannot verify a relocation, so only their own credentials may move shared data. */
class SharedDataGuardTest {
  enum Sender {
    USER(1000, "/home", IdentityRole.CLIENT),
    TENANT(0, "/home", IdentityRole.CLIENT),
    HOST(0, "/", IdentityRole.CLIENT),
    ADMIN(0, "/", IdentityRole.ADMIN),
    MASTER(0, "/", IdentityRole.MASTER);

    final int uid;
    final String path;
    final IdentityRole role;

    Sender(int uid, String path, IdentityRole role) {
      this.uid = uid;
      this.path = path;
      this.role = role;
    }

    long expectedMovedBytes() {
      return this == MASTER ? UNIT : 0;
    }
  }

  private final ExtentWorld extents = new ExtentWorld(new MemoryStore());
  private final StateFixture fixture = extents.w;
  private long home;
  private Opened file;

  private void start(int level) {
    fixture.raiseLevel(level);
    home = fixture.mkdir(Attr.ROOT, "home");
    file = create("ledger");
    write(file);
  }

  private Opened create(String name) {
    return StateFixture.opened(
        fixture.ask(new Command.Create(home, name, 0644, 1000, 1000, true, "")));
  }

  private void write(Opened target) {
    var chunk = extents.write(target, MIRROR, 0, extents.units(1));
    extents.ask(
        ExtentReply.Committed.class,
        ExtentWorld.commit(target, UNIT, List.of(chunk), List.of(new Edit(0, UNIT, 0, 0))));
  }

  private void snapshot(long directory) {
    extents.ask(
        TreeReply.SnapshotPage.class, new TreeCommand.CreateSnapshot(directory, "s", 1, false, 0));
  }

  /** Prepares a relocation of the file's current bytes. */
  private Relocate relocation(Sender sender) {
    fixture.session = 7;
    fixture.identify(7, new Caller("sender", sender.uid, sender.uid, sender.path, ""), sender.role);
    fixture.open(7);
    Relocate relocate = extents.compact(file.attr().inode(), 0);
    fixture.session = StateFixture.CLIENT;
    return relocate;
  }

  private long moved(Relocate relocate) {
    return ((ExtentReply.Relocated) fixture.client(7, relocate)).bytes();
  }

  @ParameterizedTest
  @EnumSource
  void bytesInASnapshotMoveOnlyForAMaster(Sender sender) {
    start(FeatureLevel.LATEST);
    snapshot(Attr.ROOT);
    assertEquals(sender.expectedMovedBytes(), moved(relocation(sender)));
  }

  @ParameterizedTest
  @EnumSource
  void overwrittenBytesMoveOnlyForAMaster(Sender sender) {
    start(FeatureLevel.LATEST);
    Relocate relocate = relocation(sender);
    write(file); // a reader may have pinned the old version
    assertEquals(sender.expectedMovedBytes(), moved(relocate));
  }

  @ParameterizedTest
  @EnumSource
  void bytesOfADeletedFileMoveOnlyForAMaster(Sender sender) {
    start(FeatureLevel.LATEST);
    snapshot(home);
    Relocate relocate = relocation(sender);
    StateFixture.done(fixture.ask(new Command.Unlink(home, "ledger")));
    assertEquals(sender.expectedMovedBytes(), moved(relocate));
  }

  @ParameterizedTest
  @EnumSource
  void fileThatLeftASnapshottedTreeStaysProtected(Sender sender) {
    start(FeatureLevel.LATEST);
    long old = fixture.mkdir(Attr.ROOT, "old");
    StateFixture.done(fixture.ask(new Command.Rename(home, "ledger", old, "ledger", false, false)));
    snapshot(old);
    StateFixture.done(fixture.ask(new Command.Rename(old, "ledger", home, "ledger", false, false)));
    snapshot(fixture.mkdir(Attr.ROOT, "elsewhere"));
    assertEquals(sender.expectedMovedBytes(), moved(relocation(sender)));
  }

  @ParameterizedTest
  @EnumSource
  void clonedBytesMoveOnlyForAMaster(Sender sender) {
    start(FeatureLevel.LATEST);
    Opened copy = create("copy");
    extents.ask(
        ExtentReply.Cloned.class,
        new ExtentCommand.CloneRange(
            copy.attr().inode(),
            copy.epoch(),
            0,
            file.attr().inode(),
            ExtentCommand.LATEST,
            0,
            UNIT,
            true));
    assertEquals(2 * sender.expectedMovedBytes(), moved(relocation(sender)));
  }

  @ParameterizedTest
  @EnumSource
  void writerMovesTheBytesThatItWroteAfterASnapshot(Sender sender) {
    start(FeatureLevel.LATEST);
    snapshot(home);
    write(file);
    assertEquals(UNIT, moved(relocation(sender)));
  }

  @ParameterizedTest
  @EnumSource
  void guardHoldsInLaterSteps(Sender sender) {
    start(FeatureLevel.LATEST);
    for (long size = UNIT; size < 8 * UNIT; size *= 2) {
      long inode = file.attr().inode();
      fixture.ask(
          new ExtentCommand.CloneRange(
              inode, file.epoch(), size, inode, ExtentCommand.LATEST, 0, size, true));
    }
    int entryBudget = 2;
    fixture.state = new MetadataState(entryBudget);
    assertEquals(8 * sender.expectedMovedBytes(), moved(relocation(sender)));
  }

  @Test
  void snapshotOfAnotherTreeDoesNotHoldTheFile() {
    start(FeatureLevel.LATEST);
    snapshot(fixture.mkdir(Attr.ROOT, "elsewhere"));
    assertEquals(UNIT, moved(relocation(Sender.USER)));
  }

  @Test
  void entriesOfLevel4ReplayWithoutTheGuard() {
    start(4);
    snapshot(home);
    assertEquals(UNIT, moved(relocation(Sender.USER)));
  }
}
