package dev.ashlar.master.server;

import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.leader.LockService;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.SpacePressure;
import dev.ashlar.master.state.snapshot.SafetySnapshots;
import dev.ashlar.master.state.snapshot.Schedules;
import dev.ashlar.master.state.snapshot.SnapshotSpace;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;

/**
 * Applies the rules for a client's command that only the leader can apply, because they depend on
 * its settings, clock or pins. The state machine checks all other permissions. Errors are {@link
 * Refusal}s.
 */
record CommandPreparer(
    RpcRequest request, MasterRequest.Submit submit, Metadata metadata, Leader leader) {
  /** Whether only old log entries may contain a command. No supported client sends it. */
  static boolean isRetired(Command command) {
    return command instanceof Command.Allocate
        || command instanceof Command.Commit
        || command instanceof Command.CommitPack
        || command instanceof ExtentCommand.CommitExtents
        || command instanceof PosixCommand.CommitSmallFiles;
  }

  /** Returns the form of the command that the leader places and proposes. */
  Command prepare() {
    Caller restricted = Authorizer.restricted(request);
    Command command = submit.command();
    if (restricted != null) {
      checkRestricted(restricted);
    } else {
      BackupGuard backups = BackupGuard.of(request, metadata);
      command = backups == null ? command : backups.permit(submit);
    }
    if (command instanceof TreeCommand.CreateSafetySnapshot m
        && !Authorizer.isDecided(submit, metadata)) {
      requireRoomForSafetySnapshot(m.lostBytes());
    }
    return withLockRules(command, restricted != null);
  }

  /** One that would give way at once must not be promised. */
  private void requireRoomForSafetySnapshot(long bytes) {
    if (leader.isShortOfSpace(metadata.topology(), bytes)) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "The cluster is too full to keep deleted data, or a rebuild needs the space; see 'ashlar health'");
    }
  }

  /** Checks the command of a sender that has a uid, path or volume. */
  private void checkRestricted(Caller caller) {
    switch (submit.command()) {
      case Command.Stage m when m.policyParent() != 0 -> requireDirectory(m.policyParent());
      case TreeCommand.CreateSnapshot m -> requireUnreserved(m);
      case TreeCommand.CreateLockedSnapshot m -> requireUnreserved(m.snapshot());
      case ExtentCommand.CloneRange m
          when m.sourceVersion() != ExtentCommand.LATEST
              && !Authorizer.isDecided(submit, metadata) ->
          metadata.inspect(
              t -> leader.contentFor(caller).requireVersion(t, m.source(), m.sourceVersion()));
      default -> {}
    }
  }

  /** Placement would fail too, but with the path of a file that the sender may not see. */
  private void requireDirectory(long inode) {
    InodeRow row = metadata.read(t -> t.inode(inode));
    if (row != null && !row.attr().isDirectory()) {
      throw new Refusal(ErrorCode.NOT_DIRECTORY, "inode " + inode + ": not a directory");
    }
  }

  private void requireUnreserved(TreeCommand.CreateSnapshot m) {
    if (m.replaces() == 0
        && metadata.read(t -> SafetySnapshots.hasOthers(t, TreeCommand.CreateSnapshot.UNRESERVED))
        && !Authorizer.isDecided(submit, metadata)) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "The cluster is near its limit of snapshots, and keeps the rest for schedules and for credentials without limits");
    }
  }

  /** Checks the terms of new locks, and adds the leader's time to the commands that need it. */
  private Command withLockRules(Command command, boolean restricted) {
    LockService locks = leader.locks();
    return switch (command) {
      case TreeCommand.LockSnapshot m ->
          new TreeCommand.LockSnapshot(
              m.directory(),
              m.name(),
              m.termMs(),
              startLock(m.directory(), m.name(), m.termMs(), restricted));
      case TreeCommand.CreateLockedSnapshot m ->
          new TreeCommand.CreateLockedSnapshot(
              m.snapshot(),
              m.termMs(),
              startLock(m.directory(), m.snapshot().name(), m.termMs(), restricted));
      // The schedule will take its snapshots with a master's rights, so it is refused now.
      case TreeCommand.ConfigureSchedule m when m.lockMs() != 0 -> {
        locks.requireAllowed(m.lockMs(), restricted);
        yield m;
      }
      case CommitFiles m -> {
        locks.admit(m);
        yield m;
      }
      // Each of these can lead to a new version in a bucket.
      case Command.Create _,
          Command.AcquireLease _,
          Command.Rename _,
          Command.HardLink _,
          PosixCommand.CreateHeld _,
          PosixCommand.HoldFile _,
          ObjectCommand.SettleRestored _ -> {
        locks.refreshForDefaultRetention();
        yield command;
      }
      // The state machine refuses these commands from a restricted sender.
      case ObjectCommand m when !restricted -> locks.prepare(m);
      default -> command;
    };
  }

  /** Checks the lock of a snapshot. A master locks for a schedule, within its author's limits. */
  private ClockReading startLock(long directory, String name, long termMs, boolean restricted) {
    PeerIdentity peer = request.identity();
    boolean limited =
        restricted
            || (peer != null
                && peer.role() == IdentityRole.MASTER
                && metadata.read(t -> Schedules.isLimited(t, directory, name)));
    ClockReading now = leader.locks().start(termMs, limited);
    if (limited && !Authorizer.isDecided(submit, metadata)) {
      if (new SpacePressure(metadata.topology(), leader.view()).isNearlyFull()) {
        throw new Refusal(
            ErrorCode.TOO_LARGE,
            "The cluster is nearly full, so limited credentials cannot lock snapshots: ask an administrator for space");
      }
      metadata.inspect(t -> {
        new SnapshotSpace(t).requireWithinQuotas(directory);
        new SnapshotSpace(t).requireVolumeWithin(directory, name, leader.locks().maxVolumeBytes());
      });
    }
    return now;
  }

  /** Whether {@link #prepare} may read too many rows for a network thread. */
  boolean isSlow() {
    return request.identity() != null
        && (submit.command() instanceof TreeCommand.LockSnapshot
            || submit.command() instanceof TreeCommand.CreateLockedSnapshot);
  }
}
