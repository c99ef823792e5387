package dev.ashlar.master.state;

import static dev.ashlar.master.state.Footprint.Store.NEEDS_SPACE;
import static dev.ashlar.master.state.Footprint.Store.WORKS_WHEN_FULL;

import dev.ashlar.master.state.Footprint.JournalWait;
import dev.ashlar.master.state.Footprint.Store;
import dev.ashlar.master.state.posix.ChangeLog.Event;
import dev.ashlar.master.state.posix.CommandTargets;
import dev.ashlar.master.state.posix.LeaseGrace;
import dev.ashlar.master.state.tree.TreeGuard;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply.ChangeKind;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.NullMarked;

/**
 * Declares what each command touches ({@link Footprint}). The switch has no default and names no
 * family of commands, so a new command does not compile until it is declared here. The same holds
 * for its permission, in {@link dev.ashlar.master.state.access.CommandGuard}.
 */
@NullMarked
@SuppressWarnings("UnnecessaryLambda") // the constants name the answers
public final class Footprints {
  private static final Consumer<TreeGuard> NO_GROWTH = _ -> {};

  /** Commits, clones and objects check snapshots and quotas for each file, where it is applied. */
  private static final Consumer<TreeGuard> CHECKED_PER_FILE = _ -> {};

  private static final Consumer<CommandTargets> NO_RECALL = _ -> {};
  private static final Predicate<LeaseGrace> NO_REVOCATION = _ -> false;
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
          ExtentCommand.Relocate _,
          ObjectCommand.RemoveAccessKey _,
          PosixCommand.OpenClientLease _,
          PosixCommand.OpenClientLeaseWithGrace _,
          PosixCommand.ResumeClientLease _,
          PosixCommand.CloseClientLease _,
          PosixCommand.DropHolds _,
          PosixCommand.UrgeRecall _,
          PosixCommand.ReturnDelegation _ ->
          outsideTheTree(WORKS_WHEN_FULL);
      case Command.Allocate _, ObjectCommand.CreateLimitedKey _, ObjectCommand.CreateAccessKey _ ->
          outsideTheTree(NEEDS_SPACE);
      case ExtentCommand.AllocateChunks m -> outsideTheTree(store(m.allocation()));

      // New inodes and names.
      case Command.Mkdir m -> newEntry(m.parent(), tree -> tree.mkdir(m), NO_REVOCATION);
      case Command.Mknod m ->
          newEntry(m.parent(), tree -> tree.create(m.parent(), m.name()), NO_REVOCATION);
      case Command.Symlink m ->
          newEntry(m.parent(), tree -> tree.create(m.parent(), m.name()), NO_REVOCATION);
      case Command.Create m ->
          newEntry(
              m.parent(),
              tree -> tree.create(m.parent(), m.name()),
              grace -> !m.exclusive() && grace.revokeWriter(m.parent(), m.name()));
      case PosixCommand.Delegate m -> of(m.directory());
      case PosixCommand.CreateHeld m -> of(m.file());
      case PosixCommand.MakeSpecial m -> of(m.node());
      case Command.Stage m -> unnamedFile(m.policyParent(), NO_RECALL);
      case PosixCommand.CreateUnnamed m ->
          unnamedFile(m.file().parent(), targets -> targets.inode(m.file().parent()));
      case Command.HardLink m ->
          new Footprint(
              List.of(m.inode(), m.parent()),
              tree -> tree.link(m),
              targets -> targets.directory(m.parent()).inode(m.inode()),
              NO_REVOCATION,
              new JournalWait.File(m.inode()),
              Event.NONE,
              NEEDS_SPACE);

      // Removals and renames.
      case Command.Unlink m ->
          removal(
              m.parent(),
              tree -> tree.unlink(m.parent(), m.name()),
              targets -> targets.directory(m.parent()),
              MAY_DELETE);
      case Command.Detach m ->
          new Footprint(
              List.of(m.link().parent(), m.log()),
              tree -> tree.unlink(m.link().parent(), m.link().name()),
              targets -> targets.directory(m.link().parent()).inode(m.log()),
              NO_REVOCATION,
              NO_WAIT,
              Event.NONE,
              WORKS_WHEN_FULL);
      case Command.Rmdir m ->
          removal(m.parent(), NO_GROWTH, targets -> targets.entry(m.parent(), m.name()), NO_WAIT);
      case Command.Rename m -> rename(m, tree -> tree.rename(m), WORKS_WHEN_FULL);
      case PosixCommand.RenameWithWhiteout m ->
          rename(m.rename(), tree -> tree.renameWithWhiteout(m.rename()), NEEDS_SPACE);

      // Attributes.
      case ExtentCommand.Transition m ->
          attributes(
              m.change().inode(), "", new JournalWait.File(m.change().inode()), WORKS_WHEN_FULL);
      case Command.SetAttr m ->
          attributes(m.inode(), "", new JournalWait.File(m.inode()), WORKS_WHEN_FULL);
      case ExtentCommand.SetFilePolicy m ->
          attributes(m.inode(), "", new JournalWait.File(m.inode()), WORKS_WHEN_FULL);
      case Command.SetXattr m ->
          attributes(
              m.inode(),
              m.name(),
              m.name().equals(Attrs.CAPABILITY) ? new JournalWait.File(m.inode()) : NO_WAIT,
              NEEDS_SPACE);
      case Command.RemoveXattr m -> attributes(m.inode(), m.name(), NO_WAIT, WORKS_WHEN_FULL);

      // Access to an existing file.
      case Command.AcquireLease m ->
          access(m.inode(), grace -> grace.revokeWriter(m.inode()), NO_WAIT, Event.NONE);
      case Command.Truncate m ->
          access(
              m.inode(),
              grace -> m.epoch() == 0 && grace.revokeWriter(m.inode()),
              NO_WAIT,
              modified(m.inode()));
      case PosixCommand.HoldFile m ->
          access(
              m.inode(), grace -> grace.revokeFor(m), new JournalWait.File(m.inode()), Event.NONE);
      case PosixCommand.SetLocks m ->
          new Footprint(
              List.of(),
              NO_GROWTH,
              targets -> targets.inode(m.key().inode()),
              grace -> grace.revokeFor(m),
              new JournalWait.OtherWriter(m.key().inode()),
              Event.NONE,
              WORKS_WHEN_FULL);
      case JournalCommand.OpenJournal m ->
          new Footprint(
              List.of(),
              tree -> tree.openJournal(m.inode()),
              NO_RECALL,
              NO_REVOCATION,
              NO_WAIT,
              Event.NONE,
              WORKS_WHEN_FULL);

      // Content. A pack logs each of its files itself.
      case CommitFiles m -> commit(m);
      case Command.Commit m -> commit(m.inode(), m.link());
      case ExtentCommand.CommitExtents m -> commit(m.inode(), m.link());
      case PosixCommand.CommitSmallFiles _ ->
          perFile(NO_RECALL, NO_WAIT, Event.NONE, WORKS_WHEN_FULL);
      case Command.CommitPack m ->
          perFile(
              targets ->
                  m.files().stream()
                      .limit(CommitFiles.MAX_FILES)
                      .forEach(file -> targets.directory(file.link().parent())),
              MAY_DELETE,
              Event.NONE,
              m.files().isEmpty() ? WORKS_WHEN_FULL : NEEDS_SPACE);
      case ExtentCommand.CloneRange m ->
          perFile(
              targets -> targets.inode(m.source()),
              m.sourceVersion() == ExtentCommand.LATEST
                  ? new JournalWait.File(m.source())
                  : NO_WAIT,
              modified(m.inode()),
              NEEDS_SPACE);
      case ObjectCommand.PutDirectory m ->
          perFile(targets -> targets.directoryName(m.name()), NO_WAIT, Event.NONE, NEEDS_SPACE);
      case ObjectCommand.Remove m ->
          perFile(
              targets -> targets.key(m.bucket(), m.key()), MAY_DELETE, Event.NONE, WORKS_WHEN_FULL);

      case ObjectCommand.Delete m ->
          perFile(
              targets -> targets.key(m.bucket(), m.key()), MAY_DELETE, Event.NONE, WORKS_WHEN_FULL);
      case ObjectCommand.SetVersioning m -> attributes(m.bucket(), "", NO_WAIT, WORKS_WHEN_FULL);
      case ObjectCommand.SetLifecycle m ->
          attributes(
              m.bucket(), "", NO_WAIT, m.rules().length == 0 ? WORKS_WHEN_FULL : NEEDS_SPACE);
      case ObjectCommand.SetBucketLock m ->
          new Footprint(
              List.of(m.bucket()),
              NO_GROWTH,
              targets -> targets.tree(m.bucket()),
              NO_REVOCATION,
              NO_WAIT,
              Event.NONE,
              WORKS_WHEN_FULL);
      case ObjectCommand.SetRetention m -> objectLock(m.inode());
      case ObjectCommand.SetLegalHold m -> objectLock(m.inode());

      // Whole trees.
      case TreeCommand.CreateSnapshot m ->
          tree(m, m.recall(), new JournalWait.Tree(m.directory()), NEEDS_SPACE);
      case TreeCommand.CreateLockedSnapshot m -> of(m.snapshot());
      case TreeCommand.DeleteSnapshot m -> tree(m, false, NO_WAIT, WORKS_WHEN_FULL);
      case TreeCommand.LockSnapshot m -> protection(m, m.name());
      case TreeCommand.HoldSnapshot m -> protection(m, m.name());
      case TreeCommand.HoldSnapshotForSend m -> protection(m, m.name());
      case TreeCommand.ReleaseSnapshot m -> protection(m, m.name());
      case TreeCommand.SetSchedule m -> tree(m, true, NO_WAIT, WORKS_WHEN_FULL);
      case TreeCommand.ConfigureSchedule m -> tree(m, true, NO_WAIT, WORKS_WHEN_FULL);
      case TreeCommand.SetQuota m -> tree(m, true, NO_WAIT, WORKS_WHEN_FULL);
      case TreeCommand.Overdraw m -> tree(m, false, NO_WAIT, WORKS_WHEN_FULL);
      case TreeCommand.RestoreSchedule m -> tree(m, true, NO_WAIT, NEEDS_SPACE);
    };
  }

  /** The {@link Footprint#delegations} of a command, computed only if they are needed. */
  static Consumer<CommandTargets> delegations(Command command) {
    return targets -> of(command).delegations().accept(targets);
  }

  public static Store store(ExtentCommand.Allocation allocation) {
    return allocation.count() == 0 || allocation.useReserve() ? WORKS_WHEN_FULL : NEEDS_SPACE;
  }

  private static Event modified(long inode) {
    return new Event(ChangeKind.MODIFIED, inode);
  }

  /** For a command that changes no name, attribute or byte that readers of the tree see. */
  private static Footprint outsideTheTree(Store store) {
    return new Footprint(
        List.of(), NO_GROWTH, NO_RECALL, NO_REVOCATION, NO_WAIT, Event.NONE, store);
  }

  private static Footprint newEntry(
      long parent, Consumer<TreeGuard> quotas, Predicate<LeaseGrace> lapsedLeases) {
    return new Footprint(
        List.of(parent),
        quotas,
        targets -> targets.directory(parent),
        lapsedLeases,
        NO_WAIT,
        Event.NONE,
        NEEDS_SPACE);
  }

  /** For a new unnamed file, which counts against file quotas only once it is named. */
  private static Footprint unnamedFile(long directory, Consumer<CommandTargets> delegations) {
    return new Footprint(
        List.of(directory),
        NO_GROWTH,
        delegations,
        NO_REVOCATION,
        NO_WAIT,
        Event.NONE,
        NEEDS_SPACE);
  }

  private static Footprint removal(
      long parent,
      Consumer<TreeGuard> quotas,
      Consumer<CommandTargets> delegations,
      JournalWait journals) {
    return new Footprint(
        List.of(parent), quotas, delegations, NO_REVOCATION, journals, Event.NONE, WORKS_WHEN_FULL);
  }

  private static Footprint rename(Command.Rename m, Consumer<TreeGuard> quotas, Store store) {
    return new Footprint(
        List.of(m.parent(), m.newParent()),
        quotas,
        targets -> targets.movedEntry(m.parent(), m.name()).movedEntry(m.newParent(), m.newName()),
        NO_REVOCATION,
        MAY_DELETE,
        Event.NONE,
        store);
  }

  /**
   * @param xattr empty unless an extended attribute changes
   */
  private static Footprint attributes(long inode, String xattr, JournalWait journals, Store store) {
    return new Footprint(
        List.of(inode),
        NO_GROWTH,
        targets -> targets.attribute(inode, xattr),
        NO_REVOCATION,
        journals,
        new Event(ChangeKind.ATTRIBUTES, inode),
        store);
  }

  private static Footprint access(
      long inode, Predicate<LeaseGrace> lapsedLeases, JournalWait journals, Event event) {
    return new Footprint(
        List.of(inode),
        NO_GROWTH,
        targets -> targets.inode(inode),
        lapsedLeases,
        journals,
        event,
        WORKS_WHEN_FULL);
  }

  private static Footprint perFile(
      Consumer<CommandTargets> delegations, JournalWait journals, Event event, Store store) {
    return new Footprint(
        List.of(), CHECKED_PER_FILE, delegations, NO_REVOCATION, journals, event, store);
  }

  private static Footprint commit(long inode, Command.Link link) {
    return perFile(
        targets -> targets.directory(link.parent()),
        link.replace() ? MAY_DELETE : NO_WAIT,
        modified(inode),
        WORKS_WHEN_FULL);
  }

  private static Footprint commit(CommitFiles m) {
    List<CommitFiles.Name> names =
        m.files().stream()
            .limit(CommitFiles.MAX_FILES)
            .map(CommitFiles.File::name)
            .filter(Objects::nonNull)
            .toList();
    return perFile(
        targets -> names.forEach(targets::name),
        names.isEmpty() ? NO_WAIT : MAY_DELETE,
        m.isPack() ? Event.NONE : modified(m.inode()),
        m.files().stream().anyMatch(Footprints::addsRows) ? NEEDS_SPACE : WORKS_WHEN_FULL);
  }

  private static boolean addsRows(CommitFiles.File file) {
    CommitFiles.Name name = file.name();
    return file.target() instanceof CommitFiles.Created
        || (file.target() instanceof CommitFiles.Delegated operation
            && operation.command() != null
            && operation.inode() != 0)
        || (name != null && name.weight() > 0);
  }

  private static Footprint objectLock(long inode) {
    return perFile(targets -> targets.inode(inode), NO_WAIT, Event.NONE, WORKS_WHEN_FULL);
  }

  private static Footprint protection(TreeCommand m, String snapshot) {
    return new Footprint(
        List.of(m.directory()),
        NO_GROWTH,
        snapshot.contains("@") ? targets -> targets.directory(m.directory()) : NO_RECALL,
        NO_REVOCATION,
        NO_WAIT,
        Event.NONE,
        WORKS_WHEN_FULL);
  }

  private static Footprint tree(TreeCommand m, boolean recall, JournalWait journals, Store store) {
    return new Footprint(
        List.of(m.directory()),
        NO_GROWTH,
        recall ? targets -> targets.tree(m.directory()) : NO_RECALL,
        NO_REVOCATION,
        journals,
        Event.NONE,
        store);
  }
}
