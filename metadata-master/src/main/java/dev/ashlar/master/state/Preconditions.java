package dev.ashlar.master.state;

import dev.ashlar.master.state.access.CommandGuard;
import dev.ashlar.master.state.bucket.LifecycleTable;
import dev.ashlar.master.state.posix.CommandTargets;
import dev.ashlar.master.state.posix.Delegations;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.Precondition;
import org.jspecify.annotations.Nullable;

/** Checks the conditions of a {@link Command.Guarded} in the log entry that applies it. */
public record Preconditions(Changes c, long client) {
  public static Refusal unguardable(Command command) {
    return new Refusal(
        ErrorCode.INVALID, command.getClass().getSimpleName() + " cannot have conditions");
  }

  /**
   * Returns null if all conditions hold, and RETRY if they depend on operations that the holder of
   * a delegation has queued. Throws a {@link Refusal} otherwise.
   */
  @Nullable ErrorReply check(Command.Guarded m) {
    c.requireLevel(FeatureLevel.GUARDED_CHANGES, "A change with conditions");
    if (!Command.Guarded.accepts(m.command())) {
      throw unguardable(m.command());
    }
    if (m.conditions().size() > Command.Guarded.MAX_CONDITIONS) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A command can have at most " + Command.Guarded.MAX_CONDITIONS + " conditions");
    }
    CommandGuard guard = CommandGuard.ifRestricted(c, client);
    ErrorReply recalled =
        new Delegations(c)
            .clearWay(
                client,
                targets -> m.conditions().forEach(each -> declare(each, targets)),
                guard == null);
    if (recalled != null) {
      return recalled;
    }
    for (Precondition condition : m.conditions()) {
      if (guard != null && c.inode(subject(condition)) != null) {
        guard.requireVisible(condition);
      }
      if (!holds(condition)) {
        throw new Refusal(ErrorCode.CONFLICT, ErrorReason.TARGET_CHANGED, "", condition.failure());
      }
    }
    return null;
  }

  private static long subject(Precondition condition) {
    return switch (condition) {
      case Precondition.Named m -> m.parent();
      case Precondition.Leased m -> m.inode();
      case Precondition.Unchanged m -> m.inode();
      case Precondition.Snapshot m -> m.directory();
      case Precondition.Untouched m -> m.inode();
      case Precondition.LifecycleRules m -> m.bucket();
    };
  }

  private static void declare(Precondition condition, CommandTargets targets) {
    if (condition instanceof Precondition.Named || condition instanceof Precondition.Unchanged) {
      targets.directory(subject(condition));
    }
  }

  private boolean holds(Precondition condition) {
    return switch (condition) {
      case Precondition.Named m -> {
        EntryRow entry = Inodes.entryIfValid(c, m.parent(), m.name());
        yield m.inode() == (entry == null ? 0 : entry.inode());
      }
      case Precondition.Leased m -> new LeaseRow(m.epoch(), client).equals(c.lease(m.inode()));
      case Precondition.Unchanged m -> {
        InodeRow row = c.inode(m.inode());
        yield row != null && row.attr().version() == m.version();
      }
      case Precondition.Untouched m -> {
        InodeRow row = c.inode(m.inode());
        yield row != null && row.attr().changedNs() == m.changedNs();
      }
      case Precondition.LifecycleRules m ->
          LifecycleTable.get(c, m.bucket()).revision() == m.revision();
      case Precondition.Snapshot m -> {
        SnapshotRow row = SnapshotRow.byId(c, m.id());
        yield row != null && row.directory() == m.directory() && row.name().equals(m.name());
      }
    };
  }
}
