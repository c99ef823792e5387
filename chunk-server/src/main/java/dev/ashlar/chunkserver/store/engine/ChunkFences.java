package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.log.LogRecord;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;

/**
 * Rejects stale writers. A chunk's fence is the highest lease epoch that wrote to it on this disk.
 * Epoch 0, which rebuilds use, is exempt. Disk's thread only.
 */
final class ChunkFences {
  private final StoreState state;
  private final BlockIndex index;
  private final RecordAppender appender;
  private final StoreTransaction transaction;

  ChunkFences(StoreState state, RecordAppender appender, StoreTransaction transaction) {
    this.state = state;
    this.index = state.index;
    this.appender = appender;
    this.transaction = transaction;
  }

  /**
   * Raises the fence to a higher epoch, and throws STALE_EPOCH for a lower one.
   *
   * @param repeated whether the request is a retry that appends no record to carry the epoch
   */
  void checkAndRaise(long chunk, long epoch, boolean repeated) throws IOException {
    if (epoch == 0) {
      return;
    }
    long seen = index.fence(index.pending(), chunk);
    if (epoch < seen) {
      throw new AshlarException(
          ErrorCode.STALE_EPOCH,
          "Lease epoch "
              + epoch
              + " is stale: chunk "
              + Long.toHexString(chunk)
              + " was written under epoch "
              + seen);
    }
    if (epoch > seen) {
      if (repeated) {
        appender.appendSmall(LogRecord.Type.FENCE, new BlockKey(chunk, 0, 0), epoch, 0, 0, 0);
      }
      index.fence(chunk, epoch);
      transaction.markFenceRaised();
    }
  }

  /** Drops the fence of a chunk that has no staged or sealed block left. */
  void dropIfUnused(long chunk) throws IOException {
    if (!state.stagedChunk(chunk) && !index.hasRow(index.pending(), chunk, 0)) {
      index.dropFence(chunk);
      transaction.markChanged();
    }
  }
}
