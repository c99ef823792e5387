package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Volumes with rows in a cluster with credentials. Commands come from the job unless a test says
 * otherwise.
 */
final class RowWorld {
  static final long JOB = 10;
  static final long BYTES = 1 << 20;

  final VolumeWorld v;
  final StateFixture w;
  final long directory;

  RowWorld() {
    this(Changes.ENTRY_BUDGET);
  }

  RowWorld(int budget) {
    v = new VolumeWorld(budget);
    w = v.w;
    directory = v.volumes;
    w.session = connect(JOB, new Caller("job", 0, 0, "/", ""), IdentityRole.MASTER);
  }

  long connect(long client, Caller caller, IdentityRole role) {
    w.identify(client, caller, role);
    w.open(client);
    return client;
  }

  static VolumeCommand.Spec spec(String name) {
    return new VolumeCommand.Spec(name, "", "", null, 0, 0);
  }

  VolumeRow change(VolumeCommand command) {
    return v.x.ask(VolumeReply.Changed.class, command).volume();
  }

  VolumeRow create(String name) {
    return change(new VolumeCommand.CreateVolume(spec(name), BYTES));
  }

  VolumeRow cloneOf(long snapshot, String name) {
    return change(new VolumeCommand.CloneVolume(spec(name), snapshot));
  }

  VolumeRow draft(String name) {
    return change(new VolumeCommand.CreateDraft(spec(name), null, null));
  }

  Command snapshotting(VolumeRow volume, String name) {
    return v.freezing(new ExtentCommand.Freeze.File(volume.log(), volume.name() + "@" + name));
  }

  long snapshot(VolumeRow volume, String name) {
    return v.freeze(volume.log(), volume.name() + "@" + name);
  }

  static VolumeCommand renaming(VolumeRow volume, String name) {
    return new VolumeCommand.RenameVolume(volume.id(), volume.state(), volume.name(), name);
  }

  static VolumeCommand removing(VolumeRow volume, VolumeCommand.Disposal disposal) {
    return new VolumeCommand.RemoveVolume(volume.id(), volume.log(), disposal, true);
  }

  /** Makes a log one unit longer. */
  void write(VolumeRow volume) {
    Opened lease =
        v.x.ask(
            Opened.class,
            new AttachmentCommand.LeaseVolume(
                volume.id(), volume.log(), 0, AttachmentCommand.Purpose.WRITE, "test", 0, 0));
    v.x.ask(
        ExtentReply.FilesCommitted.class,
        v.commit(lease, (int) (lease.attr().size() / ExtentWorld.UNIT), 1));
    v.release(lease);
  }

  /** Gives a volume a store, and takes that. */
  StoreCommand.Authority createStore(VolumeRow volume) {
    StateFixture.done(w.ask(new StoreCommand.CreateStore(volume.id(), volume.log())));
    LogState.Base base = content(volume.log()).newest();
    StateFixture.done(w.ask(new StoreCommand.ConfirmBase(volume.log(), base)));
    return take(base.store());
  }

  StoreCommand.Authority take(long store) {
    Command lease = new StoreCommand.LeaseStoreFile(index(store), null, true);
    return new StoreCommand.Authority(store, v.x.ask(Opened.class, lease).epoch());
  }

  long index(long store) {
    return w.tables(t -> new StoreTable(t).file(store, StoreFileRow.Kind.INDEX, 0)).inode();
  }

  long addLane(StoreCommand.Authority job, VolumeRow volume, int lane) {
    Command add = new StoreCommand.AddLane(job, volume.id(), lane);
    return v.x.ask(VolumeReply.StoreFiles.class, add).files().getFirst().row().inode();
  }

  Command announcing(StoreCommand.Authority job, long log, long epoch) {
    long bytes = v.attr(log).size();
    return new StoreCommand.AnnounceBase(
        job, log, content(log).base(), new LogState.Base(job.store(), epoch, 1), BYTES, bytes);
  }

  /** Writes a volume, takes a snapshot, and lets that become an epoch. */
  long absorbed(StoreCommand.Authority job, VolumeRow volume, String name, long epoch) {
    write(volume);
    long snapshot = snapshot(volume, name);
    StateFixture.done(w.ask(announcing(job, snapshot, epoch)));
    return snapshot;
  }

  LogState content(long log) {
    return w.tables(t -> new VolumeTable(t).content(log));
  }

  VolumeRow row(long id) {
    return w.tables(t -> new VolumeTable(t).find(id));
  }

  List<Long> epochs(long store) {
    return LongStream.of(w.tables(t -> new StoreTable(t).epochs(store))).boxed().toList();
  }

  /** The entries of the directory. */
  List<String> names() {
    return w.tables(t -> t.keys(Table.ENTRIES.key(directory), Integer.MAX_VALUE)).stream()
        .map(key -> Keys.name(key, 1))
        .toList();
  }

  /** Checks that the names, the labels and the indexes agree with the rows. */
  void check() {
    w.settle();
    v.x.checkTables();
    var _ = w.tables(this::check);
  }

  private Tables check(Tables t) {
    Map<String, VolumeLabel> labels = new TreeMap<>();
    Set<List<Long>> epochs = new HashSet<>();
    for (VolumeRow volume : t.rows(VolumeRow.class, Table.VOLUMES.key())) {
      labels.put(VolumeFiles.nameOf(volume), new VolumeLabel(volume, null, null));
      addEpochs(volume.content(), volume.id(), epochs);
      for (VolumeSnapshotRow each :
          new VolumeTable(t).snapshots(volume.id(), 0, Integer.MAX_VALUE)) {
        labels.put(
            VolumeFiles.nameOf(volume) + "@" + each.name(), new VolumeLabel(null, each, null));
        addEpochs(each.content(), each.id(), epochs);
      }
    }
    for (StoreFileRow file : t.rows(StoreFileRow.class, Table.STORE_FILES.key())) {
      labels.put(
          VolumeFiles.nameOf(file.store(), file.kind(), file.number()),
          new VolumeLabel(null, null, file));
    }
    labels.forEach((name, label) -> {
      long inode = Inodes.entry(t, directory, name).inode();
      assertArrayEquals(
          RecordCodec.encode(label), t.bytes(Inodes.xattrKey(inode, VolumeLabel.ATTRIBUTE)), name);
    });
    assertEquals(labels.size(), new VolumeTable(t).head().files());
    assertEquals(labels.size(), t.keys(Table.VOLUME_FILES.key(), Integer.MAX_VALUE).size());
    assertEquals(labels.size(), Inodes.existing(t, directory).attr().size(), "files without a row");
    assertEquals(
        epochs,
        t.keys(Table.STORE_EPOCHS.key(), Integer.MAX_VALUE).stream()
            .map(key -> List.of(Keys.number(key, 0), Keys.number(key, 1), Keys.number(key, 2)))
            .collect(Collectors.toSet()));
    return t;
  }

  private static void addEpochs(LogState content, long user, Set<List<Long>> epochs) {
    Stream.of(content.base(), content.newest())
        .filter(base -> base.store() != 0)
        .forEach(base -> epochs.add(List.of(base.store(), base.epoch(), user)));
  }

  static void assertReason(ErrorReason reason, Message reply) {
    assertEquals(
        reason,
        assertInstanceOf(ErrorReply.class, reply, reply::toString).reason(),
        reply::toString);
  }
}
