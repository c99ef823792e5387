package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.JournalStore;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd.LogCondition;
import dev.ashlar.protocol.message.ChunkReply.Sealed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;

/**
 * Keeps journals as sealed blocks, so that the log's recovery, compaction and scrub apply to them.
 */
final class DiskJournals implements JournalStore {
  /** Twice the journals that a cluster allows. Forgetting one only makes it less trusted. */
  private static final int MAX_REMEMBERED = 8_192;

  private final DiskQueue queue;
  private final StoreState state;

  /** The content of a fence block: one byte, because a block cannot be empty. */
  private final ByteBuffer fenceContent = ByteBuffer.allocateDirect(1);

  /** The last record of each journal that got one since the disk was opened. Disk's thread only. */
  private final SequencedMap<Long, Integer> appended = new LinkedHashMap<>();

  DiskJournals(DiskQueue queue, StoreState state) {
    this.queue = queue;
    this.state = state;
  }

  @Override
  public CompletableFuture<Sealed> append(
      long journal, int record, long epoch, int[] crcs, ByteBuffer... payload) {
    return queue.submitUrgent(core -> {
      // The fence is deleted with the journal. From then on this check rejects the old writer.
      if (record > 1
          && state.index.row(state.index.pending(), JournalFormat.block(journal, record - 1))
              == null) {
        throw new AshlarException(
            ErrorCode.VERSION_GONE,
            "Journal "
                + Long.toHexString(journal)
                + " has no record "
                + (record - 1)
                + " on this disk");
      }
      requireUninterrupted(journal);
      Sealed sealed = put(core, JournalFormat.block(journal, record), epoch, crcs, payload);
      appended.merge(journal, record, Math::max);
      if (appended.size() > MAX_REMEMBERED) {
        appended.pollFirstEntry();
      }
      return sealed;
    });
  }

  /**
   * A journal that has records takes no more once its disk was opened again. That is the fence of a
   * read-only disk, which can store none, and it holds when the disk becomes writable.
   */
  private void requireUninterrupted(long journal) throws IOException {
    if (!appended.containsKey(journal) && !rows(journal).isEmpty()) {
      throw new AshlarException(
          ErrorCode.STALE_EPOCH,
          "Journal " + Long.toHexString(journal) + " is fenced, or its disk was opened again");
    }
  }

  @Override
  public void noteFailure() {
    var _ = // if this fails, so does the store
        queue.submitUrgent(core -> {
          core.sync();
          state.rememberDroppedTail();
          return true;
        });
  }

  @Override
  public CompletableFuture<ChunkReply.JournalEnd> fence(long journal) {
    return queue.submitUrgent(core -> {
      if (state.log.isReadOnly()) {
        // Nothing keeps an empty replica from taking records later, so it vouches for nothing.
        return rows(journal).isEmpty() ? new ChunkReply.JournalEnd(0, false) : end(journal);
      }
      var _ =
          put(
              core,
              JournalFormat.block(journal, 0),
              JournalFormat.FENCE_EPOCH,
              Checksums.slices(fenceContent),
              fenceContent.duplicate());
      core.sync(); // readers see only the committed index
      return end(journal);
    });
  }

  private ChunkReply.JournalEnd end(long journal) throws IOException {
    BlockRow last = rows(journal).getLast();
    // Any restart may have lost a tail without a trace, if the device has lost its write cache.
    return new ChunkReply.JournalEnd(
        Math.max(last.key().index(), appended.getOrDefault(journal, 0)),
        appended.containsKey(journal),
        logCondition(last.key(), last.extents().getFirst().address()));
  }

  /**
   * The findings of recoveries that may concern a journal. A dropped tail is dated by chunk ids,
   * which only grow and which compaction does not change. A journal without records has no date.
   */
  private LogCondition logCondition(BlockKey last, long address) throws IOException {
    boolean empty = last.index() == 0;
    if (state.damagedUpTo > (empty ? 0 : address)) {
      return LogCondition.DAMAGED;
    }
    return state.index.chunkAtDroppedTail(state.index.pending()) >= (empty ? 0 : last.chunk())
        ? LogCondition.TAIL_DROPPED
        : LogCondition.CLEAN;
  }

  @Override
  public CompletableFuture<ChunkReply.JournalDeleted> delete(long journal) {
    return queue.submit(
        core -> {
          appended.remove(journal);
          core.delete(rows(journal).reversed().stream().map(BlockRow::key).toList());
          return new ChunkReply.JournalDeleted();
        },
        0,
        true);
  }

  private static Sealed put(
      StoreWriter core, BlockKey key, long epoch, int[] crcs, ByteBuffer... payload)
      throws IOException {
    return core.writeAndSeal(
        new BlockWrite(key, JournalFormat.GROUP, epoch, 0, 0, 0, crcs, true), payload);
  }

  private List<BlockRow> rows(long journal) throws IOException {
    List<BlockRow> rows = new ArrayList<>();
    state.index.rows(
        state.index.pending(),
        JournalFormat.block(journal, 0),
        row -> row.key().chunk() == journal && rows.add(row));
    return rows;
  }
}
