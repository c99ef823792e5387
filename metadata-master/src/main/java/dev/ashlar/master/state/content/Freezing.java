package dev.ashlar.master.state.content;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.Journals;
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
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Freeze;
import dev.ashlar.protocol.message.ExtentCommand.ReplaceSnapshot;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Creates frozen files, which have an {@link Origin} in place of extents, and replaces the content
 * of the snapshots of volumes.
 */
public record Freezing(Changes c, DirectoryEntries names) {
  private static final int MODE = 0600;

  public Message freeze(Freeze m) {
    ExtentEdits.requireCount(m.files().size(), Freeze.MAX_FILES, "files to freeze");
    Inodes.directory(c, m.directory());
    if (!Inodes.isVolumeDirectory(c, m.directory())) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A frozen file must be created in "
              + VolumeFiles.DIRECTORY
              + ", and that must not be a symbolic link");
    }
    UsageLedger.requireCounted(c); // which follows the migration to extents
    List<Attr> sources = m.files().stream().map(file -> source(file.source())).toList();
    List<Long> live = m.sources().stream().filter(id -> !SnapshotIds.isFrozen(id)).toList();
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
    List<MasterReply.Entry> created = new ArrayList<>();
    for (int i = 0; i < sources.size(); i++) {
      String name = m.files().get(i).name();
      created.add(new MasterReply.Entry(name, create(m, name, sources.get(i))));
    }
    return new MasterReply.Entries(created, false);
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
    Command.Mknod node =
        new Command.Mknod(m.directory(), name, MODE, m.uid(), m.gid(), source.policy());
    long inode = new WriterCommands(c, names).mknod(node).attr().inode();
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
    if (Origin.isFrozen(c, m.inode())) {
      Origin old = Objects.requireNonNull(Origin.of(c, m.inode()));
      new Origin(old.inode(), old.version(), m.expectedVersion() + 1).store(c, m.inode());
      FileMap map = Objects.requireNonNull(c.fileMap(m.inode()));
      c.fileMaps().put(m.inode(), map.withTotals(MapTotals.EMPTY));
    }
    Origin content = originOf(source);
    return StepwiseEdit.replace(
        c, ContentChanges.of(m, file, source.size()), content.inode(), content.version());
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
