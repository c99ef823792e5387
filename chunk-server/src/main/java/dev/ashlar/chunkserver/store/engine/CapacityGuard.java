package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether new data fits on a disk, given its capacity limit and the reserve that keeps
 * deletion and compaction possible. Disk's thread only, unless a method says otherwise.
 */
final class CapacityGuard {
  private static final Logger LOG = LoggerFactory.getLogger(CapacityGuard.class);
  private static final long MAX_RESERVE_BYTES = 1L << 30;

  private final StoreState state;
  private final BlockLog log;
  private final DiskOptions options;
  private int headroom;

  /** The file system's space when it was last asked for. That call blocks on a disk that hangs. */
  volatile long totalBytes;

  volatile long usableBytes;

  CapacityGuard(StoreState state, DiskOptions options) {
    this.state = state;
    this.log = state.log;
    this.options = options;
  }

  boolean isLimited() {
    return options.capacityBytes() > 0;
  }

  /** Throws NO_SPACE unless this many more bytes fit. */
  void requireSpace(int bytes) throws IOException {
    String full = full(bytes);
    if (full != null) {
      throw new AshlarException(ErrorCode.NO_SPACE, full);
    }
  }

  /** Explains why this many more bytes do not fit, or returns null if they do. */
  @Nullable String full(long bytes) throws IOException {
    usableBytes = log.usableBytes();
    return fullWhenMeasured(bytes);
  }

  /** Asks the file system for its space. Any thread. */
  void measure() {
    try {
      totalBytes = log.totalBytes();
      usableBytes = log.usableBytes();
    } catch (IOException e) {
      LOG.debug("Disk {}: cannot ask for its space", DiskName.id(log.disk()), e);
    }
  }

  /** As {@link #full}, but never blocks. Any thread. */
  @Nullable String fullWhenMeasured(long bytes) {
    if (options.capacityBytes() > 0
        && state.space.allocated() + state.index.bytes() + bytes > options.capacityBytes()) {
      return "Disk "
          + DiskName.id(log.disk())
          + " has reached its limit of "
          + options.capacityBytes()
          + " bytes: delete files or add disks";
    }
    if (usableBytes - bytes < options.reserveBytes()) {
      return "The file system of disk "
          + DiskName.id(log.disk())
          + " has less than its reserve of "
          + options.reserveBytes()
          + " bytes free: delete files or add disks";
    }
    return null;
  }

  /**
   * The space that ordinary writes leave to writes that free space: the largest block plus the
   * masters' reserve, which a fast writer would overrun between two heartbeats. At most an eighth
   * of a capacity limit.
   */
  int headroom() throws IOException {
    if (headroom == 0) {
      long limit = options.capacityBytes() > 0 ? options.capacityBytes() : Long.MAX_VALUE;
      long reserve = Math.min(MAX_RESERVE_BYTES, Math.min(limit, log.totalBytes()) / 50);
      headroom = (int) Math.min(BlockLayout.BLOCK_BYTES + reserve, limit / 8);
    }
    return headroom;
  }

  /** The part of the reserve beyond one segment, capped at {@code max}. */
  long headroomBytes(long max) {
    return Math.clamp(options.reserveBytes() - options.segmentBytes(), 0, max);
  }
}
