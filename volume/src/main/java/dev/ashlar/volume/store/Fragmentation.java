package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import java.util.List;

/** Decides whether the blocks of one aligned MiB are so scattered that they should be rewritten. */
public final class Fragmentation {
  public static final int UNIT_BLOCKS = (1 << 20) / BLOCK_BYTES;

  /** A unit is fragmented from this many jumps; one overwritten block causes two. */
  public static final int MIN_JUMPS = 16;

  private Fragmentation() {}

  /**
   * @param versions the data of one lane that volumes read, in address order
   * @param blocks how much of the unit they were taken from
   */
  static boolean isFragmented(List<Version> versions, long blocks) {
    int jumps = 0;
    for (int i = 1; i < versions.size(); i++) {
      Version before = versions.get(i - 1);
      long gap = versions.get(i).position() - before.position() - before.count();
      // A footer may lie between them, or the data that a trim or a clone has replaced.
      long unread = Math.max(0, versions.get(i).block() - before.end());
      jumps += gap < 0 || gap > unread + 1 ? 1 : 0;
    }
    return jumps >= Math.max(2, MIN_JUMPS * blocks / UNIT_BLOCKS);
  }
}
