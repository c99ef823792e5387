package dev.ashlar.master.leader.blocks;

import dev.ashlar.protocol.BlockKey;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;

/**
 * The salvaged blocks that wait for another salvage, because they may have gained or lost slices.
 * Nothing is known to be wrong with their copies, so these are not marked as missing and still
 * count as redundancy. This is soft state: disk comparisons and scrubs tell a new leader the same.
 * Thread-safe.
 */
public final class SalvageRetries {
  private static final int MAX_BLOCKS = 100_000;

  record Retry(long group, BlockKey block) {}

  /** The group of each block, in the order of their arrival. */
  private final SequencedMap<BlockKey, Long> groups = new LinkedHashMap<>();

  synchronized void add(long group, BlockKey block) {
    if (groups.size() < MAX_BLOCKS) {
      groups.put(block, group);
    }
  }

  synchronized void remove(BlockKey block) {
    groups.remove(block);
  }

  /** Removes the oldest blocks. The caller adds those again that have to wait. */
  synchronized List<Retry> take(int limit) {
    List<Retry> taken = new ArrayList<>();
    while (taken.size() < limit && !groups.isEmpty()) {
      Map.Entry<BlockKey, Long> oldest = groups.pollFirstEntry();
      taken.add(new Retry(oldest.getValue(), oldest.getKey()));
    }
    return taken;
  }
}
