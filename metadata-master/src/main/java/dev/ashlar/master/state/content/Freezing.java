package dev.ashlar.master.state.content;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.catalog.RowWriter;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.protection.ReplicaGuard;
import dev.ashlar.master.state.snapshot.SnapshotFence;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.ExtentRows.MapTotals;
import dev.ashlar.master.state.table.ExtentRows.PolicyBytes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Freeze;
import dev.ashlar.protocol.message.ExtentCommand.ReplaceSnapshot;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Creates frozen files, which have an {@link Origin} in place of extents, and replaces the content
 * of the snapshots of volumes.
 */
public record Freezing(Changes c, DirectoryEntries names) {
  private static final int MODE = 0600;

  public Message freeze(Freeze m) {
    ExtentEdits.requireCount(m.files().size(), Freeze.MAX_FILES, "files to freeze");
    Inodes.directory(c, m.directory());
    if (!Inodes.isVolumeDirectory(c, m.directory())
        && m.directory() != new VolumeTable(c).head().directory()) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A frozen file must be created in "
              + VolumeFiles.DIRECTORY
              + ", and that must not be a symbolic link");
    }
    UsageLedger.requireCounted(c); // which follows the migration to extents
    List<Attr> sources = m.files().stream().map(file -> source(file.source())).toList();
    ErrorReply waiting = awaitJournals(m.sources());
    if (waiting != null) {
      return waiting;
    }
    List<MasterReply.Entry> created = new ArrayList<>();
    for (int i = 0; i < sources.size(); i++) {
      String name = m.files().get(i).name();
      created.add(new MasterReply.Entry(name, create(m, name, sources.get(i))));
    }
    return new MasterReply.Entries(created, false);
  }

  /** Returns null if the files can be frozen now, and otherwise the reply that asks for a retry. */
  public @Nullable ErrorReply awaitJournals(List<Long> files) {
    List<Long> live = files.stream().filter(id -> !SnapshotIds.isFrozen(id)).toList();
    for (long inode : live) {
      if (Journals.openOf(c, inode) != null) {
        live.forEach(each -> SnapshotFence.raise(c, each));
        return new ErrorReply( // not a refusal, which would undo the fences
            ErrorCode.RETRY,
            "The snapshot waits for the journal of inode " + inode + "; see 'ashlar journal list'");
      }
    }
    for (long inode : live) {
      new LeaseTable(c).requireIdle(inode);
      SnapshotFence.lower(c, inode);
    }
    return null;
  }

  /** The attributes of a named file, which may be in a directory snapshot. */
  private Attr source(long id) {
    Attr file = Inodes.writableFile(c.stored(), id).attr();
    if (file.links() == 0) {
      throw new Refusal(ErrorCode.NOT_FOUND, "inode " + id + ": the file has no name");
    }
    var _ = new ExtentView(c.stored()).readable(id, ExtentCommand.LATEST);
    return file;
  }

  private Attr create(Freeze m, String name, Attr source) {
    VolumeRow volume = new VolumeTable(c).ofFile(source.inode());
    if (volume == null) {
      Command.Mknod node =
          new Command.Mknod(m.directory(), name, MODE, m.uid(), m.gid(), source.policy());
      return freezeInto(new WriterCommands(c, names).mknod(node).attr().inode(), source);
    }
    String prefix = VolumeFiles.nameOf(volume) + "@";
    if (volume.log() != source.inode()
        || volume.transfer() != null
        || !name.startsWith(prefix)
        || m.directory() != new VolumeTable(c).directory()) {
      throw VolumeTable.changed("The volume was renamed or removed");
    }
    return Inodes.existing(c, snapshot(volume, name.substring(prefix.length()), false, null).id())
        .attr();
  }

  /**
   * Takes a snapshot of a volume whose log has no journal. If the store has that state already, the
   * snapshot is absorbed from the start.
   */
  public VolumeSnapshotRow snapshot(
      VolumeRow volume, String name, boolean safety, VolumeSnapshotRow.@Nullable Receipt receipt) {
    new VolumeTable(c).requireSettled(new VolumeTable(c).existing(volume.id()));
    if (!SnapshotNames.isValid(name) || name.equals(ReceiveMarker.NAME)) {
      throw new Refusal(
          ErrorCode.INVALID,
          "The name of a snapshot " + SnapshotNames.RULE + ", and is not " + ReceiveMarker.NAME);
    }
    Attr log = Inodes.existing(c, volume.log()).attr();
    long inode =
        addFile(VolumeFiles.nameOf(volume) + "@" + name, log.uid(), log.gid(), log.policy());
    LogState content = volume.content();
    if (log.size() == content.absorbedBytes() && !content.baseUnknown()) {
      content = content.emptied();
    } else {
      var _ = freezeInto(inode, log);
    }
    VolumeSnapshotRow snapshot =
        new VolumeSnapshotRow(inode, volume.id(), name, content, safety, receipt);
    new RowWriter(c).put(snapshot);
    return snapshot;
  }

  /** Creates an empty file in the directory of the volumes, which the caller gives a row. */
  public long addFile(String name, int uid, int gid, String policy) {
    long directory = new VolumeTable(c).directory();
    Inodes.validName(c, name);
    new ReplicaGuard(c).requireTreeChangeable(directory);
    if (c.entry(directory, name) != null) {
      throw new Refusal(
          ErrorCode.EXISTS, name + " already exists; choose another name or remove it first");
    }
    long inode =
        new WriterCommands(c, names)
            .makeUnnamed(new Command.Mknod(directory, name, MODE, uid, gid, policy));
    names.add(directory, name, inode);
    return inode;
  }

  /** Makes a new file show the present version of another. */
  public Attr freezeInto(long inode, Attr source) {
    InodeRow file = Inodes.existing(c, inode);
    Attr attr = Attrs.content(file.attr(), source.size(), 0, c.nowNs());
    c.putAttr(file, attr);
    FileMap map = FileMap.empty(attr.version());
    FileMap sourceMap = c.fileMap(SnapshotIds.inode(source.inode()));
    if (source.size() > 0 && sourceMap != null) { // otherwise there is nothing to keep
      Origin origin = originOf(source);
      if (Origin.keepers(c, origin.inode()).size() == Origin.MAX_KEEPERS) {
        throw new Refusal(
            ErrorCode.TOO_LARGE,
            "The volume has "
                + Origin.MAX_KEEPERS
                + " snapshots that the maintenance has not processed yet: wait, or remove some");
      }
      origin.store(c, inode);
      map = map.withTotals(totals(source, sourceMap)).withPacked(sourceMap.packed());
    }
    c.fileMaps().put(inode, map);
    return attr;
  }

  /** The file and version that have the extents of a source. */
  private Origin originOf(Attr source) {
    long inode = SnapshotIds.inode(source.inode());
    Origin origin = Origin.of(c, inode, source.version());
    return origin == null
        ? new Origin(inode, source.version(), 0)
        : new Origin(origin.inode(), origin.version(), 0);
  }

  /** Only the latest version has exact totals. An earlier one has the estimate of its snapshot. */
  private MapTotals totals(Attr source, FileMap map) {
    if (source.version() >= map.version() && !map.deleted()) {
      return map.totals();
    }
    ExtentReply.Usage usage = new ExtentView(c.stored()).usage(source);
    return new MapTotals(
        usage.extents(), 0, List.of(new PolicyBytes(source.policy(), usage.allocatedBytes())));
  }

  public Message replace(ReplaceSnapshot m) {
    if (c.lacksRole(IdentityRole.MASTER)) {
      throw new Refusal(ErrorCode.PERMISSION, "Replacing a snapshot needs the master role");
    }
    InodeRow file = Inodes.writableFile(c, m.inode());
    requireReplaceable(file, m);
    Attr source = Inodes.writableFile(c, m.source()).attr();
    new Thawing(c).endOrigin(file.attr());
    Origin content = originOf(source);
    return StepwiseEdit.replace(
        c, ContentChanges.of(m, file, source.size()), content.inode(), content.version());
  }

  /** Empties the file of a snapshot, within this entry if the budget allows. */
  public void empty(long inode) {
    InodeRow file = Inodes.existing(c, inode);
    new WriteAdmission(c).requireUnleased(inode);
    new Thawing(c).endOrigin(file.attr());
    var _ = StepwiseEdit.replace(c, ContentChanges.emptying(file), inode, file.attr().version());
  }

  private void requireReplaceable(InodeRow file, ReplaceSnapshot m) {
    String path = Inodes.path(c, m.inode());
    if (!Inodes.isVolumeDirectory(c, file.parent())
        || VolumeFiles.isLive(file.name())
        || VolumeFiles.isReserved(file.name())) {
      throw new Refusal(ErrorCode.INVALID, path + ": is not a snapshot of a volume");
    }
    if (m.source() == m.inode() || !m.xattr().name().startsWith(VolumeFiles.ATTRIBUTE_PREFIX)) {
      throw new Refusal(
          ErrorCode.INVALID,
          path
              + ": a replacement needs another file, and an attribute that starts with "
              + VolumeFiles.ATTRIBUTE_PREFIX);
    }
    Attributes.requireInitial(c, m.xattr().name(), m.xattr().value());
    if (file.attr().version() != m.expectedVersion()) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          path + ": is at version " + file.attr().version() + ", not " + m.expectedVersion());
    }
    if (c.lease(m.inode()) != null
        || c.isBeingEdited(m.inode())
        || Journals.openOf(c, m.inode()) != null
        || file.attr().links() > 1) {
      throw new Refusal(ErrorCode.CONFLICT, path + ": is open for writing or has a hard link");
    }
  }
}
