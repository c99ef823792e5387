package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.volume.log.SegmentTable;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The cluster's free space in blocks. Measurements lag behind by a heartbeat, and deletions take
 * longer still, so they are corrected by the blocks that this volume has recently written and
 * punched. Guarded by the volume's lock.
 */
final class SpaceEstimate {
  /** The number of measurements, about one a second, before they include a write. */
  private static final int WRITE_LAG_SAMPLES = 2;

  /** The maximum number of measurements before a punched segment counts as free space. */
  private static final int DELETION_LAG_SAMPLES = 20;

  private record Totals(long stored, long punched) {}

  private final SegmentTable segments;
  private final long nominalReserve;

  /** The totals at the latest measurements, newest first. */
  private final List<Totals> history = new ArrayList<>();

  private @Nullable FreeSpace measured;

  SpaceEstimate(SegmentTable segments, long nominalReserveBytes) {
    this.segments = segments;
    nominalReserve = nominalReserveBytes / BLOCK_BYTES;
  }

  void update(FreeSpace space) {
    measured = space;
    history.addFirst(currentTotals());
    if (history.size() > DELETION_LAG_SAMPLES) {
      history.removeLast();
    }
  }

  private Totals currentTotals() {
    return new Totals(segments.totalWritten(), segments.totalRemoved());
  }

  private Totals measuredTotals() {
    return history.get(Math.min(WRITE_LAG_SAMPLES, history.size()) - 1);
  }

  /** The space for ordinary writes, once this volume's deletions have been carried out. */
  long free() {
    return measured == null
        ? Integer.MAX_VALUE
        : measured.freeBytes() / BLOCK_BYTES + currentTotals().punched - measuredTotals().punched;
  }

  /** {@link #free} as a share of the capacity. */
  double freeShare() {
    return measured == null
        ? 1
        : (double) free() * BLOCK_BYTES / Math.max(1, measured.capacityBytes());
  }

  /**
   * Like {@link #freeShare}, less what this volume has appended too recently for the measurements.
   */
  double freeShareAfterWrites() {
    if (measured == null) {
      return 1;
    }
    return (double) (free() - recentlyAppended())
        * BLOCK_BYTES
        / Math.max(1, measured.capacityBytes());
  }

  private long recentlyAppended() {
    Totals before = measuredTotals();
    return currentTotals().stored + currentTotals().punched - before.stored - before.punched;
  }

  /** The blocks that can safely be appended now, including the reserve. */
  long available(boolean full) {
    if (measured == null) {
      return full ? nominalReserve : Integer.MAX_VALUE;
    }

    long left = measured.freeWithReserveBytes() / BLOCK_BYTES;
    return Math.max(0, full ? left - recentlyAppended() : left);
  }

  /** The free blocks, including the reserve, once this volume's deletions have been carried out. */
  long remaining() {
    if (measured == null) {
      return nominalReserve;
    }
    long grown = Math.max(0, currentTotals().stored - measuredTotals().stored);
    return Math.max(0, measured.freeWithReserveBytes() / BLOCK_BYTES - grown);
  }

  /** The blocks by which the log has shrunk too recently for the measurements to show it. */
  long pendingRelease() {
    long peak = history.stream().mapToLong(Totals::stored).max().orElse(0);
    return Math.max(0, peak - segments.totalWritten());
  }
}
