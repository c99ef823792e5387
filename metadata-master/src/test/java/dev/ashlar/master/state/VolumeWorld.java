package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static dev.ashlar.master.state.StateFixture.done;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentCommand.Freeze;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import java.util.List;

/** An {@link ExtentWorld} with the directory of the volumes, by default at the newest level. */
final class VolumeWorld {
  static final String STUB = ReservedNames.BASE_ATTRIBUTE;

  final ExtentWorld x = new ExtentWorld(new MemoryStore());
  final StateFixture w = x.w;
  final long volumes;

  VolumeWorld() {
    this(Changes.ENTRY_BUDGET);
  }

  VolumeWorld(int budget) {
    this(budget, FeatureLevel.LATEST);
  }

  /** The level of 0.7.0, at which a volume is a convention of file names. */
  static VolumeWorld withoutRows(int budget) {
    return new VolumeWorld(budget, OldLevel.VOLUME_STORES);
  }

  private VolumeWorld(int budget, int level) {
    w.raiseLevel(level);
    w.state = new MetadataState(budget);
    volumes = w.mkdir(Attr.ROOT, ".volumes");
  }

  /** Creates a file with one extent for each of its units. */
  long file(String name, int units) {
    long inode = w.touch(volumes, name);
    for (int unit = 0; unit < units; unit++) {
      write(inode, unit, 1);
    }
    return inode;
  }

  void write(long inode, int firstUnit, int units) {
    Opened lease = lease(inode);
    x.ask(ExtentReply.FilesCommitted.class, commit(lease, firstUnit, units));
    release(lease);
  }

  CommitFiles commit(Opened lease, int firstUnit, int units) {
    return ExtentWorld.commit(
        lease,
        Math.max(lease.attr().size(), (firstUnit + units) * UNIT),
        List.of(x.write(lease, ExtentWorld.MIRROR, 0, x.units(units))),
        List.of(new Edit(firstUnit * UNIT, units * UNIT, 0, 0)),
        null);
  }

  Opened lease(long inode) {
    return StateFixture.opened(w.ask(new Command.AcquireLease(inode)));
  }

  void release(Opened lease) {
    done(w.ask(new Command.ReleaseLease(lease.attr().inode(), lease.epoch())));
  }

  long cloneOf(long source, String name) {
    Opened lease = w.create(volumes, name);
    x.ask(ExtentReply.Cloned.class, cloning(lease, source));
    release(lease);
    return lease.attr().inode();
  }

  Command cloning(Opened lease, long source) {
    long size = attr(source).size();
    return new ExtentCommand.CloneRange(
        lease.attr().inode(), lease.epoch(), 0, source, ExtentCommand.LATEST, 0, size, true);
  }

  Freeze freezing(Freeze.File... files) {
    return new Freeze(volumes, 0, 0, List.of(files));
  }

  long freeze(long source, String name) {
    Freeze command = freezing(new Freeze.File(source, name));
    return x.ask(MasterReply.Entries.class, command).entries().getFirst().attr().inode();
  }

  Command replacing(long inode, long source) {
    return new ExtentCommand.ReplaceSnapshot(
        inode, attr(inode).version(), source, new CommitFiles.Xattr(STUB, "1 2".getBytes(UTF_8)));
  }

  /** Replaces the content of a snapshot with one new unit. */
  void replace(long inode) {
    StateFixture.attr(w.ask(replacing(inode, file("stub", 1))));
    unlink("stub");
  }

  void unlink(String name) {
    done(w.ask(new Command.Unlink(volumes, name)));
  }

  void lock(String name) {
    done(w.ask(new TreeCommand.LockSnapshot(volumes, name, 86_400_000, ClockReading.NONE)));
  }

  TreeReply.Snapshot snapshot(String name) {
    Command create = new TreeCommand.CreateSnapshot(volumes, name, 1, true, 0);
    return x.ask(TreeReply.SnapshotPage.class, create).snapshots().getFirst();
  }

  Attr attr(long inode) {
    return w.tables(t -> Inodes.existing(t, inode).attr());
  }

  long[] read(long inode) {
    return x.read(inode, ExtentCommand.LATEST, (int) (attr(inode).size() / UNIT), 3);
  }
}
