package dev.ashlar.master.state.catalog;

import dev.ashlar.master.state.catalog.VolumeTable.FileRow;
import dev.ashlar.master.state.catalog.VolumeTable.Head;
import dev.ashlar.master.state.catalog.VolumeTable.Role;
import dev.ashlar.master.state.lease.ChangeLog;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.PosixReply.ChangeKind;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.StoreRow;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.protocol.message.VolumeUse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Stores the rows of volumes, snapshots and stores, together with their indexes and labels. The
 * caller has checked the change, and creates or removes the files.
 */
public record RowWriter(Changes c) {
  /** The tables that a suspension makes void. */
  private static final List<Table> TABLES =
      List.of(
          Table.VOLUMES,
          Table.VOLUME_USES,
          Table.VOLUME_FILES,
          Table.VOLUME_SNAPSHOTS,
          Table.VOLUME_AGENDA,
          Table.REMOVED_VOLUMES,
          Table.STORES,
          Table.STORE_FILES,
          Table.OWNED_FILES,
          Table.STORE_EPOCHS,
          Table.STORE_MEMBERS,
          Table.LANE_GRANTS,
          Table.GRANT_STATES,
          Table.ATTACHMENTS,
          Table.VOLUME_FENCES);

  private static final byte[] NOTHING = {};

  private VolumeTable volumes() {
    return new VolumeTable(c);
  }

  public void put(VolumeRow volume) {
    VolumeRow old = c.get(VolumeRow.class, Table.VOLUMES.key(volume.id()));
    if (old == null || old.log() != volume.log()) {
      addFile(volume.log(), new FileRow(Role.LOG, volume.id(), NOTHING));
    }
    if (old != null) {
      index(old.id(), old.id(), old.content(), false);
      if (old.log() != volume.log()) {
        removeFile(old.log());
      }
    }
    c.put(Table.VOLUMES.key(volume.id()), volume);
    index(volume.id(), volume.id(), volume.content(), true);
    setMember(Table.REMOVED_VOLUMES.key(volume.id()), volume.state() == VolumeRow.State.REMOVED);
    label(volume.log(), new VolumeLabel(volume, null, null));
    notifyWatchers(volume.log());
  }

  /** The volume must have no snapshots left. */
  public void delete(VolumeRow volume) {
    long id = volume.id();
    Invariant.check(
        volumes().snapshots(id, 0, 1).isEmpty(),
        () -> "Volume " + id + " is to be deleted before its snapshots");
    new StoreTable(c).filesOf(id).forEach(file -> put(file.ownedBy(id, volume.name())));
    index(id, id, volume.content(), false);
    for (Table table :
        List.of(Table.VOLUMES, Table.VOLUME_USES, Table.REMOVED_VOLUMES, Table.VOLUME_FENCES)) {
      c.delete(table.key(id));
    }
    c.deleteAll(Table.LANE_GRANTS.key(id));
    c.deleteAll(Table.GRANT_STATES.key(id));
    c.deleteAll(Table.ATTACHMENTS.key(id));
    removeFile(volume.log());
  }

  public void put(VolumeRow volume, VolumeUse use) {
    c.put(Table.VOLUME_USES.key(volume.id()), use);
    notifyWatchers(volume.log());
  }

  public void put(VolumeSnapshotRow snapshot) {
    byte[] key = Table.VOLUME_SNAPSHOTS.key(snapshot.volume(), snapshot.id());
    VolumeSnapshotRow old = c.get(VolumeSnapshotRow.class, key);
    if (old == null) {
      addFile(snapshot.id(), new FileRow(Role.SNAPSHOT, snapshot.volume(), NOTHING));
    } else {
      index(old.volume(), old.id(), old.content(), false);
    }
    c.put(key, snapshot);
    index(snapshot.volume(), snapshot.id(), snapshot.content(), true);
    setMember(
        Table.VOLUME_AGENDA.key(snapshot.volume(), snapshot.id()),
        snapshot.safety()
            || snapshot.content().announced() != null
            || Inodes.existing(c, snapshot.id()).attr().size() > 0);
    label(snapshot.id(), new VolumeLabel(null, snapshot, null));
  }

  public void delete(VolumeSnapshotRow snapshot) {
    index(snapshot.volume(), snapshot.id(), snapshot.content(), false);
    c.delete(Table.VOLUME_SNAPSHOTS.key(snapshot.volume(), snapshot.id()));
    c.delete(Table.VOLUME_AGENDA.key(snapshot.volume(), snapshot.id()));
    c.deleteAll(Table.ATTACHMENTS.key(snapshot.id()));
    removeFile(snapshot.id());
  }

  /** Changes the state of the log of a volume or of a snapshot. */
  public void putContent(long log, LogState content) {
    VolumeRow volume = volumes().ofFile(log);
    if (volume != null && volume.log() == log) {
      put(volume.withLog(log, content));
    } else {
      put(volumes().existingSnapshot(log).withContent(content));
    }
  }

  public void put(StoreRow store) {
    c.put(Table.STORES.key(store.id()), store);
  }

  public void put(StoreFileRow file) {
    byte[] key = StoreTable.key(file.store(), file.kind(), file.number());
    StoreFileRow old = c.get(StoreFileRow.class, key);
    if (old == null) {
      addFile(file.inode(), new FileRow(Role.STORE_FILE, 0, key));
    } else {
      c.delete(Table.OWNED_FILES.key(old.volume(), old.inode()));
    }
    c.put(key, file);
    setMember(
        Table.OWNED_FILES.key(file.volume(), file.inode()),
        file.volume() != 0 && file.volumeName().isEmpty());
    label(file.inode(), new VolumeLabel(null, null, file));
  }

  public void delete(StoreFileRow file) {
    c.delete(StoreTable.key(file.store(), file.kind(), file.number()));
    c.delete(Table.OWNED_FILES.key(file.volume(), file.inode()));
    removeFile(file.inode());
  }

  /** Makes all rows void, because a transfer is about to change their files. */
  public void suspend() {
    Head head = volumes().head();
    c.put(Table.VOLUME_HEAD.key(), new Head(head.directory(), head.files(), true));
  }

  /**
   * Deletes suspended rows as far as the budget reaches, and ends the suspension after the last.
   */
  public void dropSuspended() {
    if (volumes().head().suspended()
        && c.forEachKey(Table.VOLUMES.key(), this::dropCarryingFences)
        && TABLES.stream().allMatch(table -> c.forEachKey(table.key(), c::delete))) {
      c.delete(Table.VOLUME_HEAD.key());
    }
  }

  /** The content is replaced as by a rollback, so a writer that has not left is fenced too. */
  private void dropCarryingFences(byte[] key) {
    VolumeRow volume = Objects.requireNonNull(c.get(VolumeRow.class, key));
    List<AttachmentRow.Fence> fences = new ArrayList<>(new AttachmentTable(c).fences(volume.id()));
    for (String client : volumes().use(volume.id()).writer().clients()) {
      if (fences.stream().noneMatch(fence -> fence.client().equals(client))) {
        fences.add(new AttachmentRow.Fence(client, c.nowNs() / 1_000_000));
      }
    }
    if (volume.state() == VolumeRow.State.LIVE && !fences.isEmpty()) {
      c.put(Table.CARRIED_FENCES.key(volume.name()), new AttachmentTable.Fences(fences));
    }
    c.delete(key);
  }

  /** Gives a volume that has got a row again the fences that it had before a transfer. */
  public void restoreFences(VolumeRow volume) {
    byte[] key = Table.CARRIED_FENCES.key(volume.name());
    byte[] fences = c.bytes(key);
    if (fences != null && volume.state() == VolumeRow.State.LIVE) {
      c.put(Table.VOLUME_FENCES.key(volume.id()), fences);
      c.delete(key);
    }
  }

  /** Lets the gateways that watch the directory know that something about a file has changed. */
  public void notifyWatchers(long inode) {
    ChangeLog.record(
        c, c.owner().client(), new ChangeLog.Event(ChangeKind.ATTRIBUTES, inode), List.of());
  }

  private void addFile(long inode, FileRow row) {
    c.put(Table.VOLUME_FILES.key(inode), row);
    count(1);
  }

  private void removeFile(long inode) {
    c.delete(Table.VOLUME_FILES.key(inode));
    count(-1);
  }

  private void count(int files) {
    long total = volumes().head().files() + files;
    c.put(Table.VOLUME_HEAD.key(), new Head(total == 0 ? 0 : volumes().directory(), total, false));
  }

  private void index(long volume, long user, LogState content, boolean present) {
    for (LogState.Base base : List.of(content.base(), content.newest())) {
      if (base.store() != 0) {
        setMember(Table.STORE_MEMBERS.key(base.store(), volume, user), present);
        setMember(
            Table.STORE_EPOCHS.key(
                base.store(), content.baseUnknown() ? StoreTable.ANY_EPOCH : base.epoch(), user),
            present);
      }
    }
  }

  private void setMember(byte[] key, boolean member) {
    if (member) {
      c.put(key, NOTHING);
    } else {
      c.delete(key);
    }
  }

  private void label(long inode, VolumeLabel label) {
    c.put(Inodes.xattrKey(inode, VolumeLabel.ATTRIBUTE), label);
    Inodes.noteChange(c, inode);
  }
}
