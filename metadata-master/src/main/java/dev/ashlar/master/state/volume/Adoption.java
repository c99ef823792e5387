package dev.ashlar.master.state.volume;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.catalog.RowWriter;
import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.content.Freezing;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.previous.PreviousGateways;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.StoreRow;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.protocol.message.VolumeUse;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Makes rows for the files that an earlier release or a transfer has left in the directory of the
 * volumes.
 */
record Adoption(Changes c, DirectoryEntries names) {
  private VolumeTable volumes() {
    return new VolumeTable(c);
  }

  /** Returns the directory, unless a transfer or a restore may still change it. */
  private long requireQuiet() {
    long directory = volumes().directory();
    for (long at = directory; at != 0; at = Inodes.existing(c, at).parent()) {
      c.reads().requireWithinLimit();
      PosixCommand.LockRange tree =
          new PosixCommand.LockRange(ReceiveMarker.TREE_LOCK_START, Long.MAX_VALUE, true);
      if (LockTable.conflict(c, 0, new PosixCommand.LockKey(at, false, 0), List.of(tree)) != null) {
        throw new Refusal(
            ErrorCode.CONFLICT, VolumeFiles.DIRECTORY + " is being restored or received");
      }
    }
    return directory;
  }

  private long requireUnsuspended() {
    if (volumes().head().suspended()) {
      throw new Refusal(ErrorCode.CONFLICT, "The rows of the volumes are suspended");
    }
    return requireQuiet();
  }

  void dropSuspended() {
    var _ = requireQuiet();
    new RowWriter(c).dropSuspended();
  }

  private InodeRow stray(long inode) {
    InodeRow file = Inodes.writableFile(c, inode);
    if (volumes().file(inode) != null || file.attr().links() == 0) {
      throw VolumeTable.changed("inode " + inode + " was converted or removed");
    }
    return file;
  }

  void adopt(StoreCommand.AdoptStore m) {
    long directory = requireUnsuspended();
    StoreTable stores = new StoreTable(c);
    StoreRow old = stores.find(m.store().id());
    if (old == null
        ? m.files().isEmpty()
        : old.state() == StoreRow.State.READY || old.state() == StoreRow.State.COPYING) {
      throw VolumeTable.changed("The store was converted");
    }
    requireFew(m.files());
    RowWriter rows = new RowWriter(c);
    for (StoreFileRow file : m.files()) {
      var _ = stray(file.inode());
      String name = VolumeFiles.nameOf(m.store().id(), file.kind(), file.number());
      EntryRow entry = c.entry(directory, name);
      if (stores.file(m.store().id(), file.kind(), file.number()) != null
          || (entry != null && entry.inode() != file.inode())) {
        throw new Refusal(ErrorCode.EXISTS, name + " exists twice");
      }
      if (entry == null) {
        names.add(directory, name, file.inode());
      }
      new LeaseTable(c).end(file.inode());
      // An earlier release gave it the owner and the mode of a volume.
      var _ =
          new Attributes(c)
              .set(
                  new Command.SetAttr(
                      file.inode(),
                      Command.SetAttr.MODE | Command.SetAttr.UID | Command.SetAttr.GID,
                      0600,
                      0,
                      0,
                      0,
                      0));
      byte[] label = Inodes.xattrKey(file.inode(), VolumeLabel.ATTRIBUTE);
      byte[] copied = c.bytes(label);
      rows.put(
          new StoreFileRow(
              file.inode(), m.store().id(), file.kind(), file.number(), 0, file.volumeName()));
      if (copied != null) { // only it tells a later job whose writes the file has
        c.put(label, copied);
      }
    }
    if (m.store().state() == StoreRow.State.READY) { // no label keeps the id of another cluster
      stores.files(m.store().id(), Integer.MAX_VALUE).stream()
          .filter(file -> file.volume() == 0)
          .forEach(rows::put);
    }
    rows.put(m.store());
  }

  private static void requireFew(List<?> items) {
    if (items.size() > StoreCommand.MAX_ITEMS) {
      throw new Refusal(
          ErrorCode.TOO_LARGE, "A command can convert " + StoreCommand.MAX_ITEMS + " files");
    }
  }

  void adopt(StoreCommand.AdoptVolume m) {
    long directory = requireUnsuspended();
    requireFew(m.snapshots());
    RowWriter rows = new RowWriter(c);
    PreviousGateways previous = new PreviousGateways(c, names);
    VolumeRow known = volumes().ofFile(m.volume().log());
    VolumeRow volume = known != null ? known : adopt(m.volume(), m.snapshots());
    boolean served = previous.isServed(volume.log());
    for (VolumeSnapshotRow each : m.snapshots()) {
      var _ = stray(each.id());
      requireStore(each.content());
      new VolumeMoves(c, names).moveFile(each.id(), VolumeFiles.nameOf(volume) + "@" + each.name());
      served |= previous.isServed(each.id());
      previous.dropAttributes(each.id());
      rows.put(
          new VolumeSnapshotRow(
              each.id(), volume.id(), each.name(), each.content(), each.safety(), each.receipt()));
    }
    if (known != null) {
      return;
    }
    if (m.snapshots().size() < StoreCommand.MAX_ITEMS) {
      requireAllListed(directory, volume);
    }
    for (long inode : m.ownFiles()) {
      StoreFileRow file = new StoreTable(c).file(inode);
      if (file != null && file.volume() == 0) {
        rows.put(file.ownedBy(volume.id(), ""));
      }
    }
    rows.restoreFences(volume);
    rows.put(volume, VolumeUse.NONE.withPreviousRelease(true));
    if (!served) {
      previous.retire(volume);
    }
  }

  private VolumeRow adopt(VolumeRow found, List<VolumeSnapshotRow> snapshots) {
    requireStore(found.content());
    VolumeRow volume;
    do { // a copy of the directory has names with the ids of another cluster
      volume =
          new VolumeRow(
              c.counters().nextInode(),
              found.name(),
              found.state(),
              found.log(),
              found.content(),
              found.settings(),
              originOf(found),
              found.state() == VolumeRow.State.REMOVED ? found.removal() : null,
              null);
    } while (c.entry(
            volumes().directory(),
            VolumeFiles.nameOf(volume.movedTo("", VolumeRow.State.REMOVED, null)))
        != null);
    if (found.log() == 0 && !snapshots.isEmpty()) {
      Attr model = stray(snapshots.getFirst().id()).attr();
      volume =
          volume.withLog(
              new Freezing(c, names)
                  .addFile(found.name(), model.uid(), model.gid(), model.policy()),
              found.content());
    } else if (found.state() != VolumeRow.State.LIVE) {
      new VolumeMoves(c, names)
          .moveFile(stray(found.log()).attr().inode(), VolumeFiles.nameOf(volume));
    } else if (!stray(found.log()).name().equals(found.name())) {
      throw VolumeTable.changed("'" + found.name() + "' was renamed");
    }
    new RowWriter(c).put(volume);
    return volume;
  }

  private void requireStore(LogState content) {
    for (LogState.Base base : List.of(content.base(), content.newest())) {
      if (base.store() != 0 && new StoreTable(c).find(base.store()) == null) {
        throw new Refusal(ErrorCode.CONFLICT, "The store of the volume has not been converted");
      }
    }
  }

  /** A snapshot that was taken since the listing would keep no epoch. */
  private void requireAllListed(long directory, VolumeRow volume) {
    String prefix = VolumeFiles.nameOf(volume) + "@";
    byte[] entries = Table.ENTRIES.key(directory, prefix);
    for (Found<EntryRow> entry :
        c.page(EntryRow.class, entries, entries, 2 * StoreCommand.MAX_ITEMS)) {
      String name = Keys.name(entry.key(), 1).substring(prefix.length());
      if (SnapshotNames.isValid(name)
          && !name.equals(ReceiveMarker.NAME)
          && volumes().file(entry.row().inode()) == null
          && Inodes.existing(c, entry.row().inode()).attr().nodeType() == NodeType.FILE) {
        throw VolumeTable.changed("'" + prefix + name + "' was created");
      }
    }
  }

  /** A later volume of the origin's name has another store. */
  private VolumeRow.@Nullable Origin originOf(VolumeRow clone) {
    VolumeRow.Origin origin = clone.origin();
    if (origin == null) {
      return null;
    }
    VolumeRow source = volumes().ofEntry(origin.volumeName());
    long id =
        source != null && source.content().newest().store() == clone.content().newest().store()
            ? source.id()
            : 0;
    return new VolumeRow.Origin(id, origin.volumeName(), origin.snapshot());
  }
}
