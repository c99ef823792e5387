package dev.ashlar.master.state;

import static dev.ashlar.master.state.Footprint.NONE;

import dev.ashlar.master.state.Footprint.JournalWait;
import dev.ashlar.master.state.posix.CommandTargets;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply.ChangeKind;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.VolumeCommand;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The one {@link Declaration} of each client command: what it touches, and what limited credentials
 * need for it. The switch has no default and names no family of commands, so a new command does not
 * compile until both are declared here.
 */
public final class Declarations {
  private static final JournalWait NO_WAIT = new JournalWait.None();
  private static final JournalWait MAY_DELETE = new JournalWait.DeletedFiles();

  private Declarations() {}

  public static Footprint footprint(Command command) {
    return of(command).footprint();
  }

  public static Declaration of(Command command) {
    return switch (command) {
      case Command.OpenSession _,
          Command.CloseSession _,
          Command.ReleaseLease _,
          ExtentCommand.StageEdits _,
          PosixCommand.OpenClientLease _,
          PosixCommand.OpenClientLeaseWithGrace _,
          PosixCommand.ResumeClientLease _,
          PosixCommand.CloseClientLease _,
          PosixCommand.DropHolds _,
          PosixCommand.ReturnDelegation _ ->
          NONE.unchecked();
      case Command.BreakLease m ->
          NONE.permittedBy(guard -> guard.requireOwner(m.inode(), "break its lease"))
              .reaching(m.inode());
      case ExtentCommand.KeepPart m ->
          NONE.permittedBy(guard -> guard.entries().stage(m.directory()));
      case ExtentCommand.ResumePart m -> NONE.rewrittenBy(guard -> guard.creations().permit(m));
      // It moves only the extents of Permissions.relocatable.
      case ExtentCommand.Relocate _ -> NONE.unchecked();
      case ObjectCommand.RemoveAccessKey _ -> NONE.unlimitedOnly();
      // It has an effect only for a hold that waits to write.
      case PosixCommand.UrgeRecall _ -> NONE.unchecked();
      case Command.Allocate m ->
          NONE.needingSpace(true).permittedBy(guard -> guard.allowOnly(m.fresh(), m));
      case ObjectCommand.CreateLimitedKey _, ObjectCommand.CreateAccessKey _ ->
          NONE.needingSpace(true).unlimitedOnly();
      case ExtentCommand.AllocateChunks m ->
          NONE.needingSpace(needsSpace(m.allocation())).unchecked();

      // New inodes and names. An unnamed file counts against file quotas only once it is named.
      case Command.Mkdir m ->
          newEntry(m.parent())
              .checking(tree -> tree.requireRoomForDirectory(m.parent(), m.name()))
              .rewrittenBy(guard -> guard.creations().permit(m));
      case Command.Mknod m ->
          newFile(m.parent(), m.name()).rewrittenBy(guard -> guard.creations().permit(m));
      case Command.Symlink m ->
          newFile(m.parent(), m.name()).rewrittenBy(guard -> guard.creations().permit(m));
      case Command.Create m ->
          newFile(m.parent(), m.name())
              .revoking(grace -> !m.exclusive() && grace.revokeWriter(m.parent(), m.name()))
              .rewrittenBy(guard -> guard.creations().permit(m));
      case Command.Guarded m -> footprint(m.command()).unlimitedOnly();
      case PosixCommand.Delegate m ->
          footprint(m.directory()).permittedBy(guard -> guard.creations().delegate(m));
      case PosixCommand.CreateHeld m ->
          footprint(m.file()).rewrittenBy(guard -> guard.creations().permit(m));
      case PosixCommand.MakeSpecial m ->
          footprint(m.node()).rewrittenBy(guard -> guard.creations().permit(m));
      case Command.Stage m ->
          NONE.changing(m.policyParent())
              .needingSpace(true)
              .rewrittenBy(guard -> guard.creations().permit(m));
      case PosixCommand.CreateUnnamed m ->
          access(m.file().parent())
              .needingSpace(true)
              .rewrittenBy(guard -> guard.creations().permit(m));
      case Command.HardLink m ->
          NONE.changing(m.inode(), m.parent())
              .checking(tree -> tree.requireRoomForLink(m))
              .recalling(targets -> targets.directory(m.parent()).inode(m.inode()))
              .awaiting(new JournalWait.File(m.inode()))
              .needingSpace(true)
              .permittedBy(guard -> guard.entries().hardLink(m));

      // Removals and renames.
      case Command.Unlink m ->
          NONE.changing(m.parent())
              .checking(tree -> tree.requireRoomAfterUnlink(m.parent(), m.name()))
              .recalling(targets -> targets.directory(m.parent()))
              .awaiting(MAY_DELETE)
              .permittedBy(guard -> guard.entries().remove(m.parent(), m.name()));
      // The quotas are checked for each name where it is applied.
      case ExtentCommand.UnlinkStoreFiles m ->
          NONE.changing(m.directory())
              .recalling(targets -> targets.directory(m.directory()))
              .awaiting(MAY_DELETE)
              .permittedBy(guard ->
                  m.unlinks().forEach(each -> guard.entries().remove(each.parent(), each.name())));
      case Command.Detach m ->
          NONE.changing(m.link().parent(), m.log())
              .checking(tree -> tree.requireRoomAfterUnlink(m.link().parent(), m.link().name()))
              .recalling(targets -> targets.directory(m.link().parent()).inode(m.log()))
              .unlimitedOnly()
              .reaching(m.log());
      case Command.Rmdir m ->
          NONE.changing(m.parent())
              .recalling(targets -> targets.entry(m.parent(), m.name()))
              .permittedBy(guard -> guard.entries().remove(m.parent(), m.name()));
      case Command.Rename m ->
          NONE.changing(m.parent(), m.newParent())
              .checking(tree -> tree.requireRoomForRename(m))
              .recalling(targets ->
                  targets.movedEntry(m.parent(), m.name()).movedEntry(m.newParent(), m.newName()))
              .awaiting(MAY_DELETE)
              .permittedBy(guard -> guard.entries().rename(m));
      case PosixCommand.RenameWithWhiteout m ->
          footprint(m.rename())
              .checking(tree -> tree.requireRoomForWhiteout(m.rename()))
              .needingSpace(true)
              .rewrittenBy(guard -> guard.creations().permit(m));

      // Attributes.
      case ExtentCommand.Transition m ->
          footprint(m.change()).unlimitedOnly().reaching(m.change().inode());
      case Command.SetAttr m ->
          attributes(m.inode(), "")
              .awaiting(new JournalWait.File(m.inode()))
              .rewrittenBy(guard -> guard.attributes().set(m));
      case ExtentCommand.SetFilePolicy m ->
          attributes(m.inode(), "")
              .awaiting(new JournalWait.File(m.inode()))
              .permittedBy(guard -> guard.setPolicy(m))
              .reaching(m.inode());
      case Command.SetXattr m ->
          attributes(m.inode(), m.name())
              .awaiting(
                  m.name().equals(Attrs.CAPABILITY) ? new JournalWait.File(m.inode()) : NO_WAIT)
              .needingSpace(true)
              .permittedBy(guard -> guard.attributes().setXattr(m));
      case Command.RemoveXattr m ->
          attributes(m.inode(), m.name()).permittedBy(guard -> guard.attributes().removeXattr(m));

      // Access to an existing file.
      case Command.AcquireLease m ->
          access(m.inode())
              .revoking(grace -> grace.revokeWriter(m.inode()))
              .permittedBy(guard -> guard.requireWritable(m.inode()));
      case Command.Truncate m ->
          access(m.inode())
              .revoking(grace -> m.epoch() == 0 && grace.revokeWriter(m.inode()))
              .logging(ChangeKind.MODIFIED, m.inode())
              .permittedBy(guard -> guard.truncate(m));
      case PosixCommand.HoldFile m ->
          access(m.inode())
              .revoking(grace -> grace.revokeFor(m))
              .awaiting(new JournalWait.File(m.inode()))
              .permittedBy(guard -> guard.hold(m))
              .reaching(m.inode());
      case PosixCommand.SetLocks m ->
          NONE.recalling(targets -> targets.inode(m.key().inode()))
              .revoking(grace -> grace.revokeFor(m))
              .awaiting(new JournalWait.OtherWriter(m.key().inode()))
              .permittedBy(guard -> guard.setLocks(m));
      case JournalCommand.OpenJournal m ->
          NONE.checking(tree -> tree.requireRoomForJournal(m.inode()))
              .permittedBy(guard -> guard.write(m.inode(), Command.Link.NONE));

      // Content. Commits, clones and objects check snapshots and quotas for each file, where it is
      // applied. A pack logs each of its files itself.
      case CommitFiles m -> commit(m).unchecked();
      case Command.Commit m ->
          commit(m.inode(), m.link()).permittedBy(guard -> guard.write(m.inode(), m.link()));
      case ExtentCommand.CommitExtents m ->
          commit(m.inode(), m.link()).permittedBy(guard -> guard.write(m.inode(), m.link()));
      case PosixCommand.CommitSmallFiles m ->
          NONE.permittedBy(
              guard -> m.files().forEach(file -> guard.write(file.inode(), Command.Link.NONE)));
      case Command.CommitPack m ->
          NONE.recalling(targets ->
                  m.files().stream()
                      .limit(CommitFiles.MAX_FILES)
                      .forEach(file -> targets.directory(file.link().parent())))
              .awaiting(MAY_DELETE)
              .needingSpace(!m.files().isEmpty())
              .unchecked();
      case ExtentCommand.CloneRange m ->
          NONE.recalling(targets -> targets.inode(m.source()))
              .awaiting(
                  m.sourceVersion() == ExtentCommand.LATEST
                      ? new JournalWait.File(m.source())
                      : NO_WAIT)
              .logging(ChangeKind.MODIFIED, m.inode())
              .needingSpace(true)
              .permittedBy(guard -> guard.cloneRange(m));
      case ExtentCommand.Freeze m ->
          NONE.changing(m.directory())
              .recalling(targets -> m.sources().forEach(targets.directory(m.directory())::inode))
              .awaiting(new JournalWait.Files(m.sources()))
              .needingSpace(true)
              .rewrittenBy(guard -> guard.creations().permit(m));
      case ExtentCommand.ReplaceSnapshot m ->
          NONE.changing(m.inode())
              .recalling(targets -> List.of(m.inode(), m.source()).forEach(targets::inode))
              .awaiting(new JournalWait.File(m.source()))
              .unlimitedOnly();
      case ObjectCommand.PutDirectory m ->
          NONE.recalling(targets -> targets.directoryName(m.name()))
              .needingSpace(true)
              .unlimitedOnly();
      case ObjectCommand.Remove m ->
          NONE.recalling(targets -> targets.key(m.bucket(), m.key()))
              .awaiting(MAY_DELETE)
              .unlimitedOnly();
      case ObjectCommand.Delete m ->
          NONE.recalling(targets -> targets.key(m.bucket(), m.key()))
              .awaiting(MAY_DELETE)
              .unlimitedOnly();
      case ObjectCommand.SetVersioning m ->
          attributes(m.bucket(), BucketXattrs.VERSIONING).unlimitedOnly();
      case ObjectCommand.SettleRestored m ->
          NONE.recalling(targets -> targets.inode(m.inode()))
              .permittedBy(guard -> guard.settleRestored(m));
      case ObjectCommand.SetLifecycle m ->
          attributes(m.bucket(), "").needingSpace(m.rules().length > 0).unlimitedOnly();
      case ObjectCommand.SetBucketLock m -> tree(m.bucket(), true).unlimitedOnly();
      case ObjectCommand.SetLimitedBucketLock m -> footprint(m.lock()).unlimitedOnly();
      case ObjectCommand.SetRetention m ->
          NONE.recalling(targets -> targets.inode(m.inode())).unlimitedOnly();
      case ObjectCommand.HideVersion m ->
          footprint(m.move()).permittedBy(guard -> guard.moveVersion(m.move()));
      case ObjectCommand.MoveVersion m ->
          NONE.recalling(targets -> targets.version(m.inode()))
              .awaiting(new JournalWait.File(m.inode()))
              .permittedBy(guard -> guard.moveVersion(m));
      case ObjectCommand.SetLegalHold m ->
          NONE.recalling(targets -> targets.inode(m.inode())).unlimitedOnly();

      // Volumes. Their rows say which files a command changes.
      case VolumeCommand.CreateVolume _,
          VolumeCommand.CloneVolume _,
          VolumeCommand.CreateDraft _,
          VolumeCommand.AddCopiedFile _ ->
          ofVolumes(NONE.needingSpace(true).awaiting(MAY_DELETE), (VolumeCommand) command);
      case VolumeCommand.RollBackVolume m ->
          ofVolumes(
              NONE.awaiting(
                  m.keep() == null ? MAY_DELETE : new JournalWait.Files(List.of(m.log()))),
              m);
      case VolumeCommand.PublishDraft _, VolumeCommand.RemoveVolume _ ->
          ofVolumes(NONE.awaiting(MAY_DELETE), (VolumeCommand) command);
      case VolumeCommand.SaveTransfer _,
          VolumeCommand.RenameVolume _,
          VolumeCommand.ConfigureVolume _,
          VolumeCommand.NoteSharing _ ->
          ofVolumes(NONE, (VolumeCommand) command);
      case AttachmentCommand.Attach m -> NONE.permittedBy(guard -> guard.attach(m));
      case AttachmentCommand.LeaseVolume m ->
          NONE.awaiting(new JournalWait.Files(List.of(m.log())))
              .permittedBy(guard -> guard.volumes().requireWrite(m.volume()));
      case AttachmentCommand.FenceVolume m when m.permit() != null ->
          footprint(Objects.requireNonNull(m.permit())).unlimitedOnly();
      case AttachmentCommand.FenceVolume m ->
          NONE.permittedBy(guard -> guard.volumes().requireWrite(m.volume()));
      case AttachmentCommand.AbandonAttachment m ->
          NONE.permittedBy(guard -> guard.volumes().requireWrite(m.volume()));
      case AttachmentCommand.Unfence m ->
          NONE.permittedBy(guard -> guard.volumes().requireWrite(m.volume()));
      // Each acts only on the sender's own attachments or volumes.
      case AttachmentCommand.UpdateAttachment _,
          AttachmentCommand.RecallMappings _,
          AttachmentCommand.RequestGrants _ ->
          NONE.unchecked();
      case StoreCommand.FreezeLog m ->
          NONE.awaiting(new JournalWait.Files(List.of(m.log()))).needingSpace(true).unlimitedOnly();
      case StoreCommand.CreateStore _,
          StoreCommand.AddLane _,
          StoreCommand.PutGrants _,
          StoreCommand.AdoptStore _,
          StoreCommand.AdoptVolume _ ->
          NONE.needingSpace(true).unlimitedOnly();
      case StoreCommand.LeaseStoreFile _,
          StoreCommand.RemoveStoreFile _,
          StoreCommand.RemoveStore _,
          StoreCommand.AnnounceBase _,
          StoreCommand.ConfirmBase _,
          StoreCommand.SetPressure _,
          StoreCommand.DropSuspendedRows _ ->
          NONE.unlimitedOnly();

      // Whole trees.
      case TreeCommand.CreateSnapshot m ->
          tree(m.directory(), m.recall())
              .awaiting(new JournalWait.Tree(m.directory()))
              .needingSpace(true)
              .permittedBy(guard -> guard.trees().manage(m));
      case TreeCommand.CreateLockedSnapshot m ->
          footprint(m.snapshot()).permittedBy(guard -> guard.trees().manage(m));
      case TreeCommand.CreateSafetySnapshot m ->
          footprint(m.snapshot(0)).permittedBy(guard -> guard.trees().takeSafetySnapshot(m));
      case TreeCommand.DeleteSnapshot m ->
          tree(m.directory(), false).permittedBy(guard -> guard.trees().deleteSnapshot(m));
      case TreeCommand.LockSnapshot m ->
          protection(m, m.name()).permittedBy(guard -> guard.trees().lockSnapshot(m));
      case TreeCommand.HoldSnapshot m ->
          protection(m, m.name()).permittedBy(guard -> guard.trees().manageSnapshot(m, m.name()));
      case TreeCommand.HoldSnapshotForSend m ->
          protection(m, m.name()).permittedBy(guard -> guard.trees().holdForSend(m));
      case TreeCommand.ReleaseSnapshot m ->
          protection(m, m.name()).permittedBy(guard -> guard.trees().manageSnapshot(m, m.name()));
      case TreeCommand.CreateSnapshotSet m ->
          NONE.recalling(targets ->
                  Stream.<Command>concat(
                          m.directories().stream().limit(SiteJob.MAX_DIRECTORIES),
                          m.volumes().stream()
                              .limit(SiteJob.MAX_MEMBERS / ExtentCommand.Freeze.MAX_FILES))
                      .forEach(part -> footprint(part).delegations().accept(targets)))
              .awaiting(new JournalWait.Tree(Attr.ROOT))
              .needingSpace(true)
              .unlimitedOnly();
      case TreeCommand.PutSiteJob _, TreeCommand.RemoveSiteJob _ -> NONE.unlimitedOnly();
      case TreeCommand.Demote m ->
          tree(m.directory(), true)
              .permittedBy(guard -> guard.trees().manageSnapshot(m, m.round()));
      case TreeCommand.Reinstate m ->
          tree(m.directory(), false)
              .permittedBy(guard -> guard.trees().manageSnapshot(m, m.round()));
      case TreeCommand.SetSchedule m ->
          tree(m.directory(), true).permittedBy(guard -> guard.trees().manage(m));
      case TreeCommand.ConfigureSchedule m ->
          tree(m.directory(), true).permittedBy(guard -> guard.trees().manage(m));
      case TreeCommand.SetQuota m -> tree(m.directory(), true).unlimitedOnly();
      case TreeCommand.SetReplicatedQuota m -> footprint(m.quota()).unlimitedOnly();
      case TreeCommand.LiftReplicatedQuota _ -> NONE.unlimitedOnly();
      case TreeCommand.Overdraw m ->
          tree(m.directory(), false).permittedBy(guard -> guard.trees().manage(m));
      case TreeCommand.RestoreSchedule m ->
          tree(m.directory(), true)
              .needingSpace(true)
              .permittedBy(guard -> guard.trees().restoreSchedule(m));
    };
  }

  /** The {@link Footprint#delegations} of a command, computed only if they are needed. */
  static Consumer<CommandTargets> delegations(Command command) {
    return targets -> footprint(command).delegations().accept(targets);
  }

  public static boolean needsSpace(ExtentCommand.Allocation allocation) {
    return allocation.count() != 0 && !allocation.useReserve();
  }

  private static Footprint newEntry(long parent) {
    return NONE.changing(parent).recalling(targets -> targets.directory(parent)).needingSpace(true);
  }

  private static Declaration ofVolumes(Footprint footprint, VolumeCommand command) {
    return footprint.rewrittenBy(guard -> guard.volumes().permit(command));
  }

  private static Footprint newFile(long parent, String name) {
    return newEntry(parent).checking(tree -> tree.requireRoomForInode(parent, name));
  }

  /**
   * @param xattr empty unless an extended attribute changes
   */
  private static Footprint attributes(long inode, String xattr) {
    return NONE.changing(inode)
        .recalling(targets -> targets.attribute(inode, xattr))
        .logging(ChangeKind.ATTRIBUTES, inode);
  }

  private static Footprint access(long inode) {
    return NONE.changing(inode).recalling(targets -> targets.inode(inode));
  }

  private static Footprint commit(long inode, Command.Link link) {
    return NONE.recalling(targets -> targets.directory(link.parent()))
        .awaiting(link.replace() ? MAY_DELETE : NO_WAIT)
        .logging(ChangeKind.MODIFIED, inode);
  }

  private static Footprint commit(CommitFiles m) {
    List<CommitFiles.Name> names =
        m.files().stream()
            .limit(CommitFiles.MAX_FILES)
            .map(CommitFiles.File::name)
            .filter(Objects::nonNull)
            .toList();
    return NONE.recalling(targets -> names.forEach(targets::name))
        .awaiting(names.isEmpty() ? NO_WAIT : MAY_DELETE)
        .logging(ChangeKind.MODIFIED, m.isPack() ? 0 : m.inode())
        .needingSpace(m.files().stream().anyMatch(Declarations::addsRows));
  }

  private static boolean addsRows(CommitFiles.File file) {
    CommitFiles.Name name = file.name();
    return file.target() instanceof CommitFiles.Created
        || (file.target() instanceof CommitFiles.Delegated operation
            && operation.command() != null
            && operation.inode() != 0)
        || (name != null && name.weight() > 0);
  }

  private static Footprint protection(TreeCommand m, String snapshot) {
    Footprint plain = NONE.changing(m.directory());
    return snapshot.contains("@")
        ? plain.recalling(targets -> targets.directory(m.directory()))
        : plain;
  }

  private static Footprint tree(long directory, boolean recall) {
    Footprint plain = NONE.changing(directory);
    return recall ? plain.recalling(targets -> targets.tree(directory)) : plain;
  }
}
