package dev.ashlar.master.state.protection;

import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.catalog.VolumeFileGuard;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LockTerm;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.List;

/**
 * Enforces the locks and holds of snapshots and objects against every command, even an admin's.
 * Each {@code require} method throws a {@link Refusal}, and no method changes anything.
 *
 * <ul>
 *   <li>{@link #requireAllowed} runs before each client command, and guards the inodes that the
 *       command names.
 *   <li>A command that finds its files by name calls {@link #requireChangeable} or {@link
 *       #requireMovable} for each directory entry.
 *   <li>The removal of a snapshot calls {@link #requireRemovable}, and a change of policy calls
 *       {@link #requireLowerParityAllowed}.
 * </ul>
 */
public final class ProtectionGuard {
  private static final int PAGE = 64;

  private ProtectionGuard() {}

  /** Refuses to remove a snapshot that is locked or held. */
  public static void requireRemovable(Tables t, Target target) {
    ProtectionRow row = ProtectionRow.of(t, target);
    if (row.lock() != null) {
      throw ProtectionRow.locked(
          t, target, row.lock(), "nobody can remove or change it before then");
    }
    if (!row.holds().isEmpty()) {
      ProtectionRow.Hold hold = row.holds().getFirst();
      throw new Refusal(
          ErrorCode.PERMISSION,
          ErrorReason.SNAPSHOT_HELD,
          hold.holder(),
          "Snapshot "
              + target.operand(t)
              + (hold.clientLease() == 0
                  ? " is held by '" + hold.holder() + "': if that holder no longer needs it, run"
                  : " is mapped or being sent: unmap it on the hosts that 'ashlar volume info' lists for it, wait for the transfer, or run")
              + " "
              + ShellWords.commandAt(
                  t.level(),
                  "ashlar %s release %s %s",
                  target.isOfVolume() ? "volume" : "snapshot",
                  target.operand(t),
                  hold.holder()));
    }
  }

  /**
   * Refuses a command that would change a locked object or a volume's locked snapshot.
   *
   * @param changed the inodes that the command changes
   */
  public static void requireAllowed(Changes c, Command command, List<Long> changed) {
    switch (command) {
      // Holding a file without asking for its write lease only keeps it open.
      case PosixCommand.HoldFile m when m.wish() == PosixCommand.LeaseWish.NONE -> {}
      case ExtentCommand.ReplaceSnapshot _ -> {} // only a master can send it
      // Lifecycle rules may move a locked object. The command itself refuses to lower its parity.
      case ExtentCommand.Transition m when ObjectLocks.isLocked(c, m.change().inode()) -> {}
      case ExtentCommand.SetFilePolicy m
          when c.level() >= OldLevel.BUCKET_HISTORY && ObjectLocks.isLocked(c, m.inode()) -> {}
      case Command.SetXattr m -> requireXattrChangeable(c, m.inode(), m.name(), changed);
      // Without its digest, a locked folder would no longer be an object.
      case Command.RemoveXattr m
          when m.name().equals(ObjectCommand.DIGEST) && ObjectLocks.isLocked(c, m.inode()) ->
          ObjectLocks.requireUnlocked(c, m.inode());
      // The conversion removes the labels that limited credentials have forged before this level.
      case Command.RemoveXattr m
          when m.name().equals(VolumeLabel.ATTRIBUTE)
              && c.has(FeatureLevel.VOLUME_ROWS)
              && !c.lacksRole(IdentityRole.MASTER) ->
          ObjectLocks.requireUnlocked(c, m.inode());
      case Command.RemoveXattr m -> requireXattrChangeable(c, m.inode(), m.name(), changed);
      default -> changed.forEach(inode -> requireUnlocked(c, inode));
    }
  }

  private static void requireXattrChangeable(
      Tables t, long inode, String xattr, List<Long> changed) {
    if (xattr.equals(VersionChain.NULL_ID)) {
      requireNullUnlocked(t, inode);
    } else if (isClientList(xattr)) {
      ObjectLocks.requireUnlocked(t, inode); // on a locked snapshot, the change is ignored instead
    } else if (!isExemptFromLock(t, inode, xattr)) {
      changed.forEach(each -> requireUnlocked(t, each));
    }
  }

  /**
   * Whether an allowed command succeeds without any effect. NBD gateways list their clients in an
   * attribute of each snapshot that they serve, and could not serve a locked one if that failed.
   */
  public static boolean isIgnored(Tables t, Command command) {
    return switch (command) {
      case Command.SetXattr m -> isClientListOfLockedSnapshot(t, m.inode(), m.name());
      case Command.RemoveXattr m -> isClientListOfLockedSnapshot(t, m.inode(), m.name());
      default -> false;
    };
  }

  private static boolean isClientListOfLockedSnapshot(Tables t, long inode, String xattr) {
    return isClientList(xattr) && ProtectionRow.isLockedFile(t, t.inode(inode));
  }

  private static boolean isClientList(String xattr) {
    return xattr.startsWith(VolumeFiles.CLIENTS_ATTRIBUTE_PREFIX);
  }

  /** A locked null version is found only through an attribute of its directory. */
  private static void requireNullUnlocked(Tables t, long inode) {
    requireUnlocked(t, inode);
    VersionChain.Entry version = VersionChain.oldNull(t, inode);
    if (version != null) {
      ObjectLocks.requireUnlocked(t, version.attr().inode());
    }
  }

  /** As in S3, the tags and the ACL of a locked object can change. */
  private static boolean isExemptFromLock(Tables t, long inode, String xattr) {
    return (xattr.equals(BucketXattrs.TAGS) || xattr.equals(BucketXattrs.ACL))
        && ObjectLocks.isLocked(t, inode);
  }

  /** Refuses to change the content, attributes or names of a locked object or volume snapshot. */
  public static void requireUnlocked(Tables t, long inode) {
    InodeRow file = t.inode(inode);
    if (file == null || !file.attr().isDirectory()) { // a locked folder still takes entries
      ObjectLocks.requireUnlocked(t, inode);
    }

    if (file != null && ProtectionRow.isLockedFile(t, file)) {
      requireRemovable(t, new Target(file.parent(), file.name()));
    }
  }

  /**
   * Refuses to lower the parity of a file that a directory's locked snapshot contains, because they
   * share the data that would be re-encoded.
   */
  public static void requireLowerParityAllowed(Changes c, long inode) {
    if (c.newestFrozenVersion(inode) >= 0 && mayBeInLockedSnapshot(c.stored(), inode)) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          ErrorReason.SNAPSHOT_LOCKED,
          "",
          Inodes.path(c, inode)
              + ": shares its data with a locked snapshot, so its parity cannot be lowered: choose another policy, or replace it with a copy");
    }
  }

  /** Also true if there are too many locks to tell. */
  private static boolean mayBeInLockedSnapshot(Tables t, long inode) {
    byte[] all = Table.SNAPSHOT_PROTECTIONS.key();
    List<Found<ProtectionRow>> page = t.page(ProtectionRow.class, all, all, PAGE);
    while (!page.isEmpty()) {
      for (Found<ProtectionRow> found : page) {
        Target target = Target.of(found.key());
        SnapshotRow snapshot =
            found.row().lock() == null
                ? null
                : SnapshotRow.byName(t, target.directory(), target.name());
        t.reads().count(snapshot == null ? 1 : 10);
        if (t.reads().isExhausted()
            || (snapshot != null
                && inode < snapshot.nextInode()
                && Subtree.of(t, snapshot, snapshot.directory()).contains(inode))) {
          return true;
        }
      }
      page = t.page(ProtectionRow.class, all, Keys.next(page.getLast().key()), PAGE);
    }
    return false;
  }

  /**
   * Refuses to create, replace or remove the entry of a valid name, if a lock or hold forbids it.
   */
  public static void requireChangeable(Changes c, long parent, String name) {
    requireSnapshotsIntact(c, parent, name);
    EntryRow entry = c.entry(parent, name);
    if (entry != null) {
      ObjectLocks.requireUnlocked(c, entry.inode());
    }
  }

  /**
   * Refuses an entry that is a volume's protected snapshot or would hide a directory's locked one.
   * A transfer may do the latter, or any user of its source could stop it.
   */
  public static void requireSnapshotsIntact(Changes c, long parent, String name) {
    new ReplicaGuard(c).requireChangeable(parent, name);
    Target entry = new Target(parent, name);
    if (entry.isOfVolume()) {
      requireRemovable(c, entry);
      new StoreGuard(c).requireChangeable(parent, name);
    } else if (name.equals(SnapshotIds.DIRECTORY)
        && c.entry(parent, name) == null
        && !(c.level() >= OldLevel.BUCKET_HISTORY && LockTable.holdsTree(c, parent))) {
      for (byte[] key :
          c.keys(
              Table.SNAPSHOT_NAMES.key(parent),
              SnapshotRow.MAX_PER_DIRECTORY + SnapshotRow.MAX_SAFETY_PER_DIRECTORY)) {
        Target snapshot = Target.of(key);
        LockTerm lock = ProtectionRow.of(c, snapshot).lock();
        if (lock != null) {
          throw ProtectionRow.locked(
              c, snapshot, lock, "an entry named " + name + " would hide it");
        }
      }
    }
    new VolumeFileGuard(c).requireChangeable(parent, name);
  }

  /**
   * Refuses to rename a volume with protected snapshots, the directory of the volumes, or one that
   * may have locked objects. Such snapshots and objects are found by name.
   */
  public static void requireMovable(Changes c, long parent, String name, EntryRow entry) {
    boolean directory = entry.type() == FileType.DIRECTORY;
    if (!directory) {
      ObjectLocks.requireRenamable(c, entry.inode());
    }
    requireChangeable(c, parent, name);
    if (directory) {
      BucketTable.requireMovable(c, entry.inode());
      new VolumeFileGuard(c).requireMovable(entry.inode());
    }
    if (Inodes.isVolumeDirectory(c, directory ? entry.inode() : parent)) {
      byte[] prefix =
          directory
              ? Table.SNAPSHOT_PROTECTIONS.key(entry.inode())
              : new Target(parent, name + "@").key();
      c.keys(prefix, 1).forEach(key -> requireRemovable(c, Target.of(key)));
    }
  }
}
