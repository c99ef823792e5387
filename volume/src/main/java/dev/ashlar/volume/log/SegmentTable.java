package dev.ashlar.volume.log;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.internal.errors.Invariant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Written and live blocks of each segment, in 8 bytes per segment. A segment is an aligned range of
 * the log and is named by its first position. Not thread-safe.
 */
public final class SegmentTable {
  /**
   * Copying out of a segment that a snapshot shares costs space instead of freeing it. Nearly empty
   * ones are copied regardless, or a volume that always has a recent snapshot would never be
   * cleaned.
   */
  private static final double MAX_SHARED_VICTIM_UTILIZATION = 0.25;

  /** Cleaning appends footers, pages and a manifest itself. It would never end if it freed less. */
  private static final int MIN_GAIN_BLOCKS = 8;

  private static final int MIN_GAIN_DIVISOR = 64;

  /** Checkpoints leave short segments behind, which are worth cleaning only several at a time. */
  private static final int SHORT_SEGMENT_DIVISOR = 8;

  private final int segmentBlocks;
  private final SegmentRows rows;
  private long totalWritten;
  private long totalRemoved;

  /**
   * The input of the cleaning policy, in blocks.
   *
   * @param live live blocks, except in segments that stay shared
   * @param garbage dead blocks in segments that still hold data and may be cleaned
   * @param cleanable the part of the garbage in segments whose cleaning gains space
   * @param reclaimable blocks of dead segments, which the next checkpoint punches out
   * @param victim the cheapest segment to clean, or -1
   */
  public record Usage(long live, long garbage, long cleanable, long reclaimable, long victim) {}

  public SegmentTable(int segmentBlocks) {
    this.segmentBlocks = segmentBlocks;
    rows = new SegmentRows(segmentBlocks);
  }

  public long memoryBytes() {
    return rows.memoryBytes();
  }

  public int segmentBlocks() {
    return segmentBlocks;
  }

  public long segmentOf(long position) {
    return position - position % segmentBlocks;
  }

  private int indexOf(long position) {
    return rows.find(position);
  }

  /** False once the segment has been removed. Positions are never reused. */
  public boolean contains(long position) {
    return indexOf(position) >= 0;
  }

  public boolean hasLiveBlocks(long position) {
    return liveBlocks(position) > 0;
  }

  public int liveBlocks(long position) {
    int index = indexOf(position);
    return index < 0 ? 0 : rows.live(index);
  }

  /** The position after the last written block of a segment. */
  public long end(long segment) {
    return segment + rows.written(indexOf(segment));
  }

  /** The position after the last written block of the log. */
  public long end() {
    int last = rows.size() - 1;
    return last < 0 ? 0 : rows.start(last) + rows.written(last);
  }

  public void clearLive() {
    for (int i = 0; i < rows.size(); i++) {
      rows.setLive(i, 0);
    }
  }

  /** The blocks of the segments that were removed from this object. */
  public long totalRemoved() {
    return totalRemoved;
  }

  public long totalWritten() {
    return totalWritten;
  }

  /** Records that the log has been written up to and including {@code position}. */
  public void extendThrough(long position) {
    long segment = segmentOf(position);
    if (rows.size() == 0 || rows.start(rows.size() - 1) != segment) {
      rows.add(segment);
    }
    int blocks = (int) (position + 1 - segment);
    totalWritten += blocks - rows.written(rows.size() - 1);
    rows.setWritten(rows.size() - 1, blocks);
  }

  /** Adds live blocks to the segment of {@code position}, or subtracts them. */
  public void adjustLive(long position, int blocks) {
    int index = indexOf(position);
    rows.setLive(index, rows.live(index) + blocks);
  }

  /** Removes and returns the segments without live blocks, except the last one. */
  public List<Long> removeDead() {
    // A count that went astray would make a used segment look dead.
    for (int i = 0; i < rows.size(); i++) {
      int row = i;
      Invariant.check(
          0 <= rows.live(row) && rows.live(row) <= rows.written(row),
          () ->
              "The segment at %d of a volume's log counts %d live blocks of %d"
                  .formatted(rows.start(row), rows.live(row), rows.written(row)));
    }
    List<Long> removed = new ArrayList<>();
    int kept = 0;
    for (int i = 0; i < rows.size(); i++) {
      if (rows.live(i) == 0 && i < rows.size() - 1) {
        removed.add(rows.start(i));
        totalWritten -= rows.written(i);
        totalRemoved += rows.written(i);
      } else {
        rows.move(i, kept++);
      }
    }
    rows.truncate(kept);
    return removed;
  }

  /**
   * Computes the totals and selects the next segment to clean.
   *
   * @param sharedEnd segments that start before this position are shared with a snapshot
   * @param keptEnd segments that start before this position are not cleaned even if nearly empty
   * @param excluded segments that must not be cleaned
   * @param maxVictimLive the maximum live blocks of a victim, limited by the space for their copy
   */
  public Usage usage(long sharedEnd, long keptEnd, Set<Long> excluded, long maxVictimLive) {
    long totalLive = 0;
    long garbage = 0;
    long cleanable = 0;
    long reclaimable = 0;
    long victim = -1;
    double lowestUtilization = 1;
    int minGain = MIN_GAIN_BLOCKS + encodedBlocks();
    long shortSegmentGarbage = 0;
    long shortVictim = -1;
    double lowestShortUtilization = 1;
    for (int i = 0; i < rows.size(); i++) {
      totalLive += rows.start(i) < keptEnd ? 0 : rows.live(i);
      double utilization = (double) rows.live(i) / rows.written(i);
      boolean keptForSnapshot =
          rows.start(i) < keptEnd
              || (rows.start(i) < sharedEnd && utilization >= MAX_SHARED_VICTIM_UTILIZATION);
      if (rows.live(i) == 0 && i < rows.size() - 1) {
        reclaimable += rows.written(i);
      } else if (!keptForSnapshot && !excluded.contains(rows.start(i))) {
        int dead = rows.written(i) - rows.live(i);
        garbage += dead;
        if (dead > minGain + rows.written(i) / MIN_GAIN_DIVISOR) {
          cleanable += dead;
          if (utilization < lowestUtilization && rows.live(i) <= maxVictimLive) {
            lowestUtilization = utilization;
            victim = rows.start(i);
          }
        } else if (dead > rows.written(i) / SHORT_SEGMENT_DIVISOR) {
          shortSegmentGarbage += dead;
          if (utilization < lowestShortUtilization) {
            lowestShortUtilization = utilization;
            shortVictim = rows.start(i);
          }
        }
      }
    }
    if (shortSegmentGarbage > (long) SHORT_SEGMENT_DIVISOR * minGain) {
      cleanable += shortSegmentGarbage;
      victim = lowestShortUtilization < lowestUtilization ? shortVictim : victim;
    }
    return new Usage(totalLive, garbage, cleanable, reclaimable, victim);
  }

  /** An estimate of the encoded size. */
  public int encodedBlocks() {
    return 1 + rows.size() / (BLOCK_BYTES / 6);
  }

  public void encode(NumberList out) {
    out.add(rows.size());
    for (int i = 0; i < rows.size(); i++) {
      out.add((rows.start(i) - (i == 0 ? 0 : rows.start(i - 1))) / segmentBlocks);
      out.add(rows.written(i));
      out.add(rows.live(i));
    }
  }

  /** Fills an empty table. */
  public void restore(NumberList in) {
    long segment = 0;
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      segment += in.next() * segmentBlocks;
      extendThrough(segment + in.next() - 1);
      adjustLive(segment, in.nextInt());
    }
  }
}
