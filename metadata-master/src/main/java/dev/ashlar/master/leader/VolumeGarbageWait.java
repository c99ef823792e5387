package dev.ashlar.master.leader;

import java.time.Duration;
import java.util.Objects;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets the other writers of a full cluster wait while it is full of the garbage of volumes, whose
 * own writes are slowed meanwhile. Thread-safe.
 */
final class VolumeGarbageWait {
  /** Covers a sweep and the deletion, and ends before a client's own deadline. */
  private static final long MAX_WAIT_NS = Duration.ofSeconds(45).toNanos();

  /** With less garbage, the cluster is about full of data. */
  private static final int MIN_PERMILLE = 40;

  private final IntSupplier garbagePermille;
  private final LongSupplier clockNs;

  /** Null while the last write has found space. */
  private volatile @Nullable Long fullSinceNs;

  VolumeGarbageWait(IntSupplier garbagePermille, LongSupplier clockNs) {
    this.garbagePermille = garbagePermille;
    this.clockNs = clockNs;
  }

  /** Notes that a write has found space outside the reserve. */
  void notePlaced() {
    fullSinceNs = null;
  }

  /**
   * Whether a write that has found no space should be repeated. Garbage that does not go ends the
   * wait.
   */
  synchronized boolean shouldRetry() {
    long sinceNs = Objects.requireNonNullElse(fullSinceNs, clockNs.getAsLong());
    fullSinceNs = sinceNs;
    return clockNs.getAsLong() - sinceNs < MAX_WAIT_NS
        && garbagePermille.getAsInt() >= MIN_PERMILLE;
  }
}
