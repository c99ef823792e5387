package dev.ashlar.mount.block;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.FileStat;
import dev.ashlar.linux.Libc;
import dev.ashlar.mount.fuse.AttributeOperations;
import dev.ashlar.mount.fuse.FileOperations;
import dev.ashlar.mount.fuse.FuseFileSystem;
import dev.ashlar.mount.fuse.NameOperations;
import dev.ashlar.mount.fuse.NodeInfo;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.EnumSet;

/** A FUSE file system whose one uncached, fixed-size file backs a {@link LoopDriver} device. */
record DiskFile(String name, LoopDriver.Disk disk, long size)
    implements NameOperations, AttributeOperations, FileOperations {
  private static final long FILE = FuseFileSystem.ROOT + 1;
  private static final int DIRECTORY_MODE = 0040700;
  private static final int FILE_MODE = 0100600;
  private static final Duration TTL = Duration.ofDays(1);

  /** Each has a buffer for the largest request, and a process may serve many devices. */
  private static final int READERS = 2;

  FuseFileSystem fileSystem() {
    return new FuseFileSystem(
        this,
        this,
        _ -> (_, _) -> {},
        this,
        null,
        null,
        _ -> Errno.EIO,
        EnumSet.of(FuseFileSystem.Feature.ASYNC_DIRECT_IO, FuseFileSystem.Feature.BOUNDED_MEMORY),
        READERS);
  }

  @Override
  public NodeInfo lookup(long parent, String entry) {
    if (!entry.equals(name)) {
      throw new Errno(Errno.ENOENT, entry);
    }
    return getattr(FILE);
  }

  @Override
  public NodeInfo getattr(long node) {
    FileStat.Time time = new FileStat.Time(0, 0);
    int mode = node == FILE ? FILE_MODE : DIRECTORY_MODE;
    return new NodeInfo(
        node, new FileStat(node, size, 0, mode, 1, 0, 0, 0, time, time, time), TTL, TTL);
  }

  @Override
  public NodeInfo setattr(long node, Update update) {
    return getattr(node);
  }

  @Override
  public Capacity statfs(long node) {
    return new Capacity(size, 0, 1, 0);
  }

  @Override
  public OpenReply open(long node, int flags) {
    return new OpenReply(0, PageCache.BYPASS);
  }

  @Override
  public int read(long handle, long offset, MemorySegment target) throws IOException {
    int length = (int) Math.clamp(size - offset, 0L, target.byteSize());
    if (length > 0) {
      disk.read(offset, target.asByteBuffer().limit(length));
    }
    return length;
  }

  @Override
  public void write(long handle, long offset, MemorySegment source, int flags, boolean clearSetId)
      throws IOException {
    disk.write(offset, source.asByteBuffer());
  }

  @Override
  public void fallocate(long handle, int mode, long offset, long length) throws IOException {
    if ((mode & (Libc.FALLOC_PUNCH_HOLE | Libc.FALLOC_ZERO_RANGE)) == 0) {
      throw new Errno(Errno.EOPNOTSUPP, "fallocate mode");
    }
    disk.discard(offset, length);
  }

  @Override
  public void fsync(long handle) throws IOException {
    disk.flush();
  }

  @Override
  public void release(long handle) {}
}
