package dev.ashlar.master.healing;

import dev.ashlar.master.healing.HealingPlanner.RebuildTask;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.ReplacementState;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;

/**
 * What one chunk has left and what it needs.
 *
 * @param stored blocks that hold bytes
 * @param available of these, those that can be read now
 * @param left blocks that decoding can count on: available ones and those without bytes
 * @param needed blocks to be rebuilt
 * @param doable of these, those that can be rebuilt now
 * @param urgent blocks on silent disks whose replacement must not wait, because the next loss would
 *     be the last
 * @param kept blocks whose replacement must not be given up, because the chunk may need it
 */
public record ChunkHealth(
    ChunkRow row,
    long stored,
    long available,
    int left,
    long needed,
    long doable,
    long urgent,
    long kept) {

  public static ChunkHealth of(ChunkRow row, GroupHealth g) {
    long stored = Chunks.stored(row, g.policy);
    long absent = Chunks.all(g.policy) & ~stored;
    long available = 0;
    for (int i = 0; i < g.policy.width(); i++) {
      available |=
          Chunks.has(stored, i) && (onMember(row, g, i) || onReplacement(row, g, i))
              ? Chunks.bit(i)
              : 0;
    }
    int left = Long.bitCount(available | absent);
    long doubtful = left < g.policy.k() ? doubtful(row, g, stored & ~available) : 0;
    boolean last = left == g.policy.k() && g.policy.m() > 0;
    long needed = 0;
    long doable = 0;
    long urgent = 0;
    long kept = 0;
    for (int i = 0; i < g.policy.width(); i++) {
      if (!Chunks.has(stored, i)) {
        continue;
      }
      long bit = Chunks.bit(i);
      needed |= needs(row, g, i, last) ? bit : 0;
      int sources = others(left, available, i) + Long.bitCount(doubtful & ~bit);
      // A block that can be read, but not where it should be, is copied if it cannot be made.
      boolean makeable = Chunks.has(available, i) || sources >= g.policy.k();
      doable |= makeable && canRebuild(row, g, i, last) ? bit : 0;
      urgent |= last && !Chunks.has(available, i) && !g.excused(g.group.target(i)) ? bit : 0;
      // What is on a lost disk is not kept by waiting for it; if it returns, see Judgement#spare.
      boolean onlyThere =
          Chunks.has(row.onReplacement(), i)
              && !onMember(row, g, i)
              && g.replacement(i) != Health.LOST;
      kept |= onlyThere && others(left, available, i) < g.policy.k() ? bit : 0;
    }
    return new ChunkHealth(row, stored, available, left, needed, doable, urgent, kept);
  }

  /** What is left without block i itself: a rebuild is made from the others if it can be. */
  private static int others(int left, long available, int i) {
    return left - (Chunks.has(available, i) ? 1 : 0);
  }

  /**
   * Of these blocks, those that a disk may have although they do not count. Damage seldom takes
   * more than a slice, and where one block has it another is good.
   */
  private static long doubtful(ChunkRow row, GroupHealth g, long blocks) {
    long doubtful = 0;
    for (int i = 0; i < g.policy.width(); i++) {
      doubtful |= Chunks.has(blocks, i) && g.doubtful(row, i) != 0 ? Chunks.bit(i) : 0;
    }
    return doubtful;
  }

  private static boolean onMember(ChunkRow row, GroupHealth g, int i) {
    return !Chunks.has(row.missing(), i) && g.member(i).readable();
  }

  private static boolean onReplacement(ChunkRow row, GroupHealth g, int i) {
    return Chunks.has(row.onReplacement(), i) && g.replacement(i).readable();
  }

  /**
   * Whether the block is not where it should be, whatever can be done about it now. A silent member
   * alone is waited for.
   */
  private static boolean needs(ChunkRow row, GroupHealth g, int i, boolean last) {
    if (g.targetIsReplacement(i)) {
      return Chunks.has(row.onReplacement(), i) ? g.replacement(i).gone() : wanted(row, g, i, last);
    }
    return Chunks.has(row.missing(), i) || g.member(i).gone() || last && g.memberAbsent(i);
  }

  private static boolean canRebuild(ChunkRow row, GroupHealth g, int i, boolean last) {
    if (!g.targetWritable(i)) {
      return false;
    }
    return g.targetIsReplacement(i)
        ? !Chunks.has(row.onReplacement(), i) && wanted(row, g, i, last)
        : Chunks.has(row.missing(), i);
  }

  private static boolean wanted(ChunkRow row, GroupHealth g, int i, boolean last) {
    return g.state(i) == ReplacementState.MOVING
        || Chunks.has(row.missing(), i)
        || g.member(i).gone()
        || last && g.memberAbsent(i);
  }

  /** Whether the chunk cannot do without any further copy of this block. */
  public boolean wants(GroupHealth g, int index) {
    return left <= g.policy.k() && !Chunks.has(available, index);
  }

  boolean whole() {
    return available == stored;
  }

  /** Whether enough blocks can be read now. */
  boolean decodable(GroupHealth g) {
    return left >= g.policy.k();
  }

  /** Whether it could not be decoded either if every disk returned that is merely silent. */
  boolean lost(GroupHealth g) {
    int silent = 0;
    for (int i = 0; i < g.policy.width(); i++) {
      boolean there =
          !Chunks.has(row.missing(), i) && g.member(i) != Health.LOST
              || Chunks.has(row.onReplacement(), i) && g.replacement(i) != Health.LOST;
      silent += there && Chunks.has(stored & ~available, i) ? 1 : 0;
    }
    return left + silent < g.policy.k();
  }

  boolean critical(GroupHealth g) {
    return left == g.policy.k() && !whole();
  }

  /**
   * @param turn see {@link GroupHealth#old}
   */
  RebuildTask task(GroupHealth g, int index, long turn, Purpose ofSlot) {
    long[] sources = new long[g.policy.width()];
    for (int i = 0; i < sources.length; i++) {
      if (Chunks.has(available, i)) {
        sources[i] = onMember(row, g, i) ? g.group.members()[i] : g.group.replacements()[i];
      } else if ((!decodable(g) || i == index) && Chunks.has(stored, i)) {
        sources[i] = i == index && !decodable(g) ? g.old(row, i, turn) : g.doubtful(row, i);
      }
    }
    return new RebuildTask(
        g.group.id(),
        new BlockKey(row.chunk(), row.version(), index),
        g.group.target(index),
        g.targetIsReplacement(index),
        g.group.policy(),
        row.storedLength(),
        sources,
        row.roots(),
        left,
        BlockLayout.blockLength(g.policy, row.storedLength(), index),
        purpose(index, ofSlot));
  }

  /** An unavailable block is rebuilt, whatever the reason for moving its slot. */
  Purpose purpose(int index, Purpose ofSlot) {
    return Chunks.has(available, index) ? ofSlot : Purpose.REBUILD;
  }
}
