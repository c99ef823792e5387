package dev.ashlar.master.healing;

import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.state.LogCommand;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.ReplacementState;
import dev.ashlar.master.state.table.Rows.GroupRow;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.LongPredicate;

/** Decides the next {@link ReplacementState} transition for each slot of one placement group. */
final class GroupPlan {
  private final GroupHealth g;
  private final GroupScan scan;
  private final Placement placement;
  private final boolean settled;
  private final LongPredicate beingWritten;
  private final List<LogCommand> commands = new ArrayList<>();

  /** The group after the commands so far. */
  private GroupRow row;

  private boolean dropped;

  /**
   * @param settled whether the leader has served long enough for silence to mean absence
   * @param beingWritten whether a disk has uncommitted blocks of this group that are worth waiting
   *     for
   */
  GroupPlan(
      GroupHealth g,
      GroupScan scan,
      Placement placement,
      boolean settled,
      LongPredicate beingWritten) {
    this.g = g;
    this.scan = scan;
    this.placement = placement;
    this.settled = settled;
    this.beingWritten = beingWritten;
    row = g.group;
  }

  /** Commands to be proposed in this order: each expects the epoch that the one before it makes. */
  List<LogCommand> commands() {
    for (int i = 0; i < g.policy.width(); i++) {
      switch (g.state(i)) {
        case NONE -> planWithoutReplacement(i);
        case STAND_IN -> planStandIn(i);
        case MOVING -> planMoving(i);
        case RETURNING -> planReturning(i);
      }
    }
    return commands;
  }

  private void planWithoutReplacement(int i) {
    if (mustReplace(i)) {
      start(i, afterAbsence(i));
    } else if (mustMove(i)) {
      start(i, ReplacementState.MOVING);
    }
  }

  private void planStandIn(int i) {
    if (g.member(i).readable()) {
      if (memberComplete(i) || !replacementComplete(i) || memberPreferred(i)) {
        cancel(i);
      } else {
        finish(i);
      }
    } else if (replacementComplete(i)) {
      // After a reboot the member still has its blocks, which restores the spread at once.
      if (g.member(i).gone() || !memberPreferred(i)) {
        finish(i);
      }
    } else if (hasBetterReplacement(i) && mayDrop(i)) {
      drop(i);
      planWithoutReplacement(i);
    } else if (g.member(i) == Health.LOST) {
      enter(i, ReplacementState.MOVING, row.replacements()[i]);
    }
  }

  private void planMoving(int i) {
    boolean voluntary = scan.purpose(i) != Purpose.REBUILD;
    if (replacementComplete(i)) {
      // A writer's blocks on the old member would not count in its commit.
      if (!voluntary || !beingWritten.test(row.members()[i])) {
        finish(i);
      }
    } else if (voluntary
        && (full(i) || hasBetterReplacement(i))
        && (memberComplete(i) || g.memberWritable(i))) {
      enter(i, ReplacementState.STAND_IN, row.replacements()[i]);
    } else if (hasBetterReplacement(i) && mayDrop(i)) {
      drop(i);
      start(i, ReplacementState.MOVING); // at once, or a failed member would regain its place
    } else if (g.memberWritable(i) && full(i) && !hasBetterReplacement(i)) {
      enter(i, ReplacementState.STAND_IN, row.replacements()[i]); // no disk can take everything
    }
  }

  private void planReturning(int i) {
    if (g.member(i).readable() && memberComplete(i)) {
      cancel(i);
    } else if (mustReplace(i)) {
      enter(i, afterAbsence(i), row.replacements()[i]);
    } else if (mustMove(i)) {
      enter(i, ReplacementState.MOVING, row.replacements()[i]);
    }
  }

  /** The contents of a failed disk are unverified, so its return must not cancel the rebuild. */
  private ReplacementState afterAbsence(int i) {
    return g.member(i) == Health.LOST ? ReplacementState.MOVING : ReplacementState.STAND_IN;
  }

  /**
   * A silent member is replaced early if a chunk has no redundancy left, or if writes depend on it.
   */
  private boolean mustReplace(int i) {
    return g.member(i).gone()
        || !g.member(i).readable() && (urgent(i) || settled && placement.writesBlocked(g.policy));
  }

  private boolean urgent(int i) {
    return settled && Chunks.has(scan.urgent(), i);
  }

  /** Whether the member lacks blocks and has no space for them. */
  private boolean mustMove(int i) {
    return g.member(i).readable() && !g.memberWritable(i) && !memberComplete(i);
  }

  private boolean memberComplete(int i) {
    return g.counts.missing()[i] == 0;
  }

  private boolean replacementComplete(int i) {
    return g.counts.replaced()[i] == g.counts.stored()[i] && g.replacement(i).readable();
  }

  private boolean memberPreferred(int i) {
    return g.absentForMaintenance(row.members()[i]) || placement.crowdingChange(row, i) > 0;
  }

  private boolean full(int i) {
    return g.replacement(i).readable() && !g.targetWritable(i);
  }

  /**
   * Whether another disk would do better than the replacement. A full one is given up only for a
   * disk with space for everything, or two nearly full disks would be filled in turn. A silent one
   * is kept if it already has most of the blocks.
   */
  private boolean hasBetterReplacement(int i) {
    if (!g.replacement(i).readable()) {
      return g.replacement(i).gone()
          || urgent(i)
              && 2 * g.counts.replaced()[i] < g.counts.stored()[i]
              && placement.replacement(row, i, 0).isPresent();
    }
    return full(i) && diskWithSpace(i).isPresent();
  }

  /**
   * Replacements are dropped one at a time, because a chunk may be able to spare either but not
   * both. One that is gone is dropped even with last copies on it, if other chunks can then be
   * rebuilt; if it returns, those copies are kept and used.
   */
  private boolean mayDrop(int i) {
    return g.counts.replaced()[i] == 0
        || scan.complete()
            && !dropped
            && (!Chunks.has(scan.kept(), i)
                || g.replacement(i).gone()
                    && Chunks.has(scan.repairable(), i)
                    && diskWithSpace(i).isPresent());
  }

  private OptionalLong diskWithSpace(int i) {
    return placement.replacement(
        row, i, g.counts.bytes() / g.policy.k() + Placement.MIN_FREE_BYTES);
  }

  private void start(int i, ReplacementState state) {
    OptionalLong withSpace = diskWithSpace(i);
    OptionalLong disk =
        withSpace.isPresent() || !mustReplace(i) ? withSpace : placement.replacement(row, i, 0);
    if (disk.isPresent()) {
      placement.reserve(row, i, disk.getAsLong());
      enter(i, state, disk.getAsLong());
    }
  }

  private void enter(int i, ReplacementState state, long disk) {
    commands.add(
        new LogCommand.StartReplacement(
            row.id(), row.epoch(), i, disk, state == ReplacementState.MOVING));
    row = state.enter(row, i, disk);
  }

  private void drop(int i) {
    dropped = true;
    commands.add(new LogCommand.DropReplacement(row.id(), row.epoch(), i));
    row = ReplacementState.NONE.enter(row, i, 0);
  }

  // After cancel and finish, both disks stay in the row so that no other slot picks them in this
  // round.

  private void cancel(int i) {
    commands.add(new LogCommand.CancelReplacement(row.id(), row.epoch(), i));
    row = ReplacementState.RETURNING.enter(row, i, row.replacements()[i]);
  }

  private void finish(int i) {
    commands.add(new LogCommand.FinishReplacement(row.id(), row.epoch(), i));
    row = ReplacementState.MOVING.enter(row, i, row.replacements()[i]);
  }
}
