package dev.ashlar.master.healing;

import dev.ashlar.master.healing.GroupHealth.Signature;
import dev.ashlar.master.healing.HealingPlanner.RebuildTask;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Tables;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Incrementally scans the chunks of a placement group that needs healing, and totals the results.
 * The scan restarts when the group or the health of its disks changes.
 */
final class GroupScan {

  /** A group in which nothing can be rebuilt rests for this long per chunk between two scans. */
  private static final long REST_PER_CHUNK_NS = 20_000_000L;

  /** Receives a block to rebuild, with the spare blocks that its chunk has without it. */
  interface Findings {
    void add(RebuildTask task, int margin);
  }

  /** The state, besides the signature, on which the results of a scan depend. */
  private record Inputs(
      SlotLimits limits, List<Boolean> writable, long missing, long replaced, long chunks) {
    static Inputs of(GroupHealth g) {
      return new Inputs(
          g.limits(),
          IntStream.range(0, g.policy.width()).mapToObj(g::targetWritable).toList(),
          Arrays.stream(g.counts.missing()).sum(),
          Arrays.stream(g.counts.replaced()).sum(),
          g.counts.chunks());
    }

    /** The totals may lag by a hundredth of the chunks. */
    boolean isCloseTo(Inputs other) {
      return limits.equals(other.limits)
          && writable.equals(other.writable)
          && missing == other.missing
          && 100 * (Math.abs(replaced - other.replaced) + Math.abs(chunks - other.chunks)) < chunks;
    }
  }

  final long sinceNs;
  private @Nullable Inputs scanned;
  private long maxDegradedChunks;
  private @Nullable Signature signature;
  private long changedNs;
  private List<Purpose> purposes = List.of();

  /** The chunk id at which the scan resumes; 0 between scans. */
  private long from;

  private long finishedNs = Long.MIN_VALUE;
  private boolean complete;
  private ScanTotals current = new ScanTotals();
  private ScanTotals last = new ScanTotals();

  /**
   * @param sinceNs when the group began to need healing
   */
  GroupScan(long sinceNs) {
    this.sinceNs = sinceNs;
  }

  /**
   * Records the group's current state. After a change, earlier results are used only for totals.
   */
  void observe(GroupHealth g, List<Purpose> slotPurposes, long nowNs) {
    purposes = slotPurposes;
    maxDegradedChunks = g.maxDegradedChunks();
    if (!g.signature().equals(signature)) {
      signature = g.signature();
      changedNs = nowNs;
      from = 0;
      complete = false;
      finishedNs = Long.MIN_VALUE;
      current = new ScanTotals();
    }
  }

  /** Whether a scan is in progress or due. */
  boolean due(GroupHealth g, long nowNs, long pauseNs) {
    if (from != 0 || finishedNs == Long.MIN_VALUE) {
      return true;
    }
    boolean resting =
        last.rebuildable == 0
            && last.lost + last.away + last.unusedBlocks == 0
            && scanned != null
            && scanned.isCloseTo(Inputs.of(g));
    long restNs = resting ? g.counts.chunks() * REST_PER_CHUNK_NS : 0;
    return nowNs - finishedNs >= Math.max(pauseNs, restNs);
  }

  /** The chunks that may lack blocks, and that no scan has counted since the last change. */
  long unexamined() {
    return complete ? 0 : Math.max(0, maxDegradedChunks - tally().notWhole());
  }

  /**
   * When the last complete scan ended; {@code Long.MIN_VALUE} if none has since the last change.
   */
  long finishedNs() {
    return finishedNs;
  }

  long changedNs() {
    return changedNs;
  }

  Purpose purpose(int index) {
    return purposes.get(index);
  }

  /** Whether blocks of a slot can be copied now, as far as is known. */
  boolean progressing(int index) {
    return !complete || Chunks.has(last.rebuildable, index);
  }

  boolean complete() {
    return complete;
  }

  long urgent() {
    return current.urgent | (complete ? last.urgent : 0);
  }

  /** Slots in which a decodable chunk needs a block. */
  long repairable() {
    return current.repairable | (complete ? last.repairable : 0);
  }

  long kept() {
    return current.kept | (complete ? last.kept : 0);
  }

  /** Returns the totals of the last complete scan, or of the running one if it has found more. */
  ScanTotals tally() {
    return complete || last.missingBlocks > current.missingBlocks ? last : current;
  }

  /** Scans up to {@code rows} chunks and returns the number scanned. */
  int advance(Tables t, GroupHealth g, int rows, long nowNs, Findings found) {
    if (from == 0) {
      current = new ScanTotals();
      scanned = Inputs.of(g);
    }
    List<ChunkRow> page = t.chunksOfGroup(g.group.id(), from, rows);
    page.forEach(row -> examine(t, ChunkHealth.of(row, LossRow.of(t, row), g), g, found));
    if (page.size() < rows) {
      from = 0;
      last = current;
      complete = true;
      finishedNs = nowNs;
    } else {
      from = page.getLast().chunk() + 1;
    }
    return page.size();
  }

  private void examine(Tables t, ChunkHealth h, GroupHealth g, Findings found) {
    if (!h.decodable(g) && new Retention(t).users(g.group.id(), h.row().chunk(), 1).isEmpty()) {
      current.addUnused(h, g); // its files were deleted, but a backup may pin it
    } else {
      current.add(t, h, g, purposes);
    }
    for (int i = 0; i < g.policy.width(); i++) {
      if (Chunks.has(h.rebuildable(), i)) {
        found.add(h.task(g, i, 0, purpose(i)), h.marginBefore(g, i));
      }
    }
  }
}
