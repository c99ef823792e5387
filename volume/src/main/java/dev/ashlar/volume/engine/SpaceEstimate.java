package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.volume.log.SegmentTable;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The cluster's free space in blocks. Measurements lag behind by a heartbeat, and deletions take
 * longer still, so they are corrected by what this volume has written and punched lately. Guarded
 * by the volume's lock.
 */
final class SpaceEstimate {
  /** Measurements come about once a second. This many pass until a write shows in them. */
  private static final int WRITE_LAG = 2;

  /** This many pass at most until a punched segment is free space. */
  private static final int DELETION_LAG = 20;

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
    history.addFirst(now());
    if (history.size() > DELETION_LAG) {
      history.removeLast();
    }
  }

  private Totals now() {
    return new Totals(segments.totalWritten(), segments.totalRemoved());
  }

  private Totals beforeLag() {
    return history.get(Math.min(WRITE_LAG, history.size()) - 1);
  }

  /** The space for ordinary writes, once this volume's deletions have been carried out. */
  long free() {
    return measured == null
        ? Integer.MAX_VALUE
        : measured.freeBytes() / BLOCK_BYTES + now().punched - beforeLag().punched;
  }

  /** {@link #free} as a share of the capacity. */
  double freeShare() {
    return measured == null
        ? 1
        : (double) free() * BLOCK_BYTES / Math.max(1, measured.capacityBytes());
  }

  /** What can safely be appended now, including the reserve. */
  long available(boolean full) {
    if (measured == null) {
      return full ? nominalReserve : Integer.MAX_VALUE;
    }
    Totals before = beforeLag();
    long appended = now().stored + now().punched - before.stored - before.punched;
    long left = measured.freeWithReserveBytes() / BLOCK_BYTES;
    return Math.max(0, full ? left - appended : left);
  }

  /** What remains, including the reserve, once this volume's deletions have been carried out. */
  long remaining() {
    if (measured == null) {
      return nominalReserve;
    }
    long grown = Math.max(0, now().stored - beforeLag().stored);
    return Math.max(0, measured.freeWithReserveBytes() / BLOCK_BYTES - grown);
  }

  /** By how much the log has shrunk so recently that the cluster may not have noticed. */
  long pendingRelease() {
    long most = history.stream().mapToLong(Totals::stored).max().orElse(0);
    return Math.max(0, most - segments.totalWritten());
  }
}
