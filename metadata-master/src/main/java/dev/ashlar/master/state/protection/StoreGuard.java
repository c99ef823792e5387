package dev.ashlar.master.state.protection;

import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.Objects;

/**
 * Guards the files in which volumes keep the data of their snapshots, in a cluster with
 * credentials. Limited callers cannot change such a file, and while its volume has a locked
 * snapshot, only a master can. The names that limited callers may give are in {@code EntryRules}.
 *
 * <p>Every use of a lease is checked, because it may be older than the name or the lock. No method
 * changes anything.
 */
public final class StoreGuard {
  private final Changes c;
  private final StoreNames names;

  public StoreGuard(Changes c) {
    this.c = c;
    names = new StoreNames(c);
  }

  private boolean applies() {
    return c.lacksRole(IdentityRole.MASTER);
  }

  /** Checks what a command changes besides content and entries. */
  public void requireAllowed(Command command) {
    switch (command) {
      case Command.SetAttr m -> requireUnlimited(m.inode());
      case Command.SetXattr m -> requireUnlimited(m.inode());
      case Command.RemoveXattr m -> requireUnlimited(m.inode());
      case Command.BreakLease m -> requireUnlimited(m.inode());
      case ExtentCommand.SetFilePolicy m -> requireUnlimited(m.inode());
      // The leader folds a journal without asking who wrote it. The writer commits instead.
      case JournalCommand.OpenJournal m when applies() && names.mayBeStoreFile(m.inode()) ->
          throw new Refusal(
              ErrorCode.CONFLICT, "inode " + m.inode() + ": the file of a store has no journal");
      case Command.HardLink m -> requireNameable(m.inode(), m.parent(), m.name());
      case PosixCommand.RenameWithWhiteout m -> requireAllowed(m.rename());
      case Command.Rename m -> {
        requireNameable(m.parent(), m.name(), m.newParent(), m.newName());
        if (m.exchange()) {
          requireNameable(m.newParent(), m.newName(), m.parent(), m.name());
        }
      }
      default -> {}
    }
  }

  private void requireNameable(long parent, String name, long newParent, String newName) {
    EntryRow moved =
        Inodes.isVolumeDirectory(c, newParent) ? Inodes.entryIfValid(c, parent, name) : null;
    if (moved != null) {
      requireNameable(moved.inode(), newParent, newName);
    }
  }

  private void requireNameable(long inode, long parent, String name) {
    if (Inodes.isVolumeDirectory(c, parent)) {
      requireSettled(inode, parent, name);
      requireSameStore(inode, parent, name);
    }
  }

  /** The job would change a file as a master, if it took it for a log or for another store's. */
  private void requireSameStore(long inode, long parent, String name) {
    if (applies()
        && names.mayBeLocked(inode)
        && !(names.isReserved(parent, name)
            && names.hasSuffix(inode, ReservedNames.suffixOf(name)))) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          ErrorReason.SNAPSHOT_LOCKED,
          "",
          name
              + ": the file holds the data of a locked snapshot, so its names must keep their suffix");
    }
  }

  /** Keeps a file out of a store, even for a master, while unchecked writes can still reach it. */
  private void requireSettled(long inode, long parent, String name) {
    if (c.caller() != null
        && names.isReserved(parent, name)
        && (Journals.openOf(c, inode) != null || c.isBeingEdited(inode))
        && !names.mayBeStoreFile(inode)) {
      throw new Refusal(
          ErrorCode.CONFLICT, name + ": the file cannot join a store while it is being written");
    }
  }

  private boolean isClosedToSender(long inode) {
    Caller caller = c.caller();
    return applies() && caller != null && caller.isRestricted() && names.mayBeStoreFile(inode);
  }

  private void requireUnlimited(long inode) {
    if (isClosedToSender(inode)) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          "inode "
              + inode
              + ": holds snapshots of volumes, so limited credentials cannot change it");
    }
  }

  /** Whether the sender may change the content of a file, or move its data. */
  public boolean mayWrite(long inode) {
    return !isClosedToSender(inode) && !(applies() && names.mayBeLocked(inode));
  }

  /** Refuses to lease a file, to change its content, or to lower its parity. */
  public void requireWritable(long inode) {
    requireUnlimited(inode);
    if (!mayWrite(inode)) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          ErrorReason.SNAPSHOT_LOCKED,
          "",
          Inodes.path(c, inode)
              + ": holds the data of a locked snapshot, so only the masters can change it");
    }
  }

  /**
   * Refuses to create, replace, remove or rename a reserved entry of a volume with a lock. Only a
   * store without locked snapshots can get new entries, which a rollback may need.
   */
  public void requireChangeable(long parent, String name) {
    Target snapshot =
        applies() && names.isReserved(parent, name) ? names.lockedSnapshot(parent, name) : null;
    if (snapshot != null
        && (c.entry(parent, name) != null || !names.isOutsideLockedStores(parent, name))) {
      throw ProtectionRow.locked(
          c,
          snapshot,
          Objects.requireNonNull(ProtectionRow.of(c, snapshot).lock()),
          "only the masters can change " + name + " before then");
    }
  }
}
