package dev.ashlar.master.state.access;

import dev.ashlar.master.state.bucket.VersionPlace;
import dev.ashlar.master.state.lease.DelegationTable;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.protection.StoreNames;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.Precondition;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Checks the command of a restricted caller in the same transaction that applies it. The
 * declaration of each command names the rules that it must pass.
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
  public Message apply(
      Command command, Supplier<Command> permitted, Function<Command, Message> execute) {
    if (command instanceof Command.CommitPack m) {
      return commitPack(m, execute);
    }
    Message reply = execute.apply(permitted.get());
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

  public EntryRules entries() {
    return entries;
  }

  public AttributeRules attributes() {
    return attributes;
  }

  public CreationRules creations() {
    return new CreationRules(c, caller, permissions, entries);
  }

  public TreeRules trees() {
    return new TreeRules(c, caller, permissions, entries);
  }

  public VolumeRights volumes() {
    return new VolumeRights(c, caller, permissions);
  }

  /** Requires the right to attach a subject on these terms. */
  public void attach(AttachmentCommand.Attach m) {
    new VolumeRights(c.stored(), caller).requireRead(m.subject());
    if (m.terms().writes()) {
      volumes().requireWrite(m.subject());
    }
  }

  /** The refusal of a command that limited credentials can never use. */
  public Refusal closed(Command command) {
    return permissions.closed(command);
  }

  public void allowOnly(boolean allowed, Command command) {
    permissions.allowOnly(allowed, command);
  }

  public void requireWritable(long inode) {
    permissions.require(inode, Mode.WRITE);
  }

  public void requireOwner(long inode, String action) {
    permissions.requireOwner(permissions.visible(inode), action);
  }

  public void setPolicy(ExtentCommand.SetFilePolicy m) {
    requireOwner(m.inode(), "change its policy");
    volumes().requirePolicy(m.inode(), m.policy());
  }

  /** A hold that was opened for writing can get the lease again after a chmod. */
  public void hold(PosixCommand.HoldFile m) {
    if (m.wish() == PosixCommand.LeaseWish.NONE) {
      requireOpenable(m.inode());
    } else if ((Grants.rights(c, Grants.key(m.inode(), m.hold())) & Mode.WRITE) == 0) {
      requireWritable(m.inode());
    }
  }

  public void truncate(Command.Truncate m) {
    if (m.epoch() == 0) {
      requireWritable(m.inode());
      attributes.clearSetId(m.inode());
    } else {
      write(m.inode(), Command.Link.NONE);
    }
  }

  public void cloneRange(ExtentCommand.CloneRange m) {
    permissions.toRead(c, m.source()).requireRead(m.source());
    write(m.inode(), Command.Link.NONE);
  }

  public void settleRestored(ObjectCommand.SettleRestored m) {
    allowOnly(caller.uid() == 0, m);
    requireWritable(m.inode());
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

  public void write(long inode, Command.Link link) {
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

  public void moveVersion(ObjectCommand.MoveVersion m) {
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
      permissions.toRead(c, inode).requireRead(inode);
    }
  }

  /** Unlocking is always allowed, and so are locks on a deleted file. */
  public void setLocks(PosixCommand.SetLocks m) {
    long inode = m.key().inode();
    boolean deleted =
        c.inode(inode) == null
            && inode < c.cluster().nextInode()
            && !DelegationTable.isUnused(c, inode);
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
