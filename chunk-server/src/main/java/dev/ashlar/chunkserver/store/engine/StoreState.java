package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.index.Checkpointer;
import dev.ashlar.chunkserver.store.index.GroupTotals;
import dev.ashlar.chunkserver.store.index.RowCache;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.ExtentLists;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.NavigableMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/**
 * The state of one disk's store, shared by the write path, the read path, recovery and compaction.
 * Each field's class documents its threading rules.
 */
final class StoreState {
  /** The maximum number of unreported bad blocks; the scrub finds the others again. */
  private static final int MAX_BAD = 10_000;

  final BlockLog log;
  final BlockIndex index;
  final Checkpointer checkpointer;
  final SpaceMap space = new SpaceMap();
  final GroupTotals totals = new GroupTotals();

  /** Retires dead extents (to be punched) and emptied segments (to be deleted). */
  final EpochReclaimer<Retired> epochs = new EpochReclaimer<>();

  final RowCache rowCache = new RowCache();

  /**
   * The end of the last synced range that recovery found damaged, or 0. Records there may be
   * missing.
   */
  long damagedUpTo;

  /** Blocks being written. Changed by the disk's thread only. */
  final NavigableMap<BlockKey, StagedBlock> staged = new ConcurrentSkipListMap<>();

  /**
   * Blocks whose seal is not committed yet. Only readers use this, and they check it before the
   * index.
   */
  final NavigableMap<BlockKey, StagedBlock> sealing = new ConcurrentSkipListMap<>();

  private final BlockingQueue<BadBlock> bad = new LinkedBlockingQueue<>(MAX_BAD);

  /** Log space that can be freed once no reader pins it. */
  sealed interface Retired {
    record Bytes(List<Extent> extents) implements Retired {}

    record File(BlockLog.Segment segment) implements Retired {}
  }

  StoreState(BlockLog log, BlockIndex index) {
    this.log = log;
    this.index = index;
    this.checkpointer = new Checkpointer(log, index);
  }

  /**
   * The parts of a block's extents that no other version of it uses, staged or sealed. Disk's
   * thread only.
   */
  List<Extent> unshared(BlockKey key, List<Extent> extents) throws IOException {
    return ExtentLists.subtract(extents, used(key, key));
  }

  /**
   * The parts of the extents that no version of the block uses, staged or sealed. Disk's thread
   * only.
   */
  List<Extent> unused(BlockKey key, List<Extent> extents) throws IOException {
    return ExtentLists.subtract(extents, used(key, null));
  }

  private List<Extent> used(BlockKey key, @Nullable BlockKey except) throws IOException {
    List<Extent> used = new ArrayList<>();
    for (BlockRow row : index.versions(index.pending(), key.chunk(), key.index())) {
      if (!row.key().equals(except)) {
        used.addAll(row.extents());
      }
    }
    for (StagedBlock s : stagedVersions(key)) {
      if (!s.key.equals(except)) {
        used.addAll(s.extents());
      }
    }
    return used;
  }

  /** Staged versions of the same block. */
  Collection<StagedBlock> stagedVersions(BlockKey key) {
    return staged
        .subMap(
            new BlockKey(key.chunk(), Long.MIN_VALUE, key.index()),
            true,
            new BlockKey(key.chunk(), Long.MAX_VALUE, key.index()),
            true)
        .values();
  }

  /** At least the highest chunk id of any block here, staged or sealed. Any thread. */
  long highestChunk() {
    // Read in the order in which a block moves through the maps, so that none is missed.
    long unsealed = Math.max(lastChunk(staged), lastChunk(sealing));
    return Math.max(unsealed, totals.highestChunk());
  }

  private static long lastChunk(NavigableMap<BlockKey, StagedBlock> blocks) {
    var last = blocks.lastEntry();
    return last == null ? 0 : last.getKey().chunk();
  }

  /** Durably notes that the journals on this disk may have lost their last records. */
  void rememberDroppedTail() throws IOException {
    index.commit();
    index.chunkAtDroppedTail(
        Math.max(index.highestChunk(), index.chunkAtDroppedTail(index.committed())));
    index.commit();
    checkpointer.checkpoint();
  }

  boolean stagedChunk(long chunk) {
    BlockKey next = staged.ceilingKey(new BlockKey(chunk, Long.MIN_VALUE, 0));
    return next != null && next.chunk() == chunk;
  }

  void bad(BlockKey key, String reason) {
    var _ = bad.offer(new BadBlock(key, log.disk(), reason));
  }

  List<BadBlock> takeBad() {
    List<BadBlock> taken = new ArrayList<>();
    bad.drainTo(taken);
    return taken;
  }
}
