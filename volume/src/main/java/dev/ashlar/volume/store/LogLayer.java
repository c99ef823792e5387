package dev.ashlar.volume.store;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.map.BlockMap;
import dev.ashlar.volume.map.Extent;
import java.util.function.LongPredicate;

/**
 * The block map of a volume's log that no longer changes. It omits the content of the log's
 * <i>base</i>, the state in the volume's store on which the log builds. Thread-safe.
 */
public interface LogLayer {
  LogBase base();

  /** The length of the log. */
  long blocks();

  int segmentBlocks();

  /** The file with the data that the map points to. */
  LogSource data();

  /** The end of what was written to the segment of a position; 0 if it has been punched. */
  long segmentEnd(long position) throws AshlarException;

  /** The extent or gap at a block, also if it was logged before the floor. */
  Extent lookup(long block, long wanted) throws AshlarException;

  /** The levels of the map below its root. */
  int height() throws AshlarException;

  BlockMap.StoredPage storedPage(long block, int level) throws AshlarException;

  /**
   * How many blocks from this one on lie below one page that both maps have.
   *
   * @param isCommon whether both logs have the same content at a position
   */
  default long sharedBlocks(LogLayer other, long block, LongPredicate isCommon)
      throws AshlarException {
    for (int level = Math.min(height(), other.height()) - 1; level >= 0; level--) {
      BlockMap.StoredPage own = storedPage(block, level);
      BlockMap.StoredPage others = other.storedPage(block, level);
      if (own.position().blocks() >= 0
          && own.position().equals(others.position())
          && isCommon.test(own.position().blocks())) {
        return Math.min(own.endBlock(), others.endBlock()) - block;
      }
    }
    return 0;
  }
}
