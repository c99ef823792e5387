package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogEntry;
import dev.ashlar.volume.log.LogPosition;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.LogTail;
import dev.ashlar.volume.log.NumberList;
import dev.ashlar.volume.log.Prefetcher;
import dev.ashlar.volume.log.SegmentTable;
import dev.ashlar.volume.map.BlockMap;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The mutable state of an open {@link Volume}. The <i>map</i> locates each block in the log. The
 * <i>segment table</i> counts the live blocks in each segment, a part of the log that is freed by
 * punching a hole in the file. The <i>tail</i> is the end of the log, to which writes are appended.
 * They change together under one lock, which is never held during I/O.
 *
 * <p>Readers do not pin segments. They check afterwards that the segment is still in the table,
 * from which it is removed before it is punched, and look the block up again if it is not.
 */
final class VolumeState {

  private static final int EXTENTS_PER_STEP = 512;
  private static final long MAX_BLOCKS = Volume.MAX_BYTES / BLOCK_BYTES;

  final ReentrantLock lock = new ReentrantLock();
  final LogSource source;
  final VolumeConfig config;
  final SegmentTable segments;
  final BlockMap map;
  final LogTail tail;
  final SpaceEstimate space;
  final Prefetcher prefetcher;

  /** Whether no client uses the volume, so that cleaning competes with nothing. */
  volatile boolean detached;

  /** Whether a copy might have less redundancy than its source. */
  volatile boolean degraded;

  /** Other files share the segments before this position for good. */
  volatile long clonedEnd;

  long defragmentedBlocks;

  /** When the store last had space to reclaim, or got a write that may give it some. */
  volatile @Nullable Long reclaimingNs;

  /** The content of the log's base. It is replaced before the map forgets what it adds. */
  volatile BaseImage image = BaseImage.EMPTY;

  /** The block from which the map may still have extents before the floor; negative if none. */
  long forgetFrom = -1;

  /**
   * The number of blocks after which a segment is closed. Lower in a small cluster, because the
   * copy of a segment must fit in the reserve.
   */
  final int segmentFill;

  VolumeState(LogSource source, VolumeConfig config, int segmentBlocks) {
    this.source = source;
    this.config = config;
    prefetcher = new Prefetcher(source, resources(this::logMemoryBytes));
    segments = new SegmentTable(segmentBlocks);
    space = new SpaceEstimate(segments, config.reserveBytes());
    segmentFill = Blocks.segmentFill(segmentBlocks, config.reserveBytes());
    map =
        new BlockMap(
            segments,
            (position, target) -> readLog(position * BLOCK_BYTES, target),
            config.pageRows(),
            () -> config.mapBytes() - baseMemoryBytes() - prefetcher.fitIntoMemory());
    tail =
        new LogTail(
            segments,
            segmentFill,
            Math.clamp(segmentBlocks / 2, 1, config.batchBlocks()),
            map::mappedBlocks,
            config.onBatchFull());
  }

  /** Most of a volume with a base is read from there, so the base gets over half of the caches. */
  private long baseMemoryBytes() {
    return image == BaseImage.EMPTY ? 0 : config.mapBytes() / 5 * 3;
  }

  private long logMemoryBytes() {
    return config.memoryBytes().getAsLong() / (image == BaseImage.EMPTY ? 1 : 4);
  }

  private BaseSource.Resources resources(LongSupplier memoryBytes) {
    return new BaseSource.Resources(memoryBytes, config.clock(), config.readers());
  }

  /** Opens the content of a base. Call without the lock. */
  BaseImage openImage(LogSource log, LogBase base) throws AshlarException {
    if (!base.hasData()) {
      return BaseImage.EMPTY;
    }
    if (log instanceof BaseSource bases) {
      return bases.open(base, resources(this::baseMemoryBytes));
    }
    throw new AshlarException(
        ErrorCode.INVALID, "This log needs the store of its volume; open it with Volumes");
  }

  /** Nothing is copied from before this position, because the store has it or other files do. */
  long keptEnd() {
    return Math.max(clonedEnd, tail.base().floor());
  }

  <T> T locked(Calls.Call<T, AshlarException> action) throws AshlarException {
    lock.lock();
    try {
      return action.run();
    } finally {
      lock.unlock();
    }
  }

  void change(Calls.Action<AshlarException> action) throws AshlarException {
    var _ = locked(Calls.asCall(action));
  }

  /** What the log has for a block. An unmapped block has the content of the base. */
  Extent lookup(long block, long wanted) throws AshlarException {
    return locked(() -> map.seek(block).extent(wanted).from(tail.base().floor()));
  }

  /** Whether a block holds data, in the log or in its base. Call without the lock. */
  BaseImage.Run allocation(long block, long wanted) throws AshlarException {
    Extent extent = lookup(block, wanted);
    return extent.isMapped() || extent.isZeroed()
        ? new BaseImage.Run(extent.count(), extent.isMapped())
        : image.allocation(block, extent.count());
  }

  // The methods below are called with the lock held exactly once.

  /** Reads from the log, releasing the lock for I/O. Returns false if the segment was reclaimed. */
  boolean readLog(long offset, ByteBuffer target) throws AshlarException {
    if (tail.read(offset, target)) {
      return true;
    }
    lock.unlock();
    try {
      source.read(offset, target);
    } finally {
      lock.lock();
    }
    return segments.contains(offset / BLOCK_BYTES);
  }

  /** Reads a block of the base, releasing the lock. */
  void readBase(long block, ByteBuffer target) throws AshlarException {
    BaseImage used = image;
    if (used != BaseImage.EMPTY) {
      lock.unlock();
      try {
        used.read(List.of(new BaseImage.Target(block * BLOCK_BYTES, target)));
      } finally {
        lock.lock();
      }
    }
  }

  /** Removes some extents that the base has too from the map. Returns false if none are left. */
  boolean forgetSome() throws AshlarException {
    if (forgetFrom < 0) {
      return false;
    }
    for (int i = 0; i < EXTENTS_PER_STEP && forgetFrom >= 0; i++) {
      LogBase base = tail.base();
      long block = forgetFrom;
      BlockMap.Cursor cursor = map.seek(block);
      if (base == tail.base() && block == forgetFrom) { // the seek may have released the lock
        Extent extent = cursor.extent(MAX_BLOCKS - block);
        if (extent.position() != Extent.UNMAPPED && extent.loggedAt() < base.floor()) {
          cursor.assign(extent.count(), Extent.UNMAPPED);
          afterChange();
        }
        forgetFrom = block + extent.count() < MAX_BLOCKS ? block + extent.count() : -1;
      }
    }
    return true;
  }

  /** Appends up to {@code wanted} blocks from {@code data} at the cursor, and returns how many. */
  int put(BlockMap.Cursor cursor, long block, int wanted, ByteBuffer data) {
    int count = tail.reserve(cursor.reach(wanted));
    ByteBuffer payload = data.slice(data.position(), count * BLOCK_BYTES);
    cursor.assign(count, tail.append(new LogEntry(LogEntry.Kind.DATA, 0, block, count), payload));
    afterChange();
    return count;
  }

  /**
   * Appends again those blocks of {@code data} that the map still has at {@code position}, and
   * returns how many.
   */
  int relocate(long block, LogPosition position, ByteBuffer data) throws AshlarException {
    int total = data.remaining() / BLOCK_BYTES;
    int copied = 0;
    for (int done = 0; done < total; ) {
      BlockMap.Cursor cursor = map.seek(block + done);
      Extent current = cursor.extent(total - done);
      int count = current.count();
      if (current.position() == position.blocks() + done) {
        count =
            put(cursor, block + done, count, data.slice(done * BLOCK_BYTES, count * BLOCK_BYTES));
        copied += count;
      }
      done += count;
    }
    return copied;
  }

  /** Zeroes up to {@code wanted} blocks and returns how many. Logs nothing for known zeros. */
  int unmap(long block, long wanted) throws AshlarException {
    BlockMap.Cursor cursor = map.seek(block);
    Extent first = cursor.extent(wanted);
    boolean hasStore = tail.base().hasStore();
    if (first.isZeroed() || (!first.isMapped() && !hasStore)) {
      return first.count();
    }
    int count = cursor.reach(wanted);
    long logged =
        tail.append(new LogEntry(LogEntry.Kind.TRIM, 0, block, count), ByteBuffer.allocate(0));
    cursor.assign(count, hasStore ? Extent.zeroedAt(logged) : Extent.UNMAPPED);
    afterChange();
    return count;
  }

  void afterChange() {
    if (map.needsCheckpoint() || tail.batchesSinceCheckpoint() >= config.replayBatches()) {
      checkpoint();
    }
  }

  /** An estimate of the blocks that a checkpoint would append. */
  int checkpointBlocks() {
    return map.dirtyPages() + segments.encodedBlocks();
  }

  void checkpoint() {
    // Pages become obsolete much sooner than data. In their own segments they need no cleaning.
    boolean separate = checkpointBlocks() > Math.max(8, segmentFill / 128);
    if (separate) {
      tail.startSegmentFrom(0);
    }
    NumberList manifest = new NumberList();
    map.checkpoint(tail, manifest);
    tail.appendManifest(manifest);
    if (separate) {
      tail.startSegmentFrom(0);
    }
  }
}
