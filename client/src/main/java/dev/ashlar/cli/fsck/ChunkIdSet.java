package dev.ashlar.cli.fsck;

import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;

/** A set of chunk ids that takes about one bit per id where they are dense. Not thread-safe. */
final class ChunkIdSet {
  private static final int PAGE_BITS = 1_024;

  private final Map<Long, BitSet> pages = new HashMap<>();

  /** Returns whether the id is new. */
  boolean add(long chunk) {
    BitSet page = pages.computeIfAbsent(Math.floorDiv(chunk, PAGE_BITS), _ -> new BitSet());
    int bit = Math.floorMod(chunk, PAGE_BITS);
    boolean added = !page.get(bit);
    page.set(bit);
    return added;
  }
}
