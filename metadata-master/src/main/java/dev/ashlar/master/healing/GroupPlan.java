package dev.ashlar.master.healing;

import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.state.LogCommand;
import dev.ashlar.master.state.Reports;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Rows.GroupRow;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/**
 * Decides about the replacements of one group.
 *
 * <ul>
 *   <li>member gone, or silent while a chunk is at its last tolerated loss: start a replacement,
 *       crowded if no domain is free;
 *   <li>member lacks blocks and has no room to have them rebuilt: move all of its blocks to a disk
 *       that has room for all;
 *   <li>everything is on the replacement: finish;
 *   <li>a member that was silent is back before that: cancel (in two steps, if the replacement has
 *       blocks that the member does not: see {@link LogCommand.CancelReplacement});
 *   <li>the replacement itself is gone or full: drop it, unless a chunk cannot be decoded without
 *       what is on it. If it is gone and there is another disk, that chunk has to wait for it
 *       alone.
 * </ul>
 */
final class GroupPlan {
  private final GroupHealth g;
  private final Placement placement;
  private final long urgent;
  private final long kept;
  private final boolean scanned;
  private final List<LogCommand> commands = new ArrayList<>();
  private GroupRow row;
  private boolean dropped;

  /**
   * @param urgent see {@link ChunkHealth#urgent}, over all chunks seen so far
   * @param kept see {@link ChunkHealth#kept}, over all chunks seen so far
   * @param scanned whether all chunks of the group have been looked at since it last changed
   */
  GroupPlan(GroupHealth g, Placement placement, long urgent, long kept, boolean scanned) {
    this.g = g;
    this.placement = placement;
    this.urgent = urgent;
    this.kept = kept;
    this.scanned = scanned;
    row = g.group;
  }

  /** Commands to be proposed in this order: each expects the epoch that the one before it makes. */
  List<LogCommand> commands() {
    for (int i = 0; i < g.policy.width(); i++) {
      if (g.replacing(i)) {
        replacing(i);
      } else if (mustReplace(i)) {
        // What a disk that failed comes back with was not looked at, and it may fail again: its
        // return cancels nothing, but saves reading from the others.
        start(i, g.member(i) == Health.LOST);
      } else if (mustMove(i)) {
        start(i, true);
      }
    }
    return commands;
  }

  private boolean mustReplace(int i) {
    return g.member(i).gone() || !g.member(i).readable() && Chunks.has(urgent, i);
  }

  /** The member lacks blocks and has no room for them: another disk takes its place. */
  private boolean mustMove(int i) {
    return g.member(i).readable() && !g.targetWritable(i) && g.counts.missing()[i] > 0;
  }

  private void start(int i, boolean moving) {
    OptionalLong roomy = placement.replacement(row, i, bytes());
    OptionalLong disk =
        roomy.isPresent() || !mustReplace(i) ? roomy : placement.replacement(row, i, 0);
    if (disk.isPresent()) {
      long[] replacements = row.replacements().clone();
      replacements[i] = disk.getAsLong();
      placement.promise(disk.getAsLong(), bytes());
      emit(
          new LogCommand.StartReplacement(row.id(), row.epoch(), i, disk.getAsLong(), moving),
          replacements);
    }
  }

  private void replacing(int i) {
    boolean moving = Chunks.has(row.moving(), i);
    boolean returning = Chunks.has(row.returning(), i);
    boolean failed = g.member(i) == Health.LOST;
    boolean memberHasAll = g.counts.missing()[i] == 0;
    boolean replacementHasAll = g.counts.replaced()[i] == g.counts.stored()[i];
    boolean back = g.member(i).readable() && !moving;
    if (back && memberHasAll
        || back && !returning && !(replacementHasAll && g.replacement(i).readable())) {
      emit(new LogCommand.CancelReplacement(row.id(), row.epoch(), i), row.replacements());
    } else if (replacementHasAll && g.replacement(i).readable() && !returning) {
      emit(new LogCommand.FinishReplacement(row.id(), row.epoch(), i), row.replacements());
    } else if (returning && (mustReplace(i) || mustMove(i))) {
      // Gone again, or without room for what it missed: the replacement takes its place after all.
      goOn(i, failed || !mustReplace(i));
    } else if (!returning && useless(i) && mayDrop(i)) {
      dropped = true;
      long[] replacements = row.replacements().clone();
      replacements[i] = 0;
      emit(new LogCommand.DropReplacement(row.id(), row.epoch(), i), replacements);
      if (moving || mustReplace(i)) {
        // At once: else a member that failed would have its place again, and other groups would
        // count on the same room.
        start(i, moving || failed);
      }
    } else if (failed && !moving) {
      goOn(i, true); // it was only silent when this began: from now on its return cancels nothing
    } else if (moving && !returning && g.memberWritable(i) && full(i) && !useless(i)) {
      // No disk has room for all, but the member is back: it keeps its place after all, and gets
      // what only the replacement has before that is let go.
      goOn(i, false);
    }
  }

  private void goOn(int i, boolean moving) {
    emit(
        new LogCommand.StartReplacement(row.id(), row.epoch(), i, row.replacements()[i], moving),
        row.replacements());
  }

  /** What a disk of the group has to take, about. */
  private long bytes() {
    return g.counts.bytes() / g.policy.k() + Placement.MIN_FREE_BYTES;
  }

  /**
   * Whether the replacement cannot take what it still lacks, and another disk could take all: else
   * two that are nearly full would be filled and emptied in turn.
   */
  private boolean useless(int i) {
    if (!g.replacement(i).readable()) {
      // One that is only silent may return: if it has most, nothing else is that soon made.
      return g.replacement(i).gone()
          || Chunks.has(urgent, i)
              && 2 * g.counts.replaced()[i] < g.counts.stored()[i]
              && placement.replacement(row, i, 0).isPresent();
    }
    return full(i) && placement.replacement(row, i, bytes()).isPresent();
  }

  private boolean full(int i) {
    return g.replacement(i).readable() && !g.targetWritable(i);
  }

  /** One at a time: two that a chunk can spare singly it may not be able to spare together. */
  private boolean mayDrop(int i) {
    return g.counts.replaced()[i] == 0
        || scanned && !dropped && (!Chunks.has(kept, i) || holdsUpOthers(i));
  }

  /**
   * Whether the last copies on the replacement are no reason to wait for it, since another disk
   * could have all other blocks meanwhile. If it returns, they are kept and read there: see {@link
   * Reports}.
   */
  private boolean holdsUpOthers(int i) {
    return g.replacement(i).gone() && placement.replacement(row, i, bytes()).isPresent();
  }

  private void emit(LogCommand command, long[] replacements) {
    commands.add(command);
    row =
        new GroupRow(
            row.id(),
            row.policy(),
            row.epoch() + 1,
            row.members(),
            replacements,
            row.moving(),
            row.returning(),
            row.movedAt(),
            row.droppedAt());
  }
}
