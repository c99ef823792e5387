package dev.ashlar.master.state.namespace;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.bucket.VersionedKey;
import dev.ashlar.master.state.file.Directories;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.quota.DirectorySettings;
import dev.ashlar.master.state.snapshot.SafetySnapshots;
import dev.ashlar.master.state.snapshot.Schedules;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.version.FileVersion;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand.UnlinkStoreFiles;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.AttrReply;
import dev.ashlar.protocol.message.MasterReply.Done;

/**
 * Applies the namespace commands with POSIX semantics. Each method validates everything before it
 * changes anything.
 */
public record Namespace(Changes c, DirectoryEntries names) {
  private static final int MAX_FENCE_XATTRS = 4;

  /** Longest target of a symbolic link in bytes, as on Linux. */
  private static final int MAX_TARGET_BYTES = 4095;

  /**
   * Unlike {@link Directories}, it applies the limit on keys, which old versions are exempt from.
   */
  public AttrReply mkdirForClient(Command.Mkdir m) {
    var _ = new Directories(c, names).requireFreeName(m.parent(), m.name());
    VersionedKey.requireDirectoryAllowed(c, m.parent(), m.name());
    return new Directories(c, names).mkdir(m);
  }

  public MasterReply symlink(Command.Symlink s) {
    InodeRow parent = new Directories(c, names).requireFreeName(s.parent(), s.name());
    int bytes = FileNames.toBytes(s.target()).length;
    if (bytes == 0 || !Inodes.isStorable(c, s.target())) {
      throw new Refusal(
          ErrorCode.INVALID, "The target of a symbolic link must not be empty nor contain NUL");
    }
    if (bytes > MAX_TARGET_BYTES) {
      throw new Refusal(
          ErrorCode.NAME_TOO_LONG,
          "A link target of "
              + bytes
              + " bytes is too long: at most "
              + MAX_TARGET_BYTES
              + " are allowed");
    }
    long inode = c.counters().nextInode();
    c.putInode(
        new InodeRow(
            Attrs.fresh(
                inode,
                FileType.SYMLINK,
                0777,
                s.uid(),
                Attrs.group(parent.attr(), s.gid()),
                0,
                bytes,
                "",
                c.nowNs()),
            0,
            "",
            s.target()));
    names.add(s.parent(), s.name(), inode);
    return attr(inode);
  }

  public MasterReply hardLink(Command.HardLink h) {
    InodeRow row = Inodes.existing(c, h.inode());
    if (row.attr().isDirectory()) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          Inodes.path(c, h.inode()) + ": a directory cannot have a second name");
    }
    if (row.attr().links() == 0
        && !(c.level() >= OldLevel.UNNAMED_FILES && Holds.isHeld(c, h.inode()))) {
      throw new Refusal(
          ErrorCode.NOT_FOUND,
          "inode " + h.inode() + ": a staged file gets its name from a commit");
    }
    new Directories(c, names).requireFreeName(h.parent(), h.name());
    VersionedMove.link(c, names, row, h);
    return attr(h.inode());
  }

  public MasterReply unlink(Command.Unlink u) {
    EntryRow entry = requireEntry(u.parent(), u.name());
    if (entry.type() == FileType.DIRECTORY) {
      throw new Refusal(
          ErrorCode.IS_DIRECTORY, Inodes.path(c, u.parent(), u.name()) + ": is a directory");
    }
    ProtectionGuard.requireChangeable(c, u.parent(), u.name());
    VersionedKey key = VersionedKey.find(c, u.parent(), u.name());
    if (key != null) {
      key.requireRecoverable(entry);
    }
    if (key == null || !FileVersion.hide(key, names)) {
      names.remove(u.parent(), u.name(), entry);
    }
    return new Done();
  }

  /** A refusal of a later name rolls back the earlier ones. */
  public MasterReply unlinkStoreFiles(UnlinkStoreFiles m) {
    if (m.names().isEmpty()
        || m.names().size() > UnlinkStoreFiles.MAX_NAMES
        || !m.names().stream().allMatch(VolumeFiles::isReserved)) {
      throw new Refusal(
          ErrorCode.INVALID,
          "The command needs 1 to " + UnlinkStoreFiles.MAX_NAMES + " names of a store's files");
    }
    if (Inodes.directory(c, m.directory()).attr().version() != m.expectedVersion()) {
      throw new Refusal(
          ErrorCode.CONFLICT, Inodes.path(c, m.directory()) + ": has changed since it was listed");
    }
    for (Command.Unlink each : m.unlinks()) {
      TreeGuard.run(c, tree -> tree.requireRoomAfterUnlink(each.parent(), each.name()));
      var _ = unlink(each);
    }
    return attr(m.directory());
  }

  public MasterReply detach(Command.Detach d) {
    EntryRow link = Inodes.entryIfValid(c, d.link().parent(), d.link().name());
    if (link == null || link.inode() != d.expected() || link.type() != FileType.SYMLINK) {
      throw new Refusal(ErrorCode.CONFLICT, "The attachment has already ended");
    }
    if (d.xattrs().size() > MAX_FENCE_XATTRS
        || !d.xattrs().stream().allMatch(x -> x.name().startsWith(VolumeFiles.ATTRIBUTE_PREFIX))) {
      throw new Refusal(ErrorCode.INVALID, "A detach can set only a few attributes of a volume");
    }
    Inodes.file(c, d.log());
    for (CommitFiles.Xattr x : d.xattrs()) {
      var _ =
          new Attributes(c)
              .setXattr(new Command.SetXattr(d.log(), x.name(), x.value(), false, false));
    }
    return unlink(d.link());
  }

  public MasterReply rmdir(Command.Rmdir r) {
    EntryRow entry = requireEntry(r.parent(), r.name());
    if (entry.type() != FileType.DIRECTORY) {
      throw new Refusal(
          ErrorCode.NOT_DIRECTORY, Inodes.path(c, r.parent(), r.name()) + ": not a directory");
    }
    requireRemovable(entry.inode());
    ObjectLocks.requireUnlocked(c, entry.inode());
    names.remove(r.parent(), r.name(), entry);
    return new Done();
  }

  public MasterReply rename(Command.Rename r) {
    if (r.noReplace() && r.exchange()) {
      throw new Refusal(ErrorCode.INVALID, "A rename cannot both exchange and refuse to replace");
    }
    EntryRow source = requireEntry(r.parent(), r.name());
    Inodes.directory(c, r.newParent());
    Inodes.validName(c, r.newName());
    if (source.type() == FileType.DIRECTORY) {
      requireNotBelow(r.newParent(), source.inode());
    }
    ProtectionGuard.requireMovable(c, r.parent(), r.name(), source);

    EntryRow target = c.entry(r.newParent(), r.newName());
    if (r.exchange()) {
      return exchange(r, source);
    }
    VersionedMove versions = new VersionedMove(c, r, source.inode());
    if (versions.keepsReplaced()) {
      ProtectionGuard.requireSnapshotsIntact(c, r.newParent(), r.newName());
    } else if (target == null || !r.noReplace()) {
      ProtectionGuard.requireChangeable(c, r.newParent(), r.newName());
    }
    if (target != null) {
      if (r.noReplace()) {
        throw new Refusal(
            ErrorCode.EXISTS, Inodes.path(c, r.newParent(), r.newName()) + ": already exists");
      }
      if (target.inode() == source.inode()) {
        return new Done(); // both names are links to the same file, for which POSIX does nothing
      }
      requireReplaceable(r, source, target);
    }
    versions.run(names, () -> move(r, source));
    return new Done();
  }

  private void move(Command.Rename r, EntryRow source) {
    EntryRow target = c.entry(r.newParent(), r.newName());
    if (target != null) {
      names.remove(r.newParent(), r.newName(), target);
    }
    Schedules.beforeRename(
        c, r.newParent(), r.newName(), target == null ? 0 : target.inode(), source.inode());
    names.move(r.parent(), r.name(), source, r.newParent(), r.newName());
  }

  private MasterReply exchange(Command.Rename r, EntryRow source) {
    EntryRow target = Inodes.entry(c, r.newParent(), r.newName());
    ProtectionGuard.requireMovable(c, r.newParent(), r.newName(), target);
    VersionedMove.requireExchangeable(c, r);
    if (target.type() == FileType.DIRECTORY) {
      requireNotBelow(r.parent(), target.inode());
    }
    if (target.inode() != source.inode()) {
      names.exchange(r.parent(), r.name(), source, r.newParent(), r.newName(), target);
    }
    return new Done();
  }

  private void requireReplaceable(Command.Rename r, EntryRow source, EntryRow target) {
    boolean from = source.type() == FileType.DIRECTORY;
    boolean onto = target.type() == FileType.DIRECTORY;
    if (from && !onto) {
      throw new Refusal(
          ErrorCode.NOT_DIRECTORY,
          Inodes.path(c, r.newParent(), r.newName())
              + ": not a directory, so a directory cannot take its place");
    }
    if (!from && onto) {
      throw new Refusal(
          ErrorCode.IS_DIRECTORY,
          Inodes.path(c, r.newParent(), r.newName())
              + ": is a directory, so a file cannot take its place");
    }
    if (onto) {
      requireRemovable(target.inode());
    }
  }

  private void requireNotBelow(long directory, long moved) {
    if (Inodes.isWithin(c, directory, moved)) {
      throw new Refusal(
          ErrorCode.INVALID, Inodes.path(c, moved) + ": a directory cannot be moved below itself");
    }
  }

  private void requireRemovable(long directory) {
    Attr attr = Inodes.directory(c, directory).attr();
    if (attr.size() != 0) {
      throw new Refusal(ErrorCode.NOT_EMPTY, Inodes.path(c, directory) + ": directory not empty");
    }
    if (SafetySnapshots.blockRemoval(c, directory)) {
      throw new Refusal(
          ErrorCode.NOT_EMPTY,
          Inodes.path(c, directory)
              + ": the directory has snapshots; remove them first with 'ashlar snapshot rm'");
    }
    DirectorySettings.of(c, attr).requireRemovable(c);
  }

  private EntryRow requireEntry(long parent, String name) {
    Inodes.directory(c, parent);
    Inodes.validName(c, name);
    return Inodes.entry(c, parent, name);
  }

  private AttrReply attr(long inode) {
    return new AttrReply(Inodes.existing(c, inode).attr());
  }
}
