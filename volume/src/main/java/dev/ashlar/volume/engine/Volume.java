package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogFile;
import dev.ashlar.volume.log.LogPosition;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.LogWriter;
import dev.ashlar.volume.map.BlockMap;
import dev.ashlar.volume.map.Extent;
import dev.ashlar.volume.store.Layering;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A log-structured block device. Writes and trims are appended to one file, the <i>log</i>, and a
 * <i>map</i> has the position of each block's latest data. A <i>checkpoint</i> saves the map in the
 * log. <i>Cleaning</i> copies the live blocks out of a <i>segment</i> of the log, so that the
 * segment can be freed. A volume with snapshots reads the blocks that its map lacks from its
 * <i>base</i>, a state in the store that it shares with them.
 *
 * <p>Callers do any work that they would otherwise wait for, so it is correct on a single thread;
 * calling {@link #writeBehind} and {@link #clean} in the background only makes it faster. A failed
 * operation can be repeated.
 */
public final class Volume implements BlockDevice {
  public static final long MAX_BYTES = VolumeRow.MAX_BYTES;

  /** Writes are admitted in pieces of this size. */
  private static final int WRITE_PIECE_BYTES = 1 << 20;

  private static final Logger LOG = LoggerFactory.getLogger(Volume.class);

  /** Replaced only in a read-only volume, when a map page turns out to be lost. */
  private volatile VolumeState state;

  private volatile @Nullable Damage damage;
  private final ReentrantLock rebuildLock = new ReentrantLock();
  private boolean rebuildsLostPages;
  private final @Nullable WritePath writePath;

  private record WritePath(
      LogFile file, LogWriter writer, Cleaner cleaner, FullClusterAdmission admission) {}

  Volume(VolumeState state, @Nullable LogFile file) {
    this.state = state;
    if (file == null) {
      writePath = null;
    } else {
      VolumeConfig config = state.config;
      LogWriter writer =
          new LogWriter(
              file, state.tail, state.segments, state.lock, config::bufferBytes, config.clock());
      Cleaner cleaner = new Cleaner(state, writer);
      writePath =
          new WritePath(file, writer, cleaner, new FullClusterAdmission(state, writer, cleaner));
    }
  }

  /** Formats an empty file. */
  public static Volume create(LogFile file, long size, VolumeConfig config) throws AshlarException {
    return create(file, size, config, LogBase.NONE);
  }

  /** Formats an empty file as a log over a base, which it does not open. */
  public static Volume create(LogFile file, long size, VolumeConfig config, LogBase base)
      throws AshlarException {
    checkSize(size);
    VolumeState state = new VolumeState(file, config, config.segmentBlocks());
    state.change(() -> {
      state.tail.setBase(base);
      state.tail.setVolumeBytes(size);
    });
    Volume volume = new Volume(state, file);
    volume.checkpoint();
    return volume;
  }

  /** Fails with DATA_LOST if the last acknowledged state cannot be recovered. */
  public static Volume open(LogFile file, VolumeConfig config) throws AshlarException {
    try {
      return new Volume(withImage(Recovery.recover(file, config), file), file);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.DATA_LOST) {
        throw e;
      }
      throw new AshlarException(
          ErrorCode.DATA_LOST,
          "The volume cannot be written because recent parts of its log are lost. Bring back the"
              + " failed disks, or run 'ashlar volume salvage NAME' (for a snapshot, on a clone)",
          e);
    }
  }

  public static Volume openReadOnly(LogSource log, VolumeConfig config) throws AshlarException {
    return openReadOnly(log, config, Long.MAX_VALUE);
  }

  /** Fails with TOO_LARGE if replaying the log's end needs more memory than {@code maxMapBytes}. */
  public static Volume openReadOnly(LogSource log, VolumeConfig config, long maxMapBytes)
      throws AshlarException {
    return new Volume(withImage(Recovery.recover(log, config, maxMapBytes), log), null);
  }

  static VolumeState withImage(VolumeState state, LogSource log) throws AshlarException {
    state.image = state.openImage(log, state.tail.base());
    state.forgetFrom = state.tail.base().floor() > 0 ? 0 : -1;
    return state;
  }

  /** The parts of this volume that concern its store. */
  public Layering layering() {
    WritePath path = writePath;
    return path == null
        ? new VolumeLayering(this::state, null, null)
        : new VolumeLayering(this::state, path.file, path.writer);
  }

  /**
   * Like {@link #openReadOnly}, but after a loss it falls back to the newest consistent state and
   * rebuilds lost map pages. The caller must pass {@link #damage} on to the user.
   *
   * @param keepLaterWrites also apply writes that follow lost ones, at the cost of consistency
   */
  public static Volume openWithFallback(LogSource log, VolumeConfig config, boolean keepLaterWrites)
      throws AshlarException {
    Volume volume;
    try {
      volume = openReadOnly(log, config);
      volume.rebuildsLostPages = true;
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.DATA_LOST) {
        throw e;
      }
      var result = FallbackRecovery.recover(new DamagedLog(log), config, keepLaterWrites);
      volume = new Volume(withImage(result.state(), log), null);
      volume.damage = result.damage();
    }
    return volume;
  }

  /** How this volume differs from its last acknowledged state, as far as reads have shown. */
  public Optional<Damage> damage() {
    return Optional.ofNullable(damage);
  }

  @FunctionalInterface
  private interface Query<T> {
    T run(VolumeState state) throws AshlarException;
  }

  /** Runs a query on a range. If it hits a lost map page, rebuilds the map and retries once. */
  private <T> T query(long offset, long length, Query<T> query) throws AshlarException {
    checkRange(offset, length);
    VolumeState queried = state;
    try {
      return query.run(queried);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.DATA_LOST || !rebuildsLostPages || !queried.map.hasMetLostPage()) {
        throw e;
      }
    }
    rebuildLock.lock();
    try {
      if (state == queried) {
        var result = FallbackRecovery.recover(new DamagedLog(queried.source), queried.config, true);
        damage = result.damage();
        result.state().image = queried.image;
        state = result.state();
        LOG.warn("Part of the block map of a volume is lost. {}", result.damage().describe());
      }
    } finally {
      rebuildLock.unlock();
    }
    return query.run(state);
  }

  /**
   * Brings a read-only volume up to date after its log has grown. One thread at a time may call
   * this while others read. Returns false if the volume must be opened again, because a checkpoint
   * may have punched the log.
   */
  public boolean catchUp() throws AshlarException {
    return damage == null && Recovery.catchUp(state);
  }

  /** Fails with INVALID if no volume can have this size. */
  public static void checkSize(long size) throws AshlarException {
    if (size <= 0 || size > MAX_BYTES) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "A volume must be larger than 0 and at most 64 TiB, not " + size + " bytes");
    }
  }

  @Override
  public long size() {
    return state.tail.volumeBytes();
  }

  @Override
  public boolean isReadOnly() {
    return writePath == null;
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    var _ =
        query(
            offset,
            target.remaining(),
            current -> Calls.asCall(() -> new VolumeReader(current).read(offset, target)).run());
  }

  /**
   * Declares that the log stays shared up to a byte offset, as with clones, so that nothing is
   * copied from that part. Also works on a read-only volume.
   */
  public void setClonedLogBytes(long offset) throws AshlarException {
    state.clonedEnd = offset / BLOCK_BYTES;
  }

  @Override
  public void write(long offset, ByteBuffer source) throws AshlarException {
    WritePath path = writable();
    checkRange(offset, source.remaining());
    try {
      for (int done = 0; done < source.remaining(); ) {
        long at = offset + done;
        int length = pieceLength(at, source.remaining() - done);
        boolean full = path.admission.admit(at, length);
        path.cleaner.admit(Blocks.covering(length));
        done += append(at, source.slice(source.position() + done, length), full);
      }
    } catch (AshlarException e) {
      throw VolumeReader.inVolumeTerms(e, offset, source.remaining());
    }
  }

  /** The length of the next piece of a write. Each piece is admitted separately. */
  public static int pieceLength(long offset, int remaining) {
    return Math.min(remaining, WRITE_PIECE_BYTES - (int) (offset % BLOCK_BYTES));
  }

  /** Writes without regard to garbage and free space. */
  void append(long offset, ByteBuffer source) throws AshlarException {
    var _ = append(offset, source, /* mayUseReserve= */ true);
  }

  /**
   * Returns the number of bytes written. It stops early if the cluster has become full since the
   * admission. Otherwise all waiting writes would use the reserve.
   */
  private int append(long offset, ByteBuffer source, boolean mayUseReserve) throws AshlarException {
    LogWriter writer = writable().writer;
    ByteBuffer rest = source.slice();
    while (rest.hasRemaining()) {
      writer.makeRoom();
      if (writer.isFull() && !mayUseReserve) {
        break;
      }
      long at = offset + rest.position();
      int bytes = Math.min(rest.remaining(), BLOCK_BYTES - (int) (at % BLOCK_BYTES));
      if (bytes < BLOCK_BYTES) {
        patch(at, rest.slice(rest.position(), bytes));
      } else {
        long block = at / BLOCK_BYTES;
        bytes =
            BLOCK_BYTES
                * state.locked(() -> {
                  if (writer.isOverLimit()) {
                    return 0; // other writers have taken the room
                  }
                  int count =
                      state.put(state.map.seek(block), block, rest.remaining() / BLOCK_BYTES, rest);
                  state.tail.noteWrite(count);
                  return count;
                });
      }
      rest.position(rest.position() + bytes);
    }
    return rest.position();
  }

  /** Changes part of a block, and starts over if the block changed or moved while it was read. */
  private void patch(long offset, ByteBuffer part) throws AshlarException {
    long block = offset / BLOCK_BYTES;
    state.change(() -> {
      while (true) {
        ByteBuffer content = ByteBuffer.allocate(BLOCK_BYTES);
        BaseImage image = state.image;
        Extent before = state.map.seek(block).extent(1);
        Extent current = before.from(state.tail.base().floor());
        if (current.position() == Extent.UNMAPPED) {
          state.readBase(block, content);
        } else if (current.isMapped()
            && !state.readLog(current.position() * BLOCK_BYTES, content)) {
          continue;
        }
        BlockMap.Cursor cursor = state.map.seek(block);
        if (cursor.extent(1).equals(before) && state.image == image) {
          content.clear().put((int) (offset % BLOCK_BYTES), part, 0, part.remaining());
          var _ = state.put(cursor, block, 1, content);
          return;
        }
      }
    });
  }

  @Override
  public void trim(long offset, long length) throws AshlarException {
    checkRange(offset, length);
    try {
      zero(offset, offset + length);
    } catch (AshlarException e) {
      throw VolumeReader.inVolumeTerms(e, offset, length);
    }
  }

  private void zero(long from, long to) throws AshlarException {
    LogWriter writer = writable().writer;
    // The bytes between the size and the end of the last block are always zero.
    long end = from < to && to == size() ? Math.ceilDiv(to, BLOCK_BYTES) * BLOCK_BYTES : to;
    for (long at = from; at < end; ) {
      writer.makeRoom();
      long block = at / BLOCK_BYTES;
      long bytes = Math.min(end - at, BLOCK_BYTES - at % BLOCK_BYTES);
      if (bytes == BLOCK_BYTES) {
        bytes *= state.locked(() -> state.unmap(block, end / BLOCK_BYTES - block));
      } else if (state.allocation(block, 1).answer()) {
        patch(at, ByteBuffer.allocate((int) bytes));
      }
      at += bytes;
    }
  }

  @Override
  public void flush() throws AshlarException {
    if (writePath != null) {
      writePath.writer.flush();
    }
  }

  @Override
  public Allocation allocation(long offset, long length) throws AshlarException {
    try {
      return query(offset, length, current -> new VolumeReader(current).allocation(offset, length));
    } catch (AshlarException e) {
      throw VolumeReader.inVolumeTerms(e, offset, length);
    }
  }

  /** Changes the size durably. Shrinking discards the data beyond it and must not race with I/O. */
  public void resize(long size) throws AshlarException {
    checkSize(size);
    zero(size, size());
    state.change(() -> state.tail.setVolumeBytes(size));
    flush();
  }

  /** Writes a checkpoint and flushes, so that the next attach has nothing to replay. */
  public void checkpoint() throws AshlarException {
    writable().writer.makeRoom();
    state.change(() -> {
      if (state.map.dirtyPages() > 0 || state.tail.batchesSinceCheckpoint() > 0) {
        state.checkpoint();
      }
    });
    flush();
  }

  /**
   * Declares that snapshots share the log up to a byte offset, so that cleaning skips that part,
   * except for nearly empty segments.
   */
  public void setSharedLogBytes(long offset) throws AshlarException {
    writable().cleaner.setSharedEnd(offset / BLOCK_BYTES);
  }

  /**
   * Records a free-space measurement. Call about once a second, so that cleaning follows the free
   * space.
   */
  public void setFreeSpace(FreeSpace space) throws AshlarException {
    state.change(() -> state.space.update(space));
    if (writePath != null) {
      writePath.writer.expectDeletions();
    }
  }

  /** While the cluster is degraded, cleaning copies only what writes or the free space require. */
  public void setDegraded(boolean degraded) {
    state.degraded = degraded;
  }

  /** Declares that no client uses the volume, so that cleaning leaves less garbage. */
  public void markDetached() {
    state.detached = true;
  }

  /** Whether the cleaner is in the middle of a segment. */
  public boolean isCopying() throws AshlarException {
    return writable().cleaner.isCopying();
  }

  /** Whether an idle writer would clean this volume. Also works on a read-only one. */
  public boolean needsCleaning(long sharedLogBytes) throws AshlarException {
    CleaningPolicy policy =
        state.locked(
            () -> new CleaningPolicy(state, false, sharedLogBytes / BLOCK_BYTES, Set.of()));
    return policy.shouldCopy(true) || policy.shouldCheckpoint(true);
  }

  /** The bytes of garbage that an idle writer would reclaim. Also works on a read-only volume. */
  public long reclaimableBytes(long sharedLogBytes) throws AshlarException {
    return BLOCK_BYTES
        * state.locked(() ->
            new CleaningPolicy(state, false, sharedLogBytes / BLOCK_BYTES, Set.of()).reclaimable());
  }

  /** Starts writing one full batch. Returns false if there is none. */
  public boolean writeBehind() throws AshlarException {
    return writable().writer.writeBehind();
  }

  /**
   * Does one step of cleaning. Returns false if none is needed.
   *
   * @param idle also reclaim small amounts that are not worth the cost under load
   */
  public boolean clean(boolean idle) throws AshlarException {
    WritePath path = writable();
    if (state.locked(() -> state.forgetFrom >= 0)) {
      path.writer.makeRoom();
    }
    return state.locked(state::forgetSome) || path.cleaner.step(idle);
  }

  /**
   * Returns the offset of the first fragmented MiB between two multiples of 1 MiB, or else {@code
   * to}. It finds none while the cluster has too little space for the garbage of a rewrite. Also
   * works on a read-only volume.
   */
  public long nextFragmented(long from, long to, LogPosition sharedEnd) throws AshlarException {
    boolean ample =
        state.locked(() -> new CleaningPolicy(state, false, 0, Set.of())).hasAmpleSpace();
    return ample
        ? BLOCK_BYTES
            * new Defragmenter(state, sharedEnd::blocks).find(from / BLOCK_BYTES, to / BLOCK_BYTES)
        : to;
  }

  /**
   * Rewrites as many fragmented MiBs of such a range as fit into the buffer, and returns the offset
   * at which to go on. A full cluster skips the range. For the thread that calls {@link #clean}.
   *
   * @param startEnd the durable end of the log before the first of these calls. A call may only
   *     sort a segment of that part, and return {@code from}
   * @param proceed is asked after each few reads; false abandons all of them
   */
  public long defragment(
      long from,
      long to,
      LogPosition startEnd,
      ByteBuffer buffer,
      Calls.Call<Boolean, AshlarException> proceed)
      throws AshlarException {
    WritePath path = writable();
    return path.writer.checkFull()
        ? to
        : BLOCK_BYTES
            * new Defragmenter(state, path.cleaner::sharedEnd)
                .rewrite(
                    from / BLOCK_BYTES, to / BLOCK_BYTES, startEnd, buffer, path.writer, proceed);
  }

  /** The durable length of the log. */
  public long logBytes() {
    return state.source.size();
  }

  /** The bytes that {@link #defragment} has put in order since the volume was opened. */
  public long defragmentedBytes() throws AshlarException {
    return BLOCK_BYTES * state.locked(() -> state.defragmentedBlocks);
  }

  /**
   * The garbage outside shared segments, or 0 unless space is ample. Also works on a read-only
   * volume.
   */
  public long cleanableBytes(long sharedLogBytes) throws AshlarException {
    return BLOCK_BYTES
        * state.locked(() ->
            CleaningPolicy.ofUnshared(state, false, sharedLogBytes / BLOCK_BYTES, Set.of())
                .cleanable());
  }

  /**
   * Makes {@link #clean} copy the emptiest unshared segment, however little garbage the log has.
   * Returns the size of a segment in bytes.
   */
  public long cleanOneSegment() throws AshlarException {
    writable().cleaner.startEmptiest();
    return (long) state.segments.segmentBlocks() * BLOCK_BYTES;
  }

  /**
   * The memory that no limit can reduce: the segment table, and the map pages that a read-only
   * volume has changed by replaying its log.
   */
  public long fixedMemoryBytes() throws AshlarException {
    VolumeState current = state;
    return current.locked(
        () -> current.segments.memoryBytes() + (writePath == null ? current.map.dirtyBytes() : 0));
  }

  /** Releases memory that an idle volume does not need. */
  public void releaseMemory() throws AshlarException {
    state.prefetcher.releaseIfIdle();
    state.image.maintain();
    state.change(() -> {
      state.tail.releaseSpareBuffers();
      if (writePath != null) {
        state.afterChange();
      }
      state.map.evictIfNeeded();
    });
  }

  VolumeState state() {
    return state;
  }

  private WritePath writable() throws AshlarException {
    if (writePath == null) {
      throw new AshlarException(ErrorCode.PERMISSION, "The volume is attached read-only");
    }
    return writePath;
  }

  private void checkRange(long offset, long length) throws AshlarException {
    if (offset < 0 || length < 0 || offset > size() - length) {
      throw new AshlarException(
          ErrorCode.INVALID,
          length
              + " bytes at offset "
              + offset
              + " are outside the volume of "
              + size()
              + " bytes");
    }
  }
}
