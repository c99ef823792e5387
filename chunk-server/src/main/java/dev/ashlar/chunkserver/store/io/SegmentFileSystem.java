package dev.ashlar.chunkserver.store.io;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The file system under the segments of one disk: its abilities and its free space, and the buffers
 * and descriptors that the segments share.
 */
final class SegmentFileSystem {

  /**
   * The maximum number of idle read channels per disk. A process has many disks and often a limit
   * of 4096 descriptors, and reopening a file costs only microseconds.
   */
  static final int OPEN_READERS = 128;

  /**
   * With more free space than this, the value is cached for {@link #SPACE_CACHE_NS}, since nothing
   * fills that much so fast.
   */
  private static final long AMPLE_FREE_BYTES = 4L << 30;

  private static final long SPACE_CACHE_NS = 200_000_000;
  private final FileStore space;
  private final Mount mount;
  private final DirectAppender.Memory memory = new DirectAppender.Memory();
  private final IdleReadChannels readers = new IdleReadChannels(OPEN_READERS);
  private volatile boolean direct;
  private volatile Free free = new Free(0, 0);

  /** The file system's free space and when it was queried. */
  private record Free(long bytes, long askedNs) {}

  SegmentFileSystem(Path directory) throws IOException {
    this.space = Files.getFileStore(directory);
    this.mount = Mount.of(directory);
    this.direct = !mount.type().equals("zfs"); // its preallocation succeeds, but reserves nothing
  }

  /** Whether segments are written with direct I/O. */
  boolean direct() {
    return direct;
  }

  /** Falls back to buffered writes, because the file system does not support direct I/O. */
  void notDirect() {
    direct = false;
  }

  DirectAppender.Memory memory() {
    return memory;
  }

  IdleReadChannels readers() {
    return readers;
  }

  boolean overwritesInPlace() {
    return mount.overwritesInPlace();
  }

  boolean holesFreeSpace() {
    // Btrfs frees an extent only when all of it is punched, yet reports the file as smaller.
    return !mount.type().equals("btrfs");
  }

  long totalBytes() throws IOException {
    return space.getTotalSpace();
  }

  long usableBytes() throws IOException {
    long now = System.nanoTime();
    Free known = free;
    if (known.bytes < AMPLE_FREE_BYTES || now - known.askedNs > SPACE_CACHE_NS) {
      known = new Free(space.getUsableSpace(), now);
      free = known;
    }
    return known.bytes;
  }
}
