package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;

/** Starts, continues and discards the unsealed blocks of a disk. Disk's thread only. */
record StagingArea(StoreState state, StoreTransaction transaction, WriteCoalescer coalescer) {
  /** The limit on concurrent unsealed blocks. Each takes memory until it is sealed or deleted. */
  private static final int MAX_STAGED = 65_536;

  /**
   * Returns the staged block that a request continues, or starts one.
   *
   * @param first whether the request starts the block. It then supersedes an unfinished write of an
   *     older lease, or of any lease if it is a rebuild
   */
  StagedBlock open(BlockKey key, long group, long epoch, long base, long keep, boolean first)
      throws IOException {
    StagedBlock s = state.staged.get(key);
    if (s != null && first && (epoch > s.epoch || epoch == 0 && s.epoch != 0)) {
      discard(s);
      s = null;
    }
    if (s == null) {
      if (!first) {
        throw new AshlarException(
            ErrorCode.VERSION_GONE,
            key + " has no write in progress on this disk: restart it from offset 0");
      }
      return stage(key, group, epoch, base, keep);
    }
    if (s.group != group || s.epoch != epoch || s.base != base || s.keep != keep) {
      throw BlockChecks.conflict(
          key
              + " is being written under epoch "
              + s.epoch
              + " sharing "
              + s.keep
              + " bytes with version "
              + s.base
              + ", which this request does not continue");
    }
    return s;
  }

  private StagedBlock stage(BlockKey key, long group, long epoch, long base, long keep)
      throws IOException {
    if (state.staged.size() >= MAX_STAGED) {
      throw new AshlarException(
          ErrorCode.RETRY,
          "Disk "
              + DiskName.id(state.log.disk())
              + " has "
              + MAX_STAGED
              + " unfinished blocks: try again when some are sealed or deleted");
    }
    StagedBlock s = new StagedBlock(key, group, epoch, base, (int) keep);
    if (keep > 0) {
      BlockKey from = new BlockKey(key.chunk(), base, key.index());
      BlockRow row = state.index.row(state.index.pending(), from);
      if (row == null || row.length() < keep) {
        throw new AshlarException(
            ErrorCode.VERSION_GONE,
            from + ", whose first " + keep + " bytes " + key + " shares, is not here");
      }
      s.share(row);
    }
    state.staged.put(key, s);
    return s;
  }

  /** Forgets a staged block and frees its unshared bytes. */
  void discard(StagedBlock s) throws IOException {
    state.staged.remove(s.key, s);
    coalescer.forget(s);
    transaction.free(state.unshared(s.key, s.extents()));
  }
}
