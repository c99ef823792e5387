package dev.ashlar.master.state.access;

import dev.ashlar.master.state.snapshot.SafetySnapshots;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.Optional;

/** The permissions for the snapshots and schedules of directories and volumes. */
public record TreeRules(Changes c, Caller caller, Permissions permissions, EntryRules entries) {
  public void manage(TreeCommand m) {
    permissions.allowOnly(caller.uid() == 0, m);
    permissions.require(m.directory(), Mode.WRITE);
  }

  /**
   * The taker owns the top of the snapshot, and so must be allowed to list the directory. Its owner
   * can take that right.
   */
  public void takeSafetySnapshot(TreeCommand m) {
    if (!c.has(FeatureLevel.PRIVATE_SAFETY_SNAPSHOTS)) {
      manage(m);
    } else if (!permissions.owns(permissions.directory(m.directory()))) {
      permissions.require(m.directory(), Mode.WRITE | Mode.SEARCH);
      permissions.require(m.directory(), Mode.READ);
    }
  }

  public void deleteSnapshot(TreeCommand.DeleteSnapshot m) {
    if (!ownsSafetySnapshot(m, m.name())) {
      manage(m);
    }
  }

  public void lockSnapshot(TreeCommand.LockSnapshot m) {
    permissions.allowOnly(caller.uid() == 0, m);
    manageSnapshot(m, m.name());
  }

  public void holdForSend(TreeCommand.HoldSnapshotForSend m) {
    if (m.name().contains("@")) {
      volumeSnapshot(m, m.name()).ifPresent(file -> permissions.requireRead(file.attr().inode()));
    } else if (!ownsSafetySnapshot(m, m.name())) {
      permissions.requireWholeTree(m.directory());
    }
  }

  public void restoreSchedule(TreeCommand.RestoreSchedule m) {
    manage(m);
    permissions.toRead(c, m.frozen()).requireWholeTree(m.frozen());
  }

  public void manageSnapshot(TreeCommand m, String name) {
    if (name.contains("@")) {
      volumeSnapshot(m, name)
          .ifPresent(file -> permissions.requireOwner(file, "lock, hold or release it"));
    } else {
      manage(m);
    }
  }

  private boolean ownsSafetySnapshot(TreeCommand m, String name) {
    return SafetySnapshots.isOwnedBy(c, m.directory(), name, caller.uid())
        && (permissions.allows(m.directory(), Mode.SEARCH)
            || (caller.uid() != 0 && c.inode(m.directory()) == null));
  }

  private Optional<InodeRow> volumeSnapshot(TreeCommand m, String name) {
    return Optional.ofNullable(entries.lookup(m.directory(), name));
  }
}
