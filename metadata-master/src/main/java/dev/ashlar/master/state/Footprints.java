package dev.ashlar.master.state;

import static dev.ashlar.master.state.Footprint.NONE;

import dev.ashlar.master.state.Footprint.JournalWait;
import dev.ashlar.master.state.posix.CommandTargets;
import dev.ashlar.protocol.internal.names.BucketXattrs;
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
import dev.ashlar.protocol.message.TreeCommand;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Declares what each command touches ({@link Footprint}). The switch has no default and names no
 * family of commands, so a new command does not compile until it is declared here. The same holds
 * for its permission, in {@link dev.ashlar.master.state.access.CommandGuard}.
 */
public final class Footprints {
  private static final JournalWait NO_WAIT = new JournalWait.None();
  private static final JournalWait MAY_DELETE = new JournalWait.DeletedFiles();

  private Footprints() {}

  public static Footprint of(Command command) {
    return switch (command) {
      case Command.OpenSession _,
          Command.CloseSession _,
          Command.ReleaseLease _,
          Command.BreakLease _,
          ExtentCommand.StageEdits _,
          ExtentCommand.KeepPart _,
          ExtentCommand.ResumePart _,
          ExtentCommand.Relocate _,
          ObjectCommand.RemoveAccessKey _,
          PosixCommand.OpenClientLease _,
          PosixCommand.OpenClientLeaseWithGrace _,
          PosixCommand.ResumeClientLease _,
          PosixCommand.CloseClientLease _,
          PosixCommand.DropHolds _,
          PosixCommand.UrgeRecall _,
          PosixCommand.ReturnDelegation _ ->
          NONE;
      case Command.Allocate _, ObjectCommand.CreateLimitedKey _, ObjectCommand.CreateAccessKey _ ->
          NONE.needingSpace(true);
      case ExtentCommand.AllocateChunks m -> NONE.needingSpace(needsSpace(m.allocation()));

      // New inodes and names. An unnamed file counts against file quotas only once it is named.
      case Command.Mkdir m -> newEntry(m.parent()).checking(tree -> tree.checkMkdir(m));
      case Command.Mknod m -> newFile(m.parent(), m.name());
      case Command.Symlink m -> newFile(m.parent(), m.name());
      case Command.Create m ->
          newFile(m.parent(), m.name())
              .revoking(grace -> !m.exclusive() && grace.revokeWriter(m.parent(), m.name()));
      case Command.Guarded m -> of(m.command());
      case PosixCommand.Delegate m -> of(m.directory());
      case PosixCommand.CreateHeld m -> of(m.file());
      case PosixCommand.MakeSpecial m -> of(m.node());
      case Command.Stage m -> NONE.changing(m.policyParent()).needingSpace(true);
      case PosixCommand.CreateUnnamed m -> access(m.file().parent()).needingSpace(true);
      case Command.HardLink m ->
          NONE.changing(m.inode(), m.parent())
              .checking(tree -> tree.checkLink(m))
              .recalling(targets -> targets.directory(m.parent()).inode(m.inode()))
              .awaiting(new JournalWait.File(m.inode()))
              .needingSpace(true);

      // Removals and renames.
      case Command.Unlink m ->
          NONE.changing(m.parent())
              .checking(tree -> tree.checkUnlink(m.parent(), m.name()))
              .recalling(targets -> targets.directory(m.parent()))
              .awaiting(MAY_DELETE);
      case ExtentCommand.UnlinkStoreFiles
              m -> // checks the quotas for each name where it is applied
          NONE.changing(m.directory())
              .recalling(targets -> targets.directory(m.directory()))
              .awaiting(MAY_DELETE);
      case Command.Detach m ->
          NONE.changing(m.link().parent(), m.log())
              .checking(tree -> tree.checkUnlink(m.link().parent(), m.link().name()))
              .recalling(targets -> targets.directory(m.link().parent()).inode(m.log()));
      case Command.Rmdir m ->
          NONE.changing(m.parent()).recalling(targets -> targets.entry(m.parent(), m.name()));
      case Command.Rename m ->
          NONE.changing(m.parent(), m.newParent())
              .checking(tree -> tree.checkRename(m))
              .recalling(targets ->
                  targets.movedEntry(m.parent(), m.name()).movedEntry(m.newParent(), m.newName()))
              .awaiting(MAY_DELETE);
      case PosixCommand.RenameWithWhiteout m ->
          of(m.rename())
              .checking(tree -> tree.checkRenameWithWhiteout(m.rename()))
              .needingSpace(true);

      // Attributes.
      case ExtentCommand.Transition m -> of(m.change());
      case Command.SetAttr m -> attributes(m.inode(), "").awaiting(new JournalWait.File(m.inode()));
      case ExtentCommand.SetFilePolicy m ->
          attributes(m.inode(), "").awaiting(new JournalWait.File(m.inode()));
      case Command.SetXattr m ->
          attributes(m.inode(), m.name())
              .awaiting(
                  m.name().equals(Attrs.CAPABILITY) ? new JournalWait.File(m.inode()) : NO_WAIT)
              .needingSpace(true);
      case Command.RemoveXattr m -> attributes(m.inode(), m.name());

      // Access to an existing file.
      case Command.AcquireLease m ->
          access(m.inode()).revoking(grace -> grace.revokeWriter(m.inode()));
      case Command.Truncate m ->
          access(m.inode())
              .revoking(grace -> m.epoch() == 0 && grace.revokeWriter(m.inode()))
              .logging(ChangeKind.MODIFIED, m.inode());
      case PosixCommand.HoldFile m ->
          access(m.inode())
              .revoking(grace -> grace.revokeFor(m))
              .awaiting(new JournalWait.File(m.inode()));
      case PosixCommand.SetLocks m ->
          NONE.recalling(targets -> targets.inode(m.key().inode()))
              .revoking(grace -> grace.revokeFor(m))
              .awaiting(new JournalWait.OtherWriter(m.key().inode()));
      case JournalCommand.OpenJournal m -> NONE.checking(tree -> tree.checkOpenJournal(m.inode()));

      // Content. Commits, clones and objects check snapshots and quotas for each file, where it is
      // applied. A pack logs each of its files itself.
      case CommitFiles m -> commit(m);
      case Command.Commit m -> commit(m.inode(), m.link());
      case ExtentCommand.CommitExtents m -> commit(m.inode(), m.link());
      case PosixCommand.CommitSmallFiles _ -> NONE;
      case Command.CommitPack m ->
          NONE.recalling(targets ->
                  m.files().stream()
                      .limit(CommitFiles.MAX_FILES)
                      .forEach(file -> targets.directory(file.link().parent())))
              .awaiting(MAY_DELETE)
              .needingSpace(!m.files().isEmpty());
      case ExtentCommand.CloneRange m ->
          NONE.recalling(targets -> targets.inode(m.source()))
              .awaiting(
                  m.sourceVersion() == ExtentCommand.LATEST
                      ? new JournalWait.File(m.source())
                      : NO_WAIT)
              .logging(ChangeKind.MODIFIED, m.inode())
              .needingSpace(true);
      case ExtentCommand.Freeze m ->
          NONE.changing(m.directory())
              .recalling(targets -> m.sources().forEach(targets.directory(m.directory())::inode))
              .awaiting(new JournalWait.Files(m.sources()))
              .needingSpace(true);
      case ExtentCommand.ReplaceSnapshot m ->
          NONE.changing(m.inode())
              .recalling(targets -> List.of(m.inode(), m.source()).forEach(targets::inode))
              .awaiting(new JournalWait.File(m.source()));
      case ObjectCommand.PutDirectory m ->
          NONE.recalling(targets -> targets.directoryName(m.name())).needingSpace(true);
      case ObjectCommand.Remove m ->
          NONE.recalling(targets -> targets.key(m.bucket(), m.key())).awaiting(MAY_DELETE);
      case ObjectCommand.Delete m ->
          NONE.recalling(targets -> targets.key(m.bucket(), m.key())).awaiting(MAY_DELETE);
      case ObjectCommand.SetVersioning m -> attributes(m.bucket(), BucketXattrs.VERSIONING);
      case ObjectCommand.SettleRestored m -> NONE.recalling(targets -> targets.inode(m.inode()));
      case ObjectCommand.SetLifecycle m ->
          attributes(m.bucket(), "").needingSpace(m.rules().length > 0);
      case ObjectCommand.SetBucketLock m -> tree(m.bucket(), true);
      case ObjectCommand.SetLimitedBucketLock m -> of(m.lock());
      case ObjectCommand.SetRetention m -> NONE.recalling(targets -> targets.inode(m.inode()));
      case ObjectCommand.HideVersion m -> of(m.move());
      case ObjectCommand.MoveVersion m ->
          NONE.recalling(targets -> targets.version(m.inode()))
              .awaiting(new JournalWait.File(m.inode()));
      case ObjectCommand.SetLegalHold m -> NONE.recalling(targets -> targets.inode(m.inode()));

      // Whole trees.
      case TreeCommand.CreateSnapshot m ->
          tree(m.directory(), m.recall())
              .awaiting(new JournalWait.Tree(m.directory()))
              .needingSpace(true);
      case TreeCommand.CreateLockedSnapshot m -> of(m.snapshot());
      case TreeCommand.CreateSafetySnapshot m -> of(m.snapshot(0));
      case TreeCommand.DeleteSnapshot m -> tree(m.directory(), false);
      case TreeCommand.LockSnapshot m -> protection(m, m.name());
      case TreeCommand.HoldSnapshot m -> protection(m, m.name());
      case TreeCommand.HoldSnapshotForSend m -> protection(m, m.name());
      case TreeCommand.ReleaseSnapshot m -> protection(m, m.name());
      case TreeCommand.CreateSnapshotSet m ->
          NONE.recalling(targets ->
                  Stream.<Command>concat(
                          m.directories().stream().limit(SiteJob.MAX_DIRECTORIES),
                          m.volumes().stream()
                              .limit(SiteJob.MAX_MEMBERS / ExtentCommand.Freeze.MAX_FILES))
                      .forEach(part -> of(part).delegations().accept(targets)))
              .awaiting(new JournalWait.Tree(Attr.ROOT))
              .needingSpace(true);
      case TreeCommand.PutSiteJob _, TreeCommand.RemoveSiteJob _ -> NONE;
      case TreeCommand.Demote m -> tree(m.directory(), true);
      case TreeCommand.Reinstate m -> tree(m.directory(), false);
      case TreeCommand.SetSchedule m -> tree(m.directory(), true);
      case TreeCommand.ConfigureSchedule m -> tree(m.directory(), true);
      case TreeCommand.SetQuota m -> tree(m.directory(), true);
      case TreeCommand.SetReplicatedQuota m -> of(m.quota());
      case TreeCommand.LiftReplicatedQuota _ -> NONE;
      case TreeCommand.Overdraw m -> tree(m.directory(), false);
      case TreeCommand.RestoreSchedule m -> tree(m.directory(), true).needingSpace(true);
    };
  }

  /** The {@link Footprint#delegations} of a command, computed only if they are needed. */
  static Consumer<CommandTargets> delegations(Command command) {
    return targets -> of(command).delegations().accept(targets);
  }

  public static boolean needsSpace(ExtentCommand.Allocation allocation) {
    return allocation.count() != 0 && !allocation.useReserve();
  }

  private static Footprint newEntry(long parent) {
    return NONE.changing(parent).recalling(targets -> targets.directory(parent)).needingSpace(true);
  }

  private static Footprint newFile(long parent, String name) {
    return newEntry(parent).checking(tree -> tree.checkNewEntry(parent, name));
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
        .needingSpace(m.files().stream().anyMatch(Footprints::addsRows));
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
