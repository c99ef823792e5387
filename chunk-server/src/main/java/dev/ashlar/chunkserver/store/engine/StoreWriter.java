package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.chunkserver.store.io.SegmentFile;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.ChunkReply.Sealed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * The single-threaded writer of a disk's block log and index. Seals and deletions are applied at
 * once, but may be acknowledged only after {@link #sync}.
 *
 * <p>An AshlarException rejects one operation and leaves the store unchanged. Any other exception
 * means that the disk is unusable, and no further call is allowed.
 */
final class StoreWriter {
  /** With less free space than this and four times the unpunched bytes, punching is not delayed. */
  private static final long HEADROOM_BYTES = 1L << 30;

  final RecordAppender appender;
  final StoreTransaction transaction;
  final CapacityGuard capacity;
  final SpaceReclaimer reclaimer;
  final WriteCoalescer coalescer;

  private final StoreState state;
  private final BlockLog log;
  private final BlockIndex index;
  private final ChunkFences fences;
  private final StagingArea staging;
  private long writes;

  private StoreWriter(StoreState state, RecordAppender appender, DiskIo io, DiskOptions options) {
    this.state = state;
    this.log = state.log;
    this.index = state.index;
    this.appender = appender;
    transaction = new StoreTransaction(state);
    capacity = new CapacityGuard(state, options);
    reclaimer = new SpaceReclaimer(state, options.punchBytes(), io.holesFreeSpace());
    fences = new ChunkFences(state, appender, transaction);
    coalescer = new WriteCoalescer(appender, Boolean.TRUE.equals(io.isHardDisk()));
    staging = new StagingArea(state, transaction, coalescer);
  }

  /** Recovers a log and its index, which may be empty, and returns their writer. */
  static StoreWriter recover(StoreState state, DiskIo io, DiskOptions options) throws IOException {
    return recover(state, io, options, ProgressMeter.unobserved());
  }

  static StoreWriter recover(
      StoreState state, DiskIo io, DiskOptions options, ProgressMeter progress) throws IOException {
    RecordAppender appender = new RecordAppender(state.log, state.space);
    new Recovery(state, io).run(appender, progress);
    return new StoreWriter(state, appender, io, options);
  }

  /** Appends to a staged block; returns its length so far. Not durable. */
  long write(BlockWrite w, ByteBuffer... payload) throws IOException {
    return write(w, /* last= */ false, payload);
  }

  /** Appends the last bytes of a block, and seals it. */
  Sealed writeAndSeal(BlockWrite w, ByteBuffer... payload) throws IOException {
    long length = w.offset() + SegmentFile.remaining(payload);
    write(w, /* last= */ true, payload);
    return seal(w.block(), w.group(), w.epoch(), w.base(), w.keep(), length);
  }

  private long write(BlockWrite w, boolean last, ByteBuffer... payload) throws IOException {
    log.requireWritable();
    int bytes = BlockChecks.payload(w, payload);
    writes++;
    BlockKey key = w.block();
    BlockRow row = index.row(index.pending(), key);
    fences.checkAndRaise(key.chunk(), w.epoch(), row != null);
    if (row != null) {
      if (BlockChecks.repeats(row.crcs(), row.length(), w.offset(), bytes, w.crcs())) {
        return row.length();
      }
      throw BlockChecks.conflict(
          key
              + " is sealed with "
              + row.length()
              + " bytes; a write of other bytes at "
              + w.offset()
              + " cannot change it");
    }
    StagedBlock s =
        staging.open(key, w.group(), w.epoch(), w.base(), w.keep(), w.offset() == w.keep());
    int stagedBytes = s.length();
    if (w.offset() < stagedBytes || bytes == 0) {
      if (BlockChecks.repeats(s.crcs(), stagedBytes, w.offset(), bytes, w.crcs())) {
        return stagedBytes;
      }
      throw BlockChecks.conflict(key + " already holds other bytes at " + w.offset());
    }
    if (w.offset() > stagedBytes || stagedBytes % BlockLayout.SLICE_BYTES != 0) {
      throw BlockChecks.conflict(
          key
              + " has "
              + stagedBytes
              + " bytes so far; a write at "
              + w.offset()
              + " does not continue it");
    }
    try {
      if (w.epoch() != JournalFormat.FENCE_EPOCH) {
        capacity.requireSpace(
            bytes + coalescer.bufferedBytes() + (w.leaveHeadroom() ? capacity.headroom() : 0));
      }
      coalescer.write(s, w.crcs(), bytes, last, payload);
    } catch (AshlarException e) {
      if (stagedBytes == s.keep) {
        staging.discard(s);
      }
      throw e;
    }
    return s.length();
  }

  /** Seals a staged block. The result may be acknowledged only after {@link #sync}. */
  Sealed seal(BlockKey key, long group, long epoch, long base, long keep, long length)
      throws IOException {
    log.requireWritable();
    BlockChecks.key(key, epoch, base, keep);
    BlockRow row = index.row(index.pending(), key);
    fences.checkAndRaise(key.chunk(), epoch, row != null);
    if (row == null) {
      if (length <= 0 || length > BlockLayout.BLOCK_BYTES) {
        throw BlockChecks.invalid(
            key
                + " cannot be sealed with "
                + length
                + " bytes: a block has 1 to "
                + BlockLayout.BLOCK_BYTES);
      }
      StagedBlock s = staging.open(key, group, epoch, base, keep, keep > 0 && length == keep);
      if (s.length() != length) {
        throw BlockChecks.conflict(
            key + " has " + s.length() + " bytes so far and cannot be sealed with " + length);
      }
      coalescer.flush(s);
      row = appender.appendSeal(s.row());
      coalescer.forget(s);
      transaction.insert(row);
      state.sealing.put(key, s);
      state.staged.remove(key, s);
      BlockRow sealed = row;
      transaction.onCommit(() -> {
        state.totals.add(sealed);
        state.sealing.remove(key, s);
      });
    } else if (row.length() != length) {
      throw BlockChecks.conflict(key + " is sealed with " + row.length() + " bytes, not " + length);
    }
    return new Sealed(row.length(), row.root(), row.keep() > 0 ? row.crcs() : new int[0]);
  }

  /**
   * Rewrites all bytes of a sealed block. Readers see the old bytes until the next {@link #sync},
   * and the result may be acknowledged only after it.
   */
  Sealed replace(BlockWrite w, ByteBuffer... payload) throws IOException {
    log.requireWritable();
    int bytes = BlockChecks.payload(w, payload);
    BlockKey key = w.block();
    BlockRow old = index.row(index.pending(), key);
    if (old == null) {
      throw new AshlarException(
          ErrorCode.VERSION_GONE, key + " is not here, so it cannot be replaced");
    }
    capacity.requireSpace(bytes);
    StagedBlock s = new StagedBlock(key, w.group(), w.epoch(), 0, 0);
    BlockRow row;
    try {
      int slice = 0;
      for (ByteBuffer part : payload) {
        int length = part.remaining();
        int[] crcs = Arrays.copyOfRange(w.crcs(), slice, slice + BlockLayout.slices(length));
        coalescer.write(s, crcs, length, /* last= */ true, part);
        slice += crcs.length;
      }
      row = appender.appendSeal(s.row().sealed(log.oldestFrom(old.sealFrom()), 0));
    } catch (AshlarException e) {
      transaction.free(s.extents());
      throw e;
    }
    transaction.replace(row);
    transaction.free(state.unshared(key, old.extents()));
    transaction.onCommit(() -> {
      state.totals.remove(old);
      state.totals.add(row);
    });
    return new Sealed(row.length(), row.root(), new int[0]);
  }

  /** Deletes blocks, staged or sealed. Durable only after {@link #sync}. */
  void delete(List<BlockKey> keys) throws IOException {
    log.requireWritable();
    state.checkpointer.requireBufferSpace();
    List<BlockRow> rows = new ArrayList<>();
    for (BlockKey key : keys) {
      BlockRow row = index.row(index.pending(), key);
      if (row != null) {
        rows.add(row);
        if (rows.size() == RecordAppender.MAX_TOMBSTONES) {
          deleteSealed(rows);
          rows.clear();
        }
      } else {
        unstage(key);
      }
    }
    deleteSealed(rows);
  }

  /** Discards a staged block, if there is one. */
  void unstage(BlockKey key) throws IOException {
    StagedBlock s = state.staged.get(key);
    if (s != null) {
      staging.discard(s);
      fences.dropIfUnused(key.chunk());
    }
  }

  /** Makes all changes so far durable and visible to readers. */
  void sync() throws IOException {
    transaction.sync();
  }

  /** Logs how far the log is synced, so that damage before that is not taken for a torn tail. */
  void mark() throws IOException {
    appender.tryAppendMark();
  }

  /** Does a step of idle work for later writes. A capacity limit leaves no room for that. */
  boolean prepareSegments() throws IOException {
    return !capacity.isLimited() && log.prepareSegments();
  }

  /** Frees some space that no reader uses any more. Returns false if there was nothing to do. */
  boolean reclaim() throws IOException {
    return reclaimer.step(Long.MAX_VALUE, _ -> {}, () -> true);
  }

  /**
   * Like {@link #reclaim()}, but for a limited time, and at a limited rate while the disk is in use
   * and has ample space.
   */
  boolean reclaim(PunchRate rate, LongSupplier clockNs) throws IOException {
    long startNs = clockNs.getAsLong();
    long backlog = reclaimer.unpunchedBytes();
    long allowance = rate.allowance(startNs, writes + state.epochs.pins(), backlog);
    boolean delayed = allowance < backlog || reclaimer.hasPostponed();
    return delayed && capacity.full(HEADROOM_BYTES + 4 * backlog) != null
        ? reclaimer.step(
            Long.MAX_VALUE, _ -> {}, () -> clockNs.getAsLong() - startNs < PunchRate.URGENT_STEP_NS)
        : reclaimer.step(
            allowance, rate::spend, () -> clockNs.getAsLong() - startNs < PunchRate.STEP_NS);
  }

  private void deleteSealed(List<BlockRow> rows) throws IOException {
    if (rows.isEmpty()) {
      return;
    }
    for (BlockRow row : rows) { // before the tombstones, which recovery would replay
      row.extents().forEach(state.space::requireCounted);
    }
    appender.appendTombstones(rows);
    for (BlockRow row : rows) {
      transaction.remove(row);
    }
    for (long chunk : rows.stream().mapToLong(row -> row.key().chunk()).distinct().toArray()) {
      fences.dropIfUnused(chunk);
    }
  }
}
