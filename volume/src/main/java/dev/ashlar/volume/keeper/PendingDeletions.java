package dev.ashlar.volume.keeper;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.LongSupplier;

/**
 * The space that sweeps, the garbage collection of the volumes' stores, have freed too recently for
 * the cluster's figures to show it. Without this, a small cluster would seem to fill up through
 * cleaning, and be cleaned ever harder.
 */
final class PendingDeletions {
  /** Readers must move on, the masters must drop the extents, and the disks must report. */
  private static final long LAG_NS = Duration.ofSeconds(10).toNanos();

  private static final long WRITE_LAG_NS = Duration.ofSeconds(3).toNanos();

  private record Deletion(long atNs, long bytes) {}

  private final LongSupplier clockNs;
  private final Deque<Deletion> deletions = new ArrayDeque<>();

  PendingDeletions(LongSupplier clockNs) {
    this.clockNs = clockNs;
  }

  void add(long bytes) {
    if (bytes > 0) {
      deletions.addLast(new Deletion(clockNs.getAsLong(), bytes));
    }
  }

  long bytes() {
    long now = clockNs.getAsLong();
    deletions.removeIf(deletion -> now - deletion.atNs >= LAG_NS);
    return deletions.stream().mapToLong(Deletion::bytes).sum();
  }

  /** The part of {@link #bytes} whose copies may be too new for the cluster's figures too. */
  long newBytes() {
    long now = clockNs.getAsLong();
    return deletions.stream()
        .filter(deletion -> now - deletion.atNs < WRITE_LAG_NS)
        .mapToLong(Deletion::bytes)
        .sum();
  }
}
