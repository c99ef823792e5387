package dev.ashlar.master.placement;

import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;

/**
 * One position of a placement group, with the blocks of all its chunks: the unit that moves between
 * disks.
 *
 * @param bytes estimated from the group's counters; exact if all chunks consist of whole stripes
 */
record Slot(GroupRow group, int index, long blocks, long bytes) {
  private static final long OVERHEAD_PER_BLOCK = 4 << 10;

  /** Chunk servers preallocate space in steps of this size. */
  private static final long PREALLOCATION = 4 << 20;

  static Slot of(GroupRow group, GroupCounts counts, int index) {
    int k = Policies.of(group.policy()).k();
    long dataBlocks = 0;
    for (int i = 0; i < k; i++) {
      dataBlocks += counts.stored()[i];
    }
    long blocks = counts.stored()[index];
    return new Slot(
        group, index, blocks, (long) ((double) counts.bytes() * blocks / Math.max(1, dataBlocks)));
  }

  /** Free space that a disk needs to take the slot and stay writable. */
  long spaceNeeded() {
    long data = blocks == 0 ? 0 : bytes + margin(bytes) + blocks * OVERHEAD_PER_BLOCK;
    return data + Placement.MIN_FREE_BYTES;
  }

  /** How much more than its estimated size some data may take on a disk. */
  static long margin(long bytes) {
    return bytes / 20 + Math.min(bytes, PREALLOCATION);
  }
}
