package dev.ashlar.master.state.catalog;

import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.internal.volume.VolumeRefusals;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeRow;

/**
 * Keeps file operations away from the files of volumes, which only the commands of their rows
 * change. A transfer into their directory is the exception, and suspends the rows first.
 */
public record VolumeFileGuard(Changes c) {
  private VolumeTable volumes() {
    return new VolumeTable(c);
  }

  private boolean isRestricted() {
    Caller caller = c.caller();
    return caller != null && caller.isRestricted();
  }

  /** Checks what a command changes besides content and entries. */
  public void requireAllowed(Command command) {
    switch (command) {
      case ExtentCommand.SetFilePolicy m -> requireStrongEnough(m.inode(), m.policy());
      case Command.SetXattr m -> requireAttribute(m.inode(), m.name());
      case Command.RemoveXattr m -> requireAttribute(m.inode(), m.name());
      case Command.HardLink m -> requireOrdinary(m.inode());
      case Command.BreakLease m -> requireWritable(m.inode());
      case Command.Detach m -> requireWritable(m.log());
      case ExtentCommand.ReplaceSnapshot m -> requireOrdinary(m.inode());
      default -> {}
    }
  }

  /** A store may lose parity only after all of its volumes have. */
  private void requireStrongEnough(long inode, String wanted) {
    StoreTable stores = new StoreTable(c);
    StoreFileRow file = stores.file(inode);
    if (file == null) {
      return;
    }
    int parity = Inodes.policy(wanted).m();
    if (parity < Inodes.policy(Inodes.existing(c, inode).attr().policy()).m()
        && stores.volumes(file.store(), StoreTable.MAX_SEARCHED).stream()
            .anyMatch(volume -> volumes().policyOf(volume).m() > parity)) {
      throw new Refusal(
          ErrorCode.PERMISSION, VolumeRefusals.storePolicy(Inodes.path(c, inode), wanted));
    }
  }

  private void requireAttribute(long inode, String name) {
    if (name.equals(VolumeLabel.ATTRIBUTE)) {
      if (isRestricted() && c.has(FeatureLevel.VOLUME_ROWS)) {
        throw new Refusal(ErrorCode.PERMISSION, "Only the masters write the attribute " + name);
      }
      requireOrdinary(inode);
    } else if (name.startsWith(VolumeFiles.ATTRIBUTE_PREFIX)) {
      requireOldAttribute(inode);
    }
  }

  public void requireWritable(long inode) {
    if (volumes().snapshot(inode) != null) {
      requireOrdinary(inode);
    } else {
      requireOldAttribute(inode);
    }
  }

  private void requireOldAttribute(long inode) {
    VolumeRow volume = volumes().ofFile(inode);
    if (volume == null || !volumes().use(volume.id()).previousRelease()) {
      requireOrdinary(inode);
    }
  }

  /** Refuses to create, replace or remove an entry. */
  public void requireChangeable(long parent, String name) {
    if (!c.has(FeatureLevel.VOLUME_ROWS)) {
      return;
    }
    EntryRow entry = c.entry(parent, name);
    // A reserved name is only a further link, which an earlier release has made.
    if (entry != null && !VolumeFiles.isReserved(name)) {
      requireOrdinary(entry.inode());
    }
    // The job would trust the file when it makes a row for it.
    if (isRestricted() && parent == volumes().directory()) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          name
              + ": limited credentials can change "
              + VolumeFiles.DIRECTORY
              + " only with 'ashlar volume'");
    }
  }

  /** Refuses to move the directory, in which the rows expect their files. */
  public void requireMovable(long directory) {
    if (volumes().isActive() && volumes().directory() == directory && !trySuspend()) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          VolumeFiles.DIRECTORY + " has volumes, and cannot be moved; see 'ashlar volume list'");
    }
  }

  private void requireOrdinary(long inode) {
    if (volumes().file(inode) != null && !trySuspend()) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          Inodes.path(c, inode)
              + " belongs to a volume, and only 'ashlar volume' can change it. If that is what you ran, install Ashlar "
              + Release.VERSION
              + " on this host");
    }
  }

  private boolean trySuspend() {
    if (isRestricted() || !LockTable.holdsTree(c, volumes().directory())) {
      return false;
    }
    if (volumes().hasLocks()) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          ErrorReason.SNAPSHOT_LOCKED,
          "",
          VolumeFiles.DIRECTORY
              + " cannot be replaced while a snapshot of a volume is locked; see 'ashlar volume list'");
    }
    requireNoWriter();
    new RowWriter(c).suspend();
    return true;
  }

  private void requireNoWriter() {
    AttachmentTable attachments = new AttachmentTable(c);
    byte[] all = Table.ATTACHMENTS.key();
    for (AttachmentRow row : c.rows(AttachmentRow.class, all, all, 16 * Changes.ENTRY_BUDGET)) {
      if (row.terms().writes() && attachments.isPresent(row)) {
        throw new Refusal(
            ErrorCode.CONFLICT,
            "Volume "
                + volumes().existing(row.subject()).name()
                + " is attached on "
                + attachments.hostOf(row.gateway().clientLease())
                + "; disconnect its clients first");
      }
    }
  }
}
