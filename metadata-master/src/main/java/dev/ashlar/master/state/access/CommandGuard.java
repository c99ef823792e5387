package dev.ashlar.master.state.access;

import dev.ashlar.master.state.content.Holds;
import dev.ashlar.master.state.object.VersionPlace;
import dev.ashlar.master.state.posix.Delegations;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.tree.SafetySnapshots;
import dev.ashlar.master.state.tree.StoreNames;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.Precondition;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Checks the command of a restricted caller in the same transaction that applies it. The switch has
 * no default, so a new command does not compile until it has a rule.
 *
 * <p>A lease is like a file descriptor: permission is checked when it is granted. Commands under a
 * lease can name only the chunks that were staged under it.
 */
public final class CommandGuard {
  private final Changes c;
  private final Caller caller;
  private final long client;
  private final Permissions permissions;
  private final EntryRules entries;
  private final AttributeRules attributes;
  private final NewInodes newInodes;

  private CommandGuard(Changes c, Caller caller, long client) {
    this.c = c;
    this.caller = caller;
    this.client = client;
    permissions = new Permissions(c, caller);
    entries = new EntryRules(c, caller, permissions);
    attributes = new AttributeRules(c, caller, permissions);
    newInodes = new NewInodes(c, caller);
  }

  /** The guard for the sender of the current command; null if its credentials have no limits. */
  public static @Nullable CommandGuard ifRestricted(Changes c, long client) {
    Caller caller = c.caller();
    return caller == null || !caller.isRestricted() ? null : new CommandGuard(c, caller, client);
  }

  /** Passes the permitted form of the command to {@code execute}, or throws a {@link Refusal}. */
  public Message apply(Command command, Function<Command, Message> execute) {
    if (command instanceof Command.CommitPack m) {
      return commitPack(m, execute);
    }
    Message reply = execute.apply(permitted(command));
    if (reply instanceof MasterReply.Opened opened) {
      grant(command, opened);
    } else if (reply instanceof ExtentReply.Resumed resumed) {
      grant(command, resumed.opened());
    }
    return command instanceof PosixCommand.SetLocks m
            && reply instanceof PosixReply.Granted granted
            && !permissions.mayUse(m.key().inode(), Permissions.STAT)
        ? new PosixReply.Granted(granted.token(), null)
        : reply;
  }

  /** Records the rights with which a command has opened a file. */
  private void grant(Command command, MasterReply.Opened opened) {
    long inode = opened.attr().inode();
    byte[] key =
        switch (command) {
          case PosixCommand.HoldFile m -> Grants.key(inode, m.hold());
          case PosixCommand.CreateHeld m -> Grants.key(inode, m.hold());
          case PosixCommand.CreateUnnamed m -> Grants.key(inode, m.hold());
          default -> Grants.key(inode, opened.epoch());
        };
    boolean writes =
        !(command instanceof PosixCommand.HoldFile m && m.wish() == PosixCommand.LeaseWish.NONE);
    Grants.add(
        c,
        key,
        client,
        (writes ? Mode.WRITE : 0) | (permissions.allows(inode, Mode.READ) ? Mode.READ : 0));
  }

  /** Checks a command. Returns it with the owner and the mode that the caller may set. */
  private Command permitted(Command command) {
    switch (command) {
      case Command.OpenSession _,
          Command.CloseSession _,
          Command.ReleaseLease _,
          ExtentCommand.AllocateChunks _,
          ExtentCommand.StageEdits _,
          PosixCommand.OpenClientLease _,
          PosixCommand.ReturnDelegation _,
          PosixCommand.OpenClientLeaseWithGrace _,
          PosixCommand.ResumeClientLease _,
          PosixCommand.CloseClientLease _,
          PosixCommand.DropHolds _ -> {}
      case PosixCommand.UrgeRecall _ -> {} // has an effect only for a hold that waits to write
      case ExtentCommand.Relocate _ -> {} // moves only the extents of Permissions.relocatable
      case CommitFiles _, Command.CommitPack _ -> {} // each file is checked by itself
      case Command.Allocate m -> allowOnly(m.fresh(), m);
      case Command.Mkdir m -> {
        entries.mkdir(m.parent(), m.name());
        return newInodes.assignOwner(m);
      }
      case PosixCommand.Delegate m -> {
        Command.Mkdir directory = m.directory();
        allowOnly(
            caller.uid() == 0 && !NewInodes.isVolumeDirectory(directory.parent(), directory.name()),
            m);
        entries.mkdir(directory.parent(), directory.name());
      }
      case Command.Create m -> {
        create(m);
        return newInodes.assignOwner(m);
      }
      case Command.Mknod m -> {
        entries.create(m.parent(), m.name(), NodeType.FILE);
        return newInodes.assignOwner(m);
      }
      case PosixCommand.CreateHeld m -> {
        entries.create(m.file().parent(), m.file().name(), NodeType.FILE);
        return new PosixCommand.CreateHeld(m.hold(), newInodes.assignOwner(m.file()), m.dropped());
      }
      case PosixCommand.CreateUnnamed m -> {
        permissions.require(m.file().parent(), Mode.WRITE | Mode.SEARCH);
        return new PosixCommand.CreateUnnamed(
            m.hold(), newInodes.assignOwner(m.file()), m.dropped());
      }
      case PosixCommand.MakeSpecial m -> {
        entries.createSpecial(m.node(), m.rdev());
        return new PosixCommand.MakeSpecial(newInodes.assignOwner(m.node()), m.rdev());
      }
      case Command.Symlink m -> {
        entries.create(m.parent(), m.name(), NodeType.SYMLINK);
        return newInodes.assignOwner(m);
      }
      case ExtentCommand.KeepPart m -> entries.stage(m.directory());
      case ExtentCommand.ResumePart m -> {
        entries.stage(m.directory());
        return caller.uid() == 0
            ? m
            : new ExtentCommand.ResumePart(
                m.directory(), m.name(), m.source(), caller.uid(), m.fences());
      }
      case Command.Stage m -> {
        entries.stage(m.policyParent());
        return newInodes.assignOwner(m);
      }
      case PosixCommand.RenameWithWhiteout m -> {
        entries.rename(m.rename());
        entries.requireOutsideStores(m.rename().parent(), m.rename().name());
        // Check the parent too: credentials for a volume may create only regular files.
        permissions.require(m.rename().parent(), Mode.WRITE | Mode.SEARCH);
        return newInodes.assignOwner(m);
      }
      case Command.SetAttr m -> {
        return attributes.set(m);
      }
      case Command.HardLink m -> entries.hardLink(m);
      case Command.Unlink m -> entries.remove(m.parent(), m.name());
      case ExtentCommand.UnlinkStoreFiles m ->
          m.unlinks().forEach(unlink -> entries.remove(unlink.parent(), unlink.name()));
      case Command.Rmdir m -> entries.remove(m.parent(), m.name());
      case Command.Rename m -> entries.rename(m);
      case Command.AcquireLease m -> permissions.require(m.inode(), Mode.WRITE);
      case Command.BreakLease m ->
          permissions.requireOwner(permissions.visible(m.inode()), "break its lease");
      case PosixCommand.HoldFile m when m.wish() == PosixCommand.LeaseWish.NONE ->
          requireOpenable(m.inode());
      case PosixCommand.HoldFile m
          when (Grants.rights(c, Grants.key(m.inode(), m.hold())) & Mode.WRITE) != 0 -> {}
      case PosixCommand.HoldFile m -> permissions.require(m.inode(), Mode.WRITE);
      case PosixCommand.SetLocks m -> setLocks(m);
      case Command.Truncate m when m.epoch() == 0 -> {
        permissions.require(m.inode(), Mode.WRITE);
        attributes.clearSetId(m.inode());
      }
      case Command.Truncate m -> write(m.inode(), Command.Link.NONE);
      case JournalCommand.OpenJournal m -> write(m.inode(), Command.Link.NONE);
      case Command.Commit m -> write(m.inode(), m.link());
      case ExtentCommand.CommitExtents m -> write(m.inode(), m.link());
      case PosixCommand.CommitSmallFiles m ->
          m.files().forEach(file -> write(file.inode(), Command.Link.NONE));
      case ExtentCommand.CloneRange m -> {
        readers(m.source()).requireRead(m.source());
        write(m.inode(), Command.Link.NONE);
      }
      case ExtentCommand.Freeze m -> {
        m.sources().forEach(source -> readers(source).requireRead(source));
        m.files().stream()
            .limit(ExtentCommand.Freeze.MAX_FILES)
            .forEach(file -> entries.create(m.directory(), file.name(), NodeType.FILE));
        return newInodes.assignOwner(m);
      }
      case TreeCommand.CreateSnapshot m -> manageTree(m);
      case TreeCommand.CreateLockedSnapshot m -> manageTree(m);
      case TreeCommand.CreateSafetySnapshot m -> takeSafetySnapshot(m);
      case TreeCommand.DeleteSnapshot m when ownsSafetySnapshot(m, m.name()) -> {}
      case TreeCommand.DeleteSnapshot m -> manageTree(m);
      case TreeCommand.LockSnapshot m -> {
        allowOnly(caller.uid() == 0, m);
        manageSnapshot(m, m.name());
      }
      case TreeCommand.HoldSnapshot m -> manageSnapshot(m, m.name());
      case TreeCommand.ReleaseSnapshot m -> manageSnapshot(m, m.name());
      case TreeCommand.OfSite m -> allowOnly(false, m);
      case TreeCommand.Demote m -> manageSnapshot(m, m.round());
      case TreeCommand.Reinstate m -> manageSnapshot(m, m.round());
      case TreeCommand.HoldSnapshotForSend m when m.name().contains("@") ->
          volumeSnapshot(m, m.name())
              .ifPresent(file -> permissions.requireRead(file.attr().inode()));
      case TreeCommand.HoldSnapshotForSend m when ownsSafetySnapshot(m, m.name()) -> {}
      case TreeCommand.HoldSnapshotForSend m -> permissions.requireWholeTree(m.directory());
      case TreeCommand.SetSchedule m -> manageTree(m);
      case TreeCommand.ConfigureSchedule m -> manageTree(m);
      case TreeCommand.Overdraw m -> manageTree(m);
      case TreeCommand.RestoreSchedule m -> {
        manageTree(m);
        readers(m.frozen()).requireWholeTree(m.frozen());
      }
      case ObjectCommand.MoveVersion m -> moveVersion(m);
      case ObjectCommand.HideVersion m -> moveVersion(m.move());
      case ObjectCommand.SettleRestored m -> {
        allowOnly(caller.uid() == 0, m);
        permissions.require(m.inode(), Mode.WRITE);
      }
      case Command.SetXattr m -> attributes.setXattr(m);
      case Command.RemoveXattr m -> attributes.removeXattr(m);
      case ExtentCommand.SetFilePolicy m ->
          permissions.requireOwner(permissions.visible(m.inode()), "change its policy");
      case Command.Detach _,
          Command.Guarded _, // arrives here only inside another command
          TreeCommand.SetQuota _,
          TreeCommand.SetReplicatedQuota _,
          TreeCommand.LiftReplicatedQuota _,
          ObjectCommand.PutDirectory _,
          ObjectCommand.Remove _,
          ObjectCommand.Delete _,
          ObjectCommand.SetVersioning _,
          ObjectCommand.SetBucketLock _,
          ObjectCommand.SetLimitedBucketLock _,
          ObjectCommand.SetRetention _,
          ObjectCommand.SetLegalHold _,
          ObjectCommand.SetLifecycle _,
          ExtentCommand.Transition _,
          ExtentCommand.ReplaceSnapshot _,
          ObjectCommand.CreateAccessKey _,
          ObjectCommand.CreateLimitedKey _,
          ObjectCommand.RemoveAccessKey _ ->
          allowOnly(false, command);
    }
    return command;
  }

  /** Refuses a condition whose outcome would reveal something that the caller cannot see. */
  public void requireVisible(Precondition condition) {
    switch (condition) {
      case Precondition.Named m -> {
        var _ = entries.lookup(m.parent(), m.name());
      }
      case Precondition.Unchanged m -> permissions.requireUse(m.inode(), Permissions.STAT);
      case Precondition.Snapshot m -> permissions.requireUse(m.directory(), Permissions.STAT);
      case Precondition.Untouched m -> permissions.requireUse(m.inode(), Permissions.STAT);
      case Precondition.LifecycleRules m -> permissions.requireUse(m.bucket(), Permissions.STAT);
      case Precondition.Leased _ -> {} // holds only for the caller's own lease
    }
  }

  private void allowOnly(boolean allowed, Command command) {
    if (!allowed) {
      throw permissions.denied(
          command.getClass().getSimpleName(),
          "this needs credentials without a uid, path or volume");
    }
  }

  private void manageTree(TreeCommand m) {
    allowOnly(caller.uid() == 0, m);
    permissions.require(m.directory(), Mode.WRITE);
  }

  /**
   * The taker owns the top of the snapshot, and so must be allowed to list the directory. Its owner
   * can take that right.
   */
  private void takeSafetySnapshot(TreeCommand m) {
    if (!c.has(FeatureLevel.PRIVATE_SAFETY_SNAPSHOTS)) {
      manageTree(m);
    } else if (!permissions.owns(permissions.directory(m.directory()))) {
      permissions.require(m.directory(), Mode.WRITE | Mode.SEARCH);
      permissions.require(m.directory(), Mode.READ);
    }
  }

  private boolean ownsSafetySnapshot(TreeCommand m, String name) {
    return SafetySnapshots.isOwnedBy(c, m.directory(), name, caller.uid())
        && (permissions.allows(m.directory(), Mode.SEARCH)
            || (caller.uid() != 0 && c.inode(m.directory()) == null));
  }

  private void manageSnapshot(TreeCommand m, String name) {
    if (name.contains("@")) {
      volumeSnapshot(m, name)
          .ifPresent(file -> permissions.requireOwner(file, "lock, hold or release it"));
    } else {
      manageTree(m);
    }
  }

  private Optional<InodeRow> volumeSnapshot(TreeCommand m, String name) {
    return Optional.ofNullable(entries.lookup(m.directory(), name));
  }

  private void create(Command.Create m) {
    entries.create(m.parent(), m.name(), NodeType.FILE);
    InodeRow existing = entries.lookup(m.parent(), m.name());
    if (existing != null && !m.exclusive()) {
      permissions.require(existing.attr().inode(), Mode.WRITE);
    }
  }

  private void write(long inode, Command.Link link) {
    LeaseRow lease = c.lease(inode);
    if (lease == null || lease.client() != client) {
      return; // the command fails with LEASE_LOST
    }
    if (link.parent() != 0) {
      permissions.requireOwner(Inodes.existing(c, inode), "give it a name");
      entries.link(link);
    }
    attributes.clearSetId(inode);
  }

  /** Refuses unless the caller may give this name to a file that exists. */
  public void checkName(long inode, CommitFiles.Name name) {
    permissions.requireOwner(Inodes.existing(c, inode), "give it a name");
    checkName(name);
  }

  /** Refuses unless the caller may give this name to a file of its own. */
  public void checkName(CommitFiles.Name name) {
    entries.link(name);
    name.xattrs().forEach(xattr -> attributes.initialXattr(name.name(), xattr.name()));
  }

  /** The attributes that a new file of the caller gets below a directory. */
  public CommitFiles.Created assignOwner(CommitFiles.Created file, long directory) {
    return newInodes.assignOwner(file, directory);
  }

  /** Clears the set-ID bits that a file loses when the caller writes it. */
  public void clearSetId(long inode) {
    attributes.clearSetId(inode);
  }

  private void moveVersion(ObjectCommand.MoveVersion m) {
    allowOnly(caller.uid() == 0, m);
    permissions.require(m.inode(), Mode.WRITE);
    StoreNames stores = new StoreNames(c);
    // Otherwise the file would leave the caller's path, and its quota.
    if (VersionPlace.find(c, m.inode())
        .filter(at -> permissions.allows(at.bucket(), Mode.WRITE))
        .filter(at ->
            at.key().stream().limit(1).noneMatch(name -> stores.isReserved(at.bucket(), name)))
        .isEmpty()) {
      throw new Refusal(ErrorCode.INVALID, "The file is in no bucket of these credentials");
    }
  }

  private void requireOpenable(long inode) {
    if (!permissions.mayUse(inode, Mode.WRITE)) {
      readers(inode).requireRead(inode);
    }
  }

  /** The permissions for reading an inode, which may be in a snapshot. */
  private Permissions readers(long inode) {
    return SnapshotIds.isFrozen(inode) ? new Permissions(c.stored(), caller) : permissions;
  }

  /** Unlocking is always allowed, and so are locks on a deleted file. */
  private void setLocks(PosixCommand.SetLocks m) {
    long inode = m.key().inode();
    boolean deleted =
        c.inode(inode) == null
            && inode < c.cluster().nextInode()
            && !Delegations.isUnused(c, inode);
    if (!m.ranges().isEmpty() && !deleted) {
      requireOpenable(inode);
      if (!m.key().flock() && m.ranges().stream().anyMatch(PosixCommand.LockRange::exclusive)) {
        permissions.requireUse(inode, Mode.WRITE);
      }
    }
  }

  /** Each file of a pack is permitted or refused by itself. */
  private Message commitPack(Command.CommitPack m, Function<Command, Message> execute) {
    if (m.files().size() > Command.CommitPack.MAX_FILES || Holds.isHeld(c, m.inode())) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A pack must be a staged file with at most " + Command.CommitPack.MAX_FILES + " files");
    }
    List<Command.PackedFile> permitted = new ArrayList<>();
    Map<Integer, MasterReply.PackedOutcome> refused = new TreeMap<>();
    for (int i = 0; i < m.files().size(); i++) {
      try {
        entries.link(m.files().get(i).link());
        permitted.add(newInodes.assignOwner(m.files().get(i)));
      } catch (Refusal refusal) {
        refused.put(i, new MasterReply.PackedOutcome(null, refusal.reply().withoutReason()));
      }
    }
    Message reply =
        execute.apply(
            new Command.CommitPack(
                m.inode(), m.epoch(), m.chunks(), permitted, List.of(), m.next(), m.groups()));
    if (!(reply instanceof MasterReply.Packed packed)) {
      return reply;
    }
    List<MasterReply.PackedOutcome> outcomes = new ArrayList<>(packed.outcomes());
    refused.forEach(outcomes::add);
    return new MasterReply.Packed(outcomes, packed.next());
  }
}
