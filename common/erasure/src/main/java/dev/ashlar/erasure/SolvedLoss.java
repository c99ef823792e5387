package dev.ashlar.erasure;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The last {@link Loss} decoded, with its {@link Plan}. The next stripe usually lacks the same
 * shards, and is then decoded without a cache lookup or allocation. Owned by one call at a time.
 */
final class SolvedLoss {
  private final boolean[] present;
  private final boolean[] withoutMemory;
  private final int[] wanted;
  private final Plan plan;
  private final MemorySegment[] from;
  private final MemorySegment[] to;

  SolvedLoss(Loss loss, int[] wanted, Plan plan) {
    this.present = loss.present().clone();
    this.withoutMemory = new boolean[present.length];
    for (int i = 0; i < present.length; i++) {
      withoutMemory[i] = loss.shards()[i] == null;
    }
    this.wanted = wanted.clone();
    this.plan = plan;
    this.from = new MemorySegment[plan.sources().length];
    this.to = new MemorySegment[plan.targets().length];
  }

  /** Whether these arguments of {@link ErasureCode#reconstruct} lead to the same plan. */
  boolean fits(@Nullable MemorySegment[] shards, boolean[] nowPresent, int[] nowWanted) {
    for (int i = 0; i < shards.length; i++) {
      if (withoutMemory[i] != (shards[i] == null)) {
        return false;
      }
    }
    return Arrays.equals(present, nowPresent) && Arrays.equals(wanted, nowWanted);
  }

  /** Decodes, and retains no reference to the shards. */
  void run(@Nullable MemorySegment[] shards, long length) {
    try {
      plan.run(shards, from, to, length);
    } finally {
      Arrays.fill(from, MemorySegment.NULL);
      Arrays.fill(to, MemorySegment.NULL);
    }
  }
}
