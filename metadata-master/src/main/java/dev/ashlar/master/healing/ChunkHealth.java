package dev.ashlar.master.healing;

import dev.ashlar.master.healing.HealingPlanner.RebuildTask;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.ReplacementState;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;

/**
 * The remaining redundancy of one chunk and the repairs that it needs. Except for {@code left},
 * each number is a bit mask of block indexes.
 *
 * @param stored blocks that are not empty
 * @param available stored blocks that can be read now
 * @param left the number of blocks usable for decoding: available ones and empty ones
 * @param needed blocks that need a rebuild
 * @param rebuildable needed blocks that can be rebuilt now
 * @param deferred needed blocks that wait, because endangered chunks or clients need the space
 * @param urgent blocks on unavailable disks that must be replaced at once, because the chunk has no
 *     redundancy left
 * @param kept blocks whose replacement disk must not be dropped, because the chunk may depend on it
 * @param salvageable blocks whose rebuild stores only what is left of them
 */
public record ChunkHealth(
    ChunkRow row,
    LossRow loss,
    long stored,
    long available,
    int left,
    long needed,
    long rebuildable,
    long deferred,
    long urgent,
    long kept,
    long salvageable) {

  public static ChunkHealth of(ChunkRow row, LossRow loss, GroupHealth g) {
    long stored = Chunks.stored(row, g.policy);
    long absent = Chunks.all(g.policy) & ~stored;
    long available = 0;
    for (int i = 0; i < g.policy.width(); i++) {
      available |=
          Chunks.has(stored & ~loss.incomplete(), i)
                  && (onMember(row, g, i) || onReplacement(row, g, i))
              ? Chunks.bit(i)
              : 0;
    }
    int left = Long.bitCount(available | absent);
    long partlyReadable = left < g.policy.k() ? partlyReadable(row, g, stored & ~available) : 0;
    boolean last = left == g.policy.k() && g.policy.m() > 0;
    boolean forGood = left < g.policy.k() && g.silentDisk(stored) == 0;
    long salvageable = 0;
    long needed = 0;
    long possible = 0;
    long urgent = 0;
    long kept = 0;
    for (int i = 0; i < g.policy.width(); i++) {
      if (!Chunks.has(stored, i)) {
        continue;
      }
      long bit = Chunks.bit(i);
      needed |= needs(row, g, i, last) ? bit : 0;
      int sources = usableOthers(left, available, i) + Long.bitCount(partlyReadable & ~bit);
      // A readable block on the wrong disk is copied if it cannot be decoded from the others.
      boolean hasSources = Chunks.has(available, i) || sources >= g.policy.k();
      // If nothing can be saved, a failed member keeps its slot until the loss is accepted.
      boolean salvage =
          forGood
              && !Chunks.has(available, i)
              && (hasSources || g.member(i).readable() || loss.lostSlices(i) != 0);
      salvageable |= salvage ? bit : 0;
      possible |= (hasSources || salvage) && canRebuild(row, g, i, last) ? bit : 0;
      urgent |=
          last && !Chunks.has(available, i) && !g.absentForMaintenance(g.group.target(i)) ? bit : 0;
      // Keeping a lost disk preserves nothing. If it returns, see ReportDiff#misplaced.
      boolean onlyOnReplacement =
          Chunks.has(row.onReplacement(), i)
              && !onMember(row, g, i)
              && g.replacement(i) != Health.LOST;
      kept |= onlyOnReplacement && usableOthers(left, available, i) < g.policy.k() ? bit : 0;
    }
    long deferred = g.limits().deferred(possible & ~available, left - g.policy.k());
    return new ChunkHealth(
        row,
        loss,
        stored,
        available,
        left,
        needed,
        possible & ~deferred,
        deferred,
        urgent,
        kept,
        salvageable);
  }

  /** The spare blocks that the chunk has once the rebuilds of its earlier blocks are done. */
  int marginBefore(GroupHealth g, int index) {
    return left - g.policy.k() + Long.bitCount(rebuildable & ~available & (Chunks.bit(index) - 1));
  }

  /** Returns the number of usable blocks other than block i, which a rebuild prefers as sources. */
  private static int usableOthers(int left, long available, int i) {
    return left - (Chunks.has(available, i) ? 1 : 0);
  }

  /**
   * Returns those of the given blocks that are recorded as missing but may still be partly
   * readable. Damage is usually limited to one slice, and other blocks are intact at that offset.
   */
  private static long partlyReadable(ChunkRow row, GroupHealth g, long blocks) {
    long partlyReadable = 0;
    for (int i = 0; i < g.policy.width(); i++) {
      partlyReadable |= Chunks.has(blocks, i) && g.unverifiedCopy(row, i) != 0 ? Chunks.bit(i) : 0;
    }
    return partlyReadable;
  }

  private static boolean onMember(ChunkRow row, GroupHealth g, int i) {
    return !Chunks.has(row.missing(), i) && g.member(i).readable();
  }

  private static boolean onReplacement(ChunkRow row, GroupHealth g, int i) {
    return Chunks.has(row.onReplacement(), i) && g.replacement(i).readable();
  }

  /**
   * Whether the block is absent from its target disk, even if it cannot be rebuilt now. A member
   * that is only briefly unavailable does not trigger a rebuild unless no redundancy is left.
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

  /** Whether an extra copy of this block must be kept, because the chunk has no redundancy left. */
  public boolean wants(GroupHealth g, int index) {
    return left <= g.policy.k() && !Chunks.has(available, index);
  }

  /** The blocks, intact or salvaged, of which no readable disk has an up-to-date copy. */
  long unsaved(GroupHealth g) {
    long unsaved = 0;
    for (int i = 0; i < g.policy.width(); i++) {
      unsaved |= onMember(row, g, i) || onReplacement(row, g, i) ? 0 : Chunks.bit(i);
    }
    return unsaved & stored;
  }

  boolean whole() {
    return available == stored;
  }

  /** Whether enough blocks are readable now to decode the chunk. */
  boolean decodable(GroupHealth g) {
    return left >= g.policy.k();
  }

  /** Whether the chunk would remain undecodable even if every unavailable disk returned. */
  boolean lost(GroupHealth g) {
    int silent = 0;
    for (int i = 0; i < g.policy.width(); i++) {
      boolean mayExist =
          !Chunks.has(row.missing(), i) && g.member(i) != Health.LOST
              || Chunks.has(row.onReplacement(), i) && g.replacement(i) != Health.LOST;
      silent += mayExist && Chunks.has(stored & ~available & ~loss.incomplete(), i) ? 1 : 0;
    }
    return left + silent < g.policy.k();
  }

  boolean critical(GroupHealth g) {
    return left == g.policy.k() && !whole();
  }

  /**
   * Creates the task that rebuilds one block.
   *
   * @param rotation see {@link GroupHealth#oldCopy}
   */
  RebuildTask task(GroupHealth g, int index, long rotation, Purpose slotPurpose) {
    long[] sources = new long[g.policy.width()];
    for (int i = 0; i < sources.length; i++) {
      if (Chunks.has(available, i)) {
        sources[i] = onMember(row, g, i) ? g.group.members()[i] : g.group.replacements()[i];
      } else if ((!decodable(g) || i == index) && Chunks.has(stored, i)) {
        sources[i] =
            i == index && !decodable(g) ? g.oldCopy(row, i, rotation) : g.unverifiedCopy(row, i);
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
        purpose(index, slotPurpose),
        Chunks.has(salvageable, index));
  }

  /** An unavailable block is rebuilt, whatever the reason for moving its slot. */
  Purpose purpose(int index, Purpose slotPurpose) {
    return Chunks.has(available, index) ? slotPurpose : Purpose.REBUILD;
  }
}
