package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.LogFile;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.LogWriter;
import dev.ashlar.volume.map.BlockMap;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A log-structured block device. Callers do any work that they would otherwise wait for, so it is
 * correct on a single thread; calling {@link #writeBehind} and {@link #clean} in the background
 * only makes it faster. A failed operation can be repeated.
 */
public final class Volume implements BlockDevice {
  public static final long MAX_BYTES = 64L << 40;

  private final VolumeState state;
  private final VolumeReader reader;
  private final @Nullable WritePath writePath;

  private record WritePath(LogWriter writer, Cleaner cleaner) {}

  private Volume(VolumeState state, @Nullable LogFile file) {
    this.state = state;
    reader = new VolumeReader(state);
    if (file == null) {
      writePath = null;
    } else {
      VolumeConfig config = state.config;
      LogWriter writer =
          new LogWriter(
              file, state.tail, state.segments, state.lock, config::bufferBytes, config.clock());
      writePath = new WritePath(writer, new Cleaner(state, writer));
    }
  }

  /** Formats an empty file. */
  public static Volume create(LogFile file, long size, VolumeConfig config) throws AshlarException {
    checkSize(size);
    VolumeState state = new VolumeState(file, config, config.segmentBlocks());
    state.change(() -> state.tail.setVolumeBytes(size));
    Volume volume = new Volume(state, file);
    volume.checkpoint();
    return volume;
  }

  public static Volume open(LogFile file, VolumeConfig config) throws AshlarException {
    return new Volume(Recovery.recover(file, config), file);
  }

  public static Volume openReadOnly(LogSource log, VolumeConfig config) throws AshlarException {
    return new Volume(Recovery.recover(log, config), null);
  }

  /**
   * Brings a read-only volume up to date after its log has grown. One thread at a time may call
   * this while others read. Returns false if the volume must be opened again, because a checkpoint
   * may have punched the log.
   */
  public boolean catchUp() throws AshlarException {
    return Recovery.catchUp(state);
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
    checkRange(offset, target.remaining());
    reader.read(offset, target);
  }

  @Override
  public void write(long offset, ByteBuffer source) throws AshlarException {
    WritePath path = writable();
    checkRange(offset, source.remaining());
    path.cleaner.admit(Blocks.covering(source.remaining()));
    for (ByteBuffer rest = source.slice(); rest.hasRemaining(); ) {
      path.writer.makeRoom();
      path.writer.requireSpace();
      long at = offset + rest.position();
      int bytes = Math.min(rest.remaining(), BLOCK_BYTES - (int) (at % BLOCK_BYTES));
      if (bytes < BLOCK_BYTES) {
        patch(at, rest.slice(rest.position(), bytes));
      } else {
        long block = at / BLOCK_BYTES;
        bytes =
            BLOCK_BYTES
                * state.locked(() ->
                    state.put(state.map.seek(block), block, rest.remaining() / BLOCK_BYTES, rest));
      }
      rest.position(rest.position() + bytes);
    }
  }

  /** Changes part of a block, and starts over if the block changed or moved while it was read. */
  private void patch(long offset, ByteBuffer part) throws AshlarException {
    long block = offset / BLOCK_BYTES;
    state.change(() -> {
      while (true) {
        ByteBuffer content = ByteBuffer.allocate(BLOCK_BYTES);
        Extent before = state.map.seek(block).extent(1);
        if (before.isMapped() && !state.readLog(before.position() * BLOCK_BYTES, content)) {
          continue;
        }
        BlockMap.Cursor cursor = state.map.seek(block);
        if (cursor.extent(1).equals(before)) {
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
    zero(offset, offset + length);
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
      } else if (state.lookup(block, 1).isMapped()) {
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
    checkRange(offset, length);
    long block = offset / BLOCK_BYTES;
    long end = Math.ceilDiv(offset + length, BLOCK_BYTES);
    Extent extent = state.lookup(block, end - block);
    boolean allocated = extent.isMapped();
    while (extent.isMapped() == allocated) {
      block += extent.count();
      if (block == end) {
        break;
      }
      extent = state.lookup(block, end - block);
    }
    return new Allocation(Math.min(length, block * BLOCK_BYTES - offset), allocated);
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
      if (state.map.dirtyPages() > 0) {
        state.checkpoint();
      }
    });
    flush();
  }

  /** Durably moves the end of the log past a byte offset, leaving a hole. */
  public void skipLogTo(long offset) throws AshlarException {
    state.change(() -> {
      state.tail.startSegmentFrom(Math.ceilDiv(offset, BLOCK_BYTES));
      state.checkpoint();
    });
    flush();
  }

  /** Declares that snapshots share the log up to a byte offset, so that cleaning spares it. */
  public void setSharedLogBytes(long offset) throws AshlarException {
    writable().cleaner.setSharedEnd(offset / BLOCK_BYTES);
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
    return writable().cleaner.step(idle);
  }

  /** Gives back memory that an idle volume does not need. */
  public void releaseMemory() throws AshlarException {
    state.change(() -> {
      state.tail.releaseSpareBuffers();
      if (writePath != null) {
        state.afterChange();
      }
      state.map.evictIfNeeded();
    });
  }

  long mapMemoryBytes() throws AshlarException {
    return state.locked(state.map::memoryBytes);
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
