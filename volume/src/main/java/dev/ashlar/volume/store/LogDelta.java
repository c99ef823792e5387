package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.map.Extent;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Lists the changes that a volume's store must record in order to take over the content of a log.
 * They are relative to an earlier version of the log that the store already has, or else to the
 * log's <i>base</i>: the state in the store on which the log builds. It compares the block maps,
 * and trusts neither log to descend from the other. Not thread-safe.
 */
public final class LogDelta {
  /** The end of the largest volume. A volume that has shrunk has trims beyond its size. */
  private static final long END = (64L << 40) / BLOCK_BYTES;

  /**
   * An absorbed log with the same base.
   *
   * @param floor its floor under that base
   * @param conflicts the positions at which both logs have data, but not the same
   */
  public record Predecessor(LogLayer log, Epoch epoch, long floor, RangeSet conflicts) {}

  /** Blocks that now have data, are zeros, or are unmapped and so have the base's content again. */
  record Change(long block, Extent extent) {
    long end() {
      return block + extent.count();
    }
  }

  private final LogLayer log;
  private final @Nullable Predecessor earlier;

  /** Whether a page that both maps have stands for the same content, with all that is below it. */
  private final boolean sharesPages;

  private final MovedBlocks moved;

  private long block;

  /** Pages are compared again from this block on. */
  private long comparedEnd;

  private boolean onlyAdds = true;

  /**
   * @param storedBytes the live data of the store
   */
  public LogDelta(LogLayer log, @Nullable Predecessor earlier, long storedBytes) {
    this.log = log;
    this.earlier = earlier;
    moved = new MovedBlocks(earlier == null ? null : earlier.log, log, storedBytes);
    sharesPages =
        earlier != null
            && earlier.floor == log.base().floor()
            && !earlier.conflicts.overlaps(0, earlier.log.blocks());
  }

  LogLayer log() {
    return log;
  }

  /** The epoch to which the changes apply. */
  Epoch parent() {
    return earlier == null ? log.base().epoch() : earlier.epoch;
  }

  /** The new data lies at or after this position, unless the logs have diverged. */
  long newFrom() {
    return earlier == null ? log.base().floor() : earlier.log.blocks();
  }

  /** Whether every change so far was logged after the end of the predecessor. */
  public boolean onlyAdds() {
    return onlyAdds;
  }

  boolean isDone() {
    return block >= END;
  }

  /** Examines a bounded number of extents, and returns the changes among them in address order. */
  List<Change> next(int maxExtents) throws AshlarException {
    List<Change> changes = new ArrayList<>();
    for (int examined = 0; examined < maxExtents && !isDone() && !moved.isFull(); examined++) {
      if (skipSharedPage()) {
        continue;
      }
      Extent now = log.lookup(block, END - block).from(log.base().floor());
      Extent old =
          earlier == null
              ? new Extent(Extent.UNMAPPED, now.count())
              : earlier.log.lookup(block, now.count()).from(earlier.floor);
      if (differ(now, old)) {
        changes.add(new Change(block, new Extent(now.position(), old.count())));
        moved.note(changes.getLast(), old);
        onlyAdds &= now.loggedAt() >= newFrom();
      }
      block += old.count();
    }
    return moved.removeFrom(changes);
  }

  private boolean skipSharedPage() throws AshlarException {
    Predecessor before = earlier;
    if (before == null || !sharesPages || block < comparedEnd) {
      return false;
    }
    long shared = log.sharedBlocks(before.log, block, at -> at < before.log.blocks());
    block += Math.min(shared, END - block);
    if (shared == 0) {
      comparedEnd = log.height() == 0 ? END : log.storedPage(block, 0).endBlock();
    }
    return shared > 0;
  }

  private boolean differ(Extent now, Extent old) {
    if (now.isMapped()) {
      return now.position() != old.position()
          || (earlier != null
              && earlier.conflicts.overlaps(now.position(), now.position() + old.count()));
    }
    return old.isMapped() || now.isZeroed() != old.isZeroed();
  }
}
