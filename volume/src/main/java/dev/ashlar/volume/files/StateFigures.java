package dev.ashlar.volume.files;

import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.StoreRoot;
import java.util.Comparator;
import java.util.OptionalLong;

/**
 * The counters of a volume or a snapshot, in blocks. Those of two states of one history tell how
 * much the states differ, without reading their maps.
 *
 * @param base that of its log
 * @param logBlocks the length of its log; 0 for an absorbed snapshot
 * @param epoch the newest epoch that the log is known to build on
 * @param absorbed the figures of that epoch
 * @param pendingBlocks an upper estimate of the changes since that epoch
 * @param usedBlocks the blocks that hold data
 */
public record StateFigures(
    LogBase base,
    long logBlocks,
    Epoch epoch,
    StoreRoot.State absorbed,
    long pendingBlocks,
    long usedBlocks) {
  /** An absorbed snapshot. */
  public static StateFigures ofEpoch(LogBase base, StoreRoot root) {
    StoreRoot.State state = root.state(base.epoch());
    return new StateFigures(base, 0, base.epoch(), state, 0, state.mappedBlocks());
  }

  /**
   * A log, of which the store may have absorbed more than its base.
   *
   * @param usedBlocks if unknown, all changes count as overwrites
   * @param changedBlocks the changes since the base; if unknown, the growth of the log counts
   */
  public static StateFigures ofLog(
      LogBase base,
      long logBlocks,
      StoreRoot root,
      OptionalLong usedBlocks,
      OptionalLong changedBlocks) {
    StoreRoot.AbsorbedLog earlier =
        root.logs().stream()
            .filter(log -> log.blocks() <= logBlocks && log.baseLike(base).isPresent())
            .filter(log -> root.keeps(log.epoch()))
            .max(Comparator.comparingLong(StoreRoot.AbsorbedLog::blocks))
            .orElse(null);
    Epoch epoch = earlier == null ? base.epoch() : earlier.epoch();
    long pending =
        earlier == null
            ? changedBlocks.orElse(logBlocks - base.floor())
            : logBlocks - earlier.blocks();
    StoreRoot.State state = root.state(epoch);
    return new StateFigures(
        base, logBlocks, epoch, state, pending, usedBlocks.orElse(state.mappedBlocks()));
  }

  /** Whether a sweep has counted the data that its epoch has to itself. */
  public boolean isCounted() {
    return absorbed.exclusiveBlocks() >= 0;
  }

  /** Estimates the data of this state that an earlier or a later one lacks. */
  public long blocksMissingFrom(StateFigures other) {
    boolean sameLog = logBlocks > 0 && other.logBlocks > 0 && base.hasSameContent(other.base);
    long changed =
        Math.abs(sameLog ? other.logBlocks - logBlocks : other.writtenBlocks() - writtenBlocks());
    long surplus = usedBlocks - other.usedBlocks;
    if (changed == 0 && sameLog) {
      return 0;
    }
    // A change that only gives the other state more data replaces nothing. A trim takes no space
    // in a log, so it shows only in the amount of data.
    return Math.clamp(surplus < 0 ? changed + surplus : Math.max(changed, surplus), 0, usedBlocks);
  }

  private long writtenBlocks() {
    return absorbed.writtenBlocks() + pendingBlocks;
  }
}
