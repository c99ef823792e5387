package dev.ashlar.master.state.quota;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.security.IdentityRole;

/** The quota, the schedule and the policy of a directory, which are deleted with it. */
public record DirectorySettings(Attr directory, boolean quota, boolean schedule, boolean policy) {
  public static DirectorySettings of(Tables t, Attr directory) {
    return new DirectorySettings(
        directory,
        t.bytes(Table.QUOTAS.key(directory.inode())) != null,
        !t.keys(Table.SCHEDULES.key(directory.inode()), 1).isEmpty(),
        !directory.policy().isEmpty());
  }

  public boolean any() {
    return quota || schedule || policy;
  }

  /** Refuses the removal unless the sender has the right to change each of these settings. */
  public void requireRemovable(Changes c) {
    Caller caller = c.caller();
    if (caller == null || c.level() < OldLevel.GUARDS) {
      return;
    }
    if (quota && c.lacksRole(IdentityRole.ADMIN)) {
      throw refusal(c, "quota, which only an admin can remove, with 'ashlar quota rm'");
    }
    if (schedule && caller.uid() != 0) {
      throw refusal(c, "snapshot schedule, which only credentials without a uid can end");
    }
    if (policy && caller.uid() != 0 && caller.uid() != directory.uid()) {
      throw refusal(c, "policy, which only its owner can remove");
    }
  }

  private Refusal refusal(Tables t, String setting) {
    return new Refusal(
        ErrorCode.PERMISSION,
        Inodes.path(t, directory.inode()) + ": permission denied: the directory has a " + setting);
  }
}
