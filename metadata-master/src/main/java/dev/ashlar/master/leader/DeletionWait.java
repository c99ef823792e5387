package dev.ashlar.master.leader;

import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Decides whether a write that finds no space waits for deletions. All writes share one time limit,
 * because deletions never end in a full cluster whose data is being overwritten. Thread-safe.
 */
final class DeletionWait {
  /** Well below the deadline of clients, so that they get NO_SPACE instead of a timeout. */
  static final long LIMIT_NS = 10_000_000_000L;

  private final BooleanSupplier freeingSpace;
  private final LongSupplier clock;
  private long startNs;
  private long lastAskedNs;

  DeletionWait(BooleanSupplier freeingSpace, LongSupplier clock) {
    this.freeingSpace = freeingSpace;
    this.clock = clock;
    lastAskedNs = clock.getAsLong() - LIMIT_NS;
  }

  /** Whether a write should try again. The limit starts anew after an equally long pause. */
  boolean shouldRetry() {
    return freeingSpace.getAsBoolean() && isWithinLimit();
  }

  private synchronized boolean isWithinLimit() {
    long now = clock.getAsLong();
    if (now - lastAskedNs >= LIMIT_NS) {
      startNs = now;
    }
    lastAskedNs = now;
    return now - startNs < LIMIT_NS;
  }
}
