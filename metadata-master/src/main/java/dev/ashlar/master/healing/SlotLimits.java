package dev.ashlar.master.healing;

import dev.ashlar.master.state.table.Chunks;

/**
 * How far the replacement disks of one group may be filled in this round. See {@link RebuildSpace}.
 *
 * @param unfit a bit mask of the slots whose replacement should give way to another disk
 * @param rationed a bit mask of the slots whose replacement would take the clients' share
 * @param maxSpares the spare blocks that a chunk may get through rationed slots
 */
record SlotLimits(long unfit, long rationed, int maxSpares) {
  static final SlotLimits NONE = new SlotLimits(0, 0, Integer.MAX_VALUE);

  /** Whether a slot's replacement may get a block that gives its chunk this many spare blocks. */
  boolean allow(int index, int spares) {
    return !Chunks.has(rationed, index) || (maxSpares > 0 && spares <= maxSpares);
  }
}
