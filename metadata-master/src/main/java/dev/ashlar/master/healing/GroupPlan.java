package dev.ashlar.master.healing;

import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.ReplacementState;
import dev.ashlar.master.state.table.Rows.GroupRow;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;

/** Decides the next {@link ReplacementState} transition for each slot of one placement group. */
final class GroupPlan {
  private final GroupHealth health;
  private final GroupScan scan;
  private final Placement placement;
  private final boolean settled;
  private final LongPredicate beingWritten;
  private final List<LogCommand> commands = new ArrayList<>();

  /** The group after the commands so far. */
  private GroupRow row;

  /** Whether this plan has dropped a replacement. */
  private boolean dropped;

  /**
   * @param settled whether the leader has served long enough for silence to mean absence
   * @param beingWritten whether a disk has uncommitted blocks of this group that are worth waiting
   *     for
   */
  GroupPlan(
      GroupHealth health,
      GroupScan scan,
      Placement placement,
      boolean settled,
      LongPredicate beingWritten) {
    this.health = health;
    this.scan = scan;
    this.placement = placement;
    this.settled = settled;
    this.beingWritten = beingWritten;
    row = health.group;
  }

  /** Commands to be proposed in this order: each expects the epoch that the one before it makes. */
  List<LogCommand> commands() {
    for (int slot = 0; slot < health.policy.width(); slot++) {
      switch (health.state(slot)) {
        case NONE -> planWithoutReplacement(slot);
        case STAND_IN -> planStandIn(slot);
        case MOVING -> planMoving(slot);
        case RETURNING -> planReturning(slot);
      }
    }
    return commands;
  }

  private void planWithoutReplacement(int slot) {
    if (mustReplace(slot)) {
      start(slot, afterAbsence(slot));
    } else if (mustMove(slot)) {
      start(slot, ReplacementState.MOVING);
    }
  }

  private void planStandIn(int slot) {
    if (health.member(slot).readable()) {
      if (memberComplete(slot) || !replacementComplete(slot) || memberPreferred(slot)) {
        cancel(slot);
      } else {
        finish(slot);
      }
    } else if (replacementComplete(slot)) {
      // After a reboot the member still has its blocks, which restores the spread at once.
      if (health.member(slot).gone() || !memberPreferred(slot)) {
        finish(slot);
      }
    } else if (hasBetterReplacement(slot) && mayDrop(slot)) {
      drop(slot);
      planWithoutReplacement(slot);
    } else if (health.member(slot) == Health.LOST) {
      enter(slot, ReplacementState.MOVING, row.replacements()[slot]);
    }
  }

  private void planMoving(int slot) {
    boolean voluntary = scan.purpose(slot) != Purpose.REBUILD;
    if (replacementComplete(slot)) {
      // A writer's blocks on the old member would not count in its commit.
      if (!voluntary || !beingWritten.test(row.members()[slot])) {
        finish(slot);
      }
    } else if (voluntary
        && (replacementUnfit(slot) || hasBetterReplacement(slot))
        && (memberComplete(slot) || health.memberWritable(slot))) {
      enter(slot, ReplacementState.STAND_IN, row.replacements()[slot]);
    } else if (hasBetterReplacement(slot) && mayDrop(slot)) {
      drop(slot);
      start(slot, ReplacementState.MOVING); // at once, or a failed member would regain its place
    } else if (health.memberWritable(slot)
        && replacementUnfit(slot)
        && !hasBetterReplacement(slot)) {
      enter(
          slot, ReplacementState.STAND_IN, row.replacements()[slot]); // no disk can take everything
    }
  }

  private void planReturning(int slot) {
    if (health.member(slot).readable() && memberComplete(slot)) {
      cancel(slot);
    } else if (mustReplace(slot)) {
      enter(slot, afterAbsence(slot), row.replacements()[slot]);
    } else if (mustMove(slot)) {
      enter(slot, ReplacementState.MOVING, row.replacements()[slot]);
    }
  }

  /** The contents of a failed disk are unverified, so its return must not cancel the rebuild. */
  private ReplacementState afterAbsence(int slot) {
    return health.member(slot) == Health.LOST ? ReplacementState.MOVING : ReplacementState.STAND_IN;
  }

  /**
   * A silent member is replaced early if a chunk has no redundancy left, or if writes depend on it.
   */
  private boolean mustReplace(int slot) {
    if (health.member(slot).gone()) {
      return true;
    }
    if (health.member(slot).readable()) {
      return false;
    }
    return isUrgent(slot) || (settled && placement.writesBlocked(health.policy));
  }

  private boolean isUrgent(int slot) {
    return settled && Chunks.has(scan.urgent(), slot);
  }

  /** Whether the member lacks blocks, and is full or ailing. */
  private boolean mustMove(int slot) {
    return health.member(slot).readable() && !health.memberWritable(slot) && !memberComplete(slot);
  }

  private boolean memberComplete(int slot) {
    return health.counts.missing()[slot] == 0;
  }

  private boolean replacementComplete(int slot) {
    return health.replacementComplete(slot);
  }

  private boolean memberPreferred(int slot) {
    return health.absentForMaintenance(row.members()[slot])
        || placement.crowdingChange(row, slot) > 0;
  }

  /** Whether the replacement is full, ailing or badly placed. */
  private boolean replacementUnfit(int slot) {
    return health.replacement(slot).readable()
        && (!health.targetWritable(slot) || health.replacement(slot) == Health.AILING);
  }

  /**
   * Whether another disk would do better than the replacement. A full one is given up only for a
   * disk with space for everything, or two nearly full disks would be filled in turn. A silent one
   * is kept if it already has most of the blocks.
   */
  private boolean hasBetterReplacement(int slot) {
    if (health.replacement(slot).gone()) {
      return true;
    }
    if (!health.replacement(slot).readable()) {
      return isUrgent(slot)
          && !health.replacementHasMostBlocks(slot)
          && placement.replacement(row, slot).isPresent();
    }
    return replacementUnfit(slot) && placement.diskToStartAgain(row, slot).isPresent();
  }

  /**
   * Replacements are dropped one at a time, because a chunk may be able to do without either but
   * not both. A lost one is dropped even if it holds the only copy of some blocks, provided that
   * other chunks can then be rebuilt; if it returns, those copies are kept and used.
   */
  private boolean mayDrop(int slot) {
    if (health.counts.replaced()[slot] == 0) {
      return true;
    }
    if (!scan.complete() || dropped || yieldsToOtherSlot(slot)) {
      return false;
    }
    boolean hasNeededBlocks = Chunks.has(scan.kept(), slot);
    if (!hasNeededBlocks) {
      return true;
    }
    return health.replacement(slot).gone()
        && Chunks.has(scan.repairable(), slot)
        && diskWithSpace(slot).isPresent();
  }

  /**
   * Whether the blocks on a readable replacement should stay until another slot is rebuilt. They
   * may be the only spare blocks of their chunks.
   */
  private boolean yieldsToOtherSlot(int slot) {
    long[] replaced = health.counts.replaced();
    return health.replacement(slot).readable()
        && IntStream.range(0, health.policy.width())
            .filter(other -> other != slot && health.member(other).gone())
            .filter(other -> health.replacing(other) && !replacementComplete(other))
            .anyMatch(other ->
                replacementUnfit(other)
                    ? replaced[other] < replaced[slot] && hasBetterReplacement(other)
                    : scan.progressing(other) || scan.tally().deferred.containsKey(other));
  }

  private OptionalLong diskWithSpace(int slot) {
    return placement.diskWithSpace(row, slot);
  }

  private void start(int slot, ReplacementState state) {
    OptionalLong disk = mustReplace(slot) ? placement.replacement(row, slot) : diskWithSpace(slot);
    // A slow member is better than losing the tolerance of a host loss for all of the group's data.
    if (disk.isPresent()
        && !(health.member(slot) == Health.AILING
            && health.memberWritableAtNeed(slot)
            && placement.crowdingChange(row, slot, disk.getAsLong()) > 0)) {
      placement.reserve(row, slot, disk.getAsLong());
      enter(slot, state, disk.getAsLong());
    }
  }

  private void enter(int slot, ReplacementState state, long disk) {
    commands.add(
        new LogCommand.StartReplacement(
            row.id(), row.epoch(), slot, disk, state == ReplacementState.MOVING));
    row = state.enter(row, slot, disk);
  }

  private void drop(int slot) {
    dropped = true;
    commands.add(new LogCommand.DropReplacement(row.id(), row.epoch(), slot));
    row = ReplacementState.NONE.enter(row, slot, 0);
  }

  // After cancel and finish, both disks stay in the row so that no other slot picks them in this
  // round.

  private void cancel(int slot) {
    commands.add(new LogCommand.CancelReplacement(row.id(), row.epoch(), slot));
    row = ReplacementState.RETURNING.enter(row, slot, row.replacements()[slot]);
  }

  private void finish(int slot) {
    commands.add(new LogCommand.FinishReplacement(row.id(), row.epoch(), slot));
    row = ReplacementState.MOVING.enter(row, slot, row.replacements()[slot]);
  }
}
