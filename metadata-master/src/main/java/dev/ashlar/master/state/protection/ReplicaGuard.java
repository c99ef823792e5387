package dev.ashlar.master.state.protection;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.ReplicaRow;
import dev.ashlar.master.state.table.ReplicaRow.Subject;
import dev.ashlar.master.state.table.Rows;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps everyone but the replication job from changing a copy, a demoted source, or a directory
 * with an unfinished transfer. No method changes anything.
 *
 * <p>The job of a directory is the session with the tree lock of exactly that directory. The job of
 * a volume is the session with the lease of its marker. Settings that no snapshot contains stay
 * changeable: policies, quotas, schedules, lifecycle rules and locks.
 */
public record ReplicaGuard(Changes c) {
  /** False in a cluster that only has sources, which spares its commands the walk to the root. */
  private boolean applies() {
    return !c.keys(Table.REPLICAS.key(), 1).isEmpty();
  }

  /**
   * @param changed the inodes that the command changes
   */
  public void requireAllowed(Command command, List<Long> changed) {
    if (!applies() || isSetting(command)) {
      return;
    }
    switch (command) {
      case TreeCommand.DeleteSnapshot m -> requireRemovable(m);
      case TreeCommand.HoldSnapshot m
          when m.holder().startsWith(CopyHolds.PREFIX)
              && !m.holder().startsWith(CopyHolds.SOURCE) ->
          requireJobsRights(m.directory(), m.name());
      case TreeCommand.ReleaseSnapshot m when m.holder().startsWith(CopyHolds.PREFIX) ->
          requireJobsRights(m.directory(), m.name());
      case TreeCommand.Reinstate m -> requireJobsRights(m.directory(), m.round());
      case TreeCommand _ -> {}
      case PosixCommand.HoldFile m when m.wish() == PosixCommand.LeaseWish.NONE -> {}
      case Command.Truncate m -> requireWritable(m.inode());
      case ObjectCommand.MoveVersion m -> requireTreeChangeable(m.inode());
      case ObjectCommand.HideVersion m -> requireTreeChangeable(m.inode());
      case ObjectCommand.SettleRestored m -> requireTreeChangeable(m.inode());
      case ObjectCommand.Remove m -> requireTreeChangeable(m.bucket());
      case ObjectCommand.Delete m -> requireTreeChangeable(m.bucket());
      default -> changed.forEach(this::requireTreeChangeable);
    }
  }

  private boolean isSetting(Command command) {
    return switch (command) {
      case ExtentCommand.SetFilePolicy _,
          ObjectCommand.SetLifecycle _,
          ObjectCommand.SetBucketLock _,
          ObjectCommand.SetLimitedBucketLock _ ->
          true;
      case ObjectCommand.SetVersioning m ->
          m.enabled()
              && BucketTable.of(c, m.bucket()).versioning() == BucketSettings.Versioning.ENABLED;
      case Command.SetXattr m -> isSetting(m.name());
      case Command.RemoveXattr m -> isSetting(m.name());
      default -> false;
    };
  }

  private static boolean isSetting(String xattr) {
    return xattr.equals(Attributes.POLICY) || xattr.equals(BucketXattrs.COPY_NOTE);
  }

  /**
   * Whether a command succeeds without any effect. An NBD gateway lists its clients in an attribute
   * of each snapshot that it serves, also in a copy of the directory of the volumes.
   */
  public boolean isIgnored(Command command) {
    return switch (command) {
      case Command.SetXattr m -> isClientListInCopy(m.inode(), m.name());
      case Command.RemoveXattr m -> isClientListInCopy(m.inode(), m.name());
      default -> false;
    };
  }

  private boolean isClientListInCopy(long inode, String xattr) {
    return xattr.startsWith(VolumeFiles.CLIENTS_ATTRIBUTE_PREFIX) && closedTree(inode) != null;
  }

  /** A tenant must not change the role of a member, or free the round that a promotion needs. */
  private void requireJobsRights(long directory, String snapshot) {
    Caller caller = c.caller();
    Subject subject = Subject.of(new Target(directory, snapshot));
    if (caller != null
        && caller.isRestricted()
        && ReplicaRow.of(c, subject).role().isReadOnly()
        && !describe(subject).siteJob().isEmpty()) {
      throw refusal(subject);
    }
  }

  /** Without its marker, a copy would pass off a part of a round as complete. */
  private void requireRemovable(TreeCommand.DeleteSnapshot m) {
    Subject subject = new Subject(m.directory(), "");
    if (m.name().equals(ReceiveMarker.NAME)
        && ReplicaRow.of(c, subject).receiving()
        && ReplicaRow.of(c, subject).role().isReadOnly()
        && !LockTable.holdsTreeOf(c, m.directory())) {
      throw refusal(subject);
    }
  }

  /** Refuses to change an inode that is in a read-only directory, or is one. */
  public void requireTreeChangeable(long inode) {
    Subject closed = closedTree(inode);
    if (closed != null) {
      throw refusal(closed);
    }
  }

  private @Nullable Subject closedTree(long inode) {
    int levels = 0;
    for (InodeRow at = applies() ? c.inode(inode) : null;
        at != null && at.attr().links() > 0;
        at = c.inode(at.parent())) {
      Inodes.requireDepth(c, levels++);
      c.reads().count(2);
      Subject subject = new Subject(at.attr().inode(), "");
      if (at.attr().isDirectory()
          && ReplicaRow.of(c, subject).isReadOnly()
          && !LockTable.holdsTreeOf(c, subject.directory())) {
        return subject;
      }
    }
    return null;
  }

  /** Refuses to create, replace or remove an entry of a read-only directory or volume. */
  public void requireChangeable(long parent, String name) {
    requireTreeChangeable(parent);
    Subject volume = new Subject(parent, name);
    if (isReadOnlyVolume(volume)) {
      EntryRow marker = Inodes.entryIfValid(c, parent, name + "@" + ReceiveMarker.NAME);
      Rows.LeaseRow lease = marker == null ? null : c.lease(marker.inode());
      if (lease == null || lease.client() != c.owner().client()) {
        throw refusal(volume);
      }
    }
  }

  /**
   * Refuses to change the content of a file, also under a lease that is older than the role. The
   * cluster's cleaner may write the log of a volume, because it changes nothing that clients read.
   */
  public void requireWritable(long inode) {
    InodeRow file = applies() ? c.inode(inode) : null;
    if (file == null || file.attr().links() == 0) {
      return;
    }
    requireTreeChangeable(inode);
    Subject volume = new Subject(file.parent(), file.name());
    if (isReadOnlyVolume(volume) && !isCleaned(inode)) {
      throw refusal(volume);
    }
  }

  private boolean isCleaned(long log) {
    VolumeRow volume = new VolumeTable(c).ofFile(log);
    if (volume == null) {
      return VolumeFiles.isCleaner(c.bytes(Inodes.xattrKey(log, VolumeFiles.WRITER_ATTRIBUTE)));
    }
    Caller caller = c.caller();
    return new VolumeTable(c).use(volume.id()).lease().cleaning()
        && (caller == null || !caller.isRestricted());
  }

  private boolean isReadOnlyVolume(Subject volume) {
    return applies() && volume.isVolume() && ReplicaRow.of(c, volume).isReadOnly();
  }

  private ReplicaState describe(Subject subject) {
    return ReplicaStates.describe(c, subject, ReplicaRow.of(c, subject), SiteJobTable.all(c));
  }

  private Refusal refusal(Subject subject) {
    return new Refusal(
        ErrorCode.PERMISSION,
        ErrorReason.READ_ONLY_COPY,
        "",
        describe(subject).whyReadOnly(c.level()));
  }
}
