package dev.ashlar.mount.fuse;

import dev.ashlar.linux.Errno;
import java.io.IOException;
import java.lang.foreign.MemorySegment;

/**
 * The FUSE operations on open files. Flags are those of open(2). Buffers are valid only during the
 * call.
 */
public interface FileOperations {
  /** How an open treats the kernel's page cache. */
  enum PageCache {
    DROP,
    BYPASS,
    KEEP
  }

  /** The result of an open. */
  record OpenReply(long handle, PageCache cache) {}

  /** The result of a creation. */
  record CreateReply(NodeInfo info, OpenReply open) {}

  default CreateReply create(NewNode node, int flags) throws IOException {
    throw new Errno(Errno.EPERM, "create");
  }

  /** For O_TMPFILE. The node's name has no meaning. */
  default CreateReply createUnnamed(NewNode node, int flags) throws IOException {
    throw new Errno(Errno.ENOSYS, "tmpfile");
  }

  OpenReply open(long node, int flags) throws IOException;

  /** Returns the bytes read, fewer only at the end of the file. */
  int read(long handle, long offset, MemorySegment target) throws IOException;

  void write(long handle, long offset, MemorySegment source, int flags, boolean clearSetId)
      throws IOException;

  void fallocate(long handle, int mode, long offset, long length) throws IOException;

  void fsync(long handle) throws IOException;

  /** Called by each close(2). */
  default void flush(long handle) throws IOException {}

  /** Called asynchronously after the last close(2). */
  void release(long handle) throws IOException;

  /** The start of the next hole or data. */
  default long seek(long handle, long offset, boolean hole) throws IOException {
    throw new Errno(Errno.ENOSYS, "lseek");
  }

  /** Returns the bytes copied. */
  default long copy(long source, long sourceOffset, long target, long targetOffset, long length)
      throws IOException {
    throw new Errno(Errno.ENOSYS, "copy_file_range");
  }
}
