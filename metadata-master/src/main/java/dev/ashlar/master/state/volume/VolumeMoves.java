package dev.ashlar.master.state.volume;

import dev.ashlar.master.state.access.VolumeRights;
import dev.ashlar.master.state.catalog.RowWriter;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.protection.ReplicaGuard;
import dev.ashlar.master.state.snapshot.ProtectionCommands;
import dev.ashlar.master.state.snapshot.Schedules;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.ReplicaRow;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.internal.volume.VolumeRefusals;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import java.util.List;

/** Renames and deletes volumes. The files of their snapshots follow in bounded steps. */
public record VolumeMoves(Changes c, DirectoryEntries names) {
  /** The part of the budget that one snapshot takes. */
  private static final int SNAPSHOT_COST = 4;

  private VolumeTable volumes() {
    return new VolumeTable(c);
  }

  /** Refuses unless a new volume can have a name. */
  void requireFree(String name) {
    if (!SnapshotNames.isValid(name)) {
      throw new Refusal(ErrorCode.INVALID, "The name of a volume " + SnapshotNames.RULE);
    }
    long directory = volumes().directory();
    if (c.entry(directory, name) != null) {
      throw new Refusal(
          ErrorCode.EXISTS,
          "Volume " + name + " already exists; choose another name or remove it first");
    }
    byte[] snapshots = Table.ENTRIES.key(directory, name + "@");
    for (Found<EntryRow> found : c.page(EntryRow.class, snapshots, snapshots, 2)) {
      VolumeRow former = volumes().ofFile(found.row().inode());
      if (former != null) {
        volumes().requireSettled(former);
      } else if (!Keys.name(found.key(), 1).equals(name + "@" + ReceiveMarker.NAME)) {
        throw new Refusal(
            ErrorCode.EXISTS,
            Keys.name(found.key(), 1)
                + " of an earlier volume still exists; choose another name or remove it first");
      }
    }
  }

  VolumeRow rename(VolumeCommand.RenameVolume m) {
    VolumeRow volume = volumes().existing(m.volume());
    VolumeRow.Removal removal = volume.removal();
    if (volume.state() != m.from()
        || m.from() == VolumeRow.State.DRAFT
        || !volume.name().equals(m.oldName())) {
      throw VolumeTable.changed("The volume was renamed or removed");
    }
    requireFree(m.name());
    new ReplicaGuard(c).requireChangeable(volumes().directory(), m.name());
    byte[] schedule = removal == null ? release(volume) : removal.schedule();
    VolumeRow renamed = move(volume, volume.movedTo(m.name(), VolumeRow.State.LIVE, null));
    Schedules.restore(c, volumes().directory(), m.name(), schedule);
    return renamed;
  }

  VolumeRow remove(VolumeCommand.RemoveVolume m) {
    if (m.disposal() == VolumeCommand.Disposal.DISCARD) {
      return discard(
          volumes().require(m.volume(), m.log(), VolumeRow.State.REMOVED, VolumeRow.State.DRAFT));
    }
    VolumeRow volume = volumes().require(m.volume(), m.log(), VolumeRow.State.LIVE);
    if (m.disposal() == VolumeCommand.Disposal.DELETE_COPY) {
      endRole(volume);
    }
    byte[] schedule = release(volume);
    if (!m.withSnapshots()) {
      requireNoSnapshots(volume);
    }
    if (m.disposal() != VolumeCommand.Disposal.KEEP) {
      return discard(volume);
    }
    Caller caller = c.caller();
    long nowMs = c.nowNs() / 1_000_000;
    VolumeRow.Removal removal =
        caller == null
            ? new VolumeRow.Removal(nowMs, "", "", 0, schedule)
            : new VolumeRights(c, caller).removal(nowMs, schedule);
    return move(volume, volume.movedTo(volume.name(), VolumeRow.State.REMOVED, removal));
  }

  /** Deletes a volume that nothing uses or protects. */
  VolumeRow discard(VolumeRow volume) {
    return move(volume, volume.movedTo(volume.name(), VolumeRow.State.DELETING, volume.removal()));
  }

  private void endRole(VolumeRow copy) {
    long directory = volumes().directory();
    ReplicaRow role = ReplicaRow.of(c, new ReplicaRow.Subject(directory, copy.name()));
    if (role.role() != ReplicaState.Role.COPY) {
      throw new Refusal(ErrorCode.CONFLICT, "Volume " + copy.name() + " is no longer a copy");
    }
    new ProtectionCommands(c)
        .release(new ProtectionRow.Target(directory, role.round()), role.holder());
  }

  /** Checks that a live volume can give up its name, and returns the schedule that it had. */
  private byte[] release(VolumeRow volume) {
    new ReplicaGuard(c).requireChangeable(volumes().directory(), volume.name());
    new Writers(c, names, volume).suspend();
    for (byte[] key : c.keys(volumes().protectionsOf(volume), 1)) {
      ProtectionGuard.requireRemovable(c, ProtectionRow.Target.of(key));
    }
    // Its unfinished transfer has its data, and would pass to the next volume of this name.
    VolumeRow transfer = volumes().ofEntry(volume.name() + "@" + ReceiveMarker.NAME);
    if (transfer != null) {
      var _ = discard(transfer);
    }
    return Schedules.take(c, volumes().directory(), volume.name());
  }

  private void requireNoSnapshots(VolumeRow volume) {
    List<VolumeSnapshotRow> snapshots = volumes().snapshots(volume.id(), 0, Changes.ENTRY_BUDGET);
    for (VolumeSnapshotRow snapshot : snapshots) {
      if (!snapshot.safety() || snapshots.size() == Changes.ENTRY_BUDGET) {
        throw new Refusal(
            ErrorCode.NOT_EMPTY, VolumeRefusals.hasSnapshots(volume.name(), snapshot.name()));
      }
    }
  }

  /** Gives a volume its next name and state. */
  VolumeRow move(VolumeRow volume, VolumeRow next) {
    volumes().requireSettled(volume);
    new ReplicaGuard(c).requireTreeChangeable(volumes().directory());
    new LeaseTable(c).end(volume.log());
    moveFile(volume.log(), VolumeFiles.nameOf(next));
    new RowWriter(c).put(next);
    moveSnapshots(new Continuation.MoveSnapshots(volume.id(), 0));
    return next;
  }

  /** Does one step. */
  public void moveSnapshots(Continuation.MoveSnapshots step) {
    VolumeRow volume = volumes().find(step.volume());
    if (volume == null) {
      return; // a transfer has suspended the rows
    }
    RowWriter rows = new RowWriter(c);
    int limit = Math.max(1, c.budget() / SNAPSHOT_COST);
    List<VolumeSnapshotRow> snapshots = volumes().snapshots(volume.id(), step.after(), limit);
    boolean deletes = volume.state() == VolumeRow.State.DELETING;
    for (VolumeSnapshotRow snapshot : snapshots) {
      if (deletes) {
        rows.delete(snapshot);
        removeFile(snapshot.id());
      } else {
        moveFile(snapshot.id(), VolumeFiles.nameOf(volume) + "@" + snapshot.name());
      }
    }
    boolean more = snapshots.size() == limit;
    rows.put(volume, volumes().use(volume.id()).withMoving(more));
    if (more) {
      c.continueLater(new Continuation.MoveSnapshots(volume.id(), snapshots.getLast().id()));
    } else if (deletes) {
      rows.delete(volume);
      removeFile(volume.log());
    }
  }

  /** Gives a file another name in the directory, unless that is taken. */
  void moveFile(long inode, String name) {
    InodeRow file = Inodes.existing(c, inode);
    long directory = volumes().directory();
    if (c.entry(directory, name) == null) {
      names.move(
          file.parent(), file.name(), new EntryRow(inode, file.attr().type()), directory, name);
    }
  }

  /** Removes the first name of a file. */
  void removeFile(long inode) {
    InodeRow file = Inodes.existing(c, inode);
    names.remove(file.parent(), file.name(), new EntryRow(inode, file.attr().type()));
  }

  /**
   * Removes the snapshot or the unfinished transfer that has a name. Returns false for other
   * entries.
   */
  public boolean tryUnlink(Command.Unlink m) {
    EntryRow entry = Inodes.entryIfValid(c, m.parent(), m.name());
    VolumeRow volume =
        entry == null || m.parent() != volumes().head().directory()
            ? null
            : volumes().ofFile(entry.inode());
    if (entry == null || volume == null || LockTable.holdsTree(c, m.parent())) {
      return false;
    }
    VolumeSnapshotRow snapshot = volumes().snapshot(entry.inode());
    if (snapshot != null) {
      ProtectionGuard.requireRemovable(c, new ProtectionRow.Target(m.parent(), m.name()));
      new RowWriter(c).delete(snapshot);
      names.remove(m.parent(), m.name(), entry);
    } else if (volume.transfer() != null) {
      var _ = discard(volume);
    }
    return snapshot != null || volume.transfer() != null;
  }
}
