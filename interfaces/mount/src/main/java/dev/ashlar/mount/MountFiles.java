package dev.ashlar.mount;

import dev.ashlar.client.AttrChange;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.mount.fuse.FileOperations;
import dev.ashlar.mount.fuse.FuseCaller;
import dev.ashlar.mount.fuse.KernelCache;
import dev.ashlar.mount.fuse.NewNode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * Implements FUSE file I/O. The library buffers writes; the kernel caches reads and reads ahead.
 */
record MountFiles(
    PosixFileSystem posix,
    Inodes inodes,
    HandleTable handles,
    RetriedCalls retried,
    MountXattrs xattrs,
    KernelCache kernel,
    Retry retry,
    MountVolumes volumes)
    implements FileOperations {
  private static final int O_ACCMODE = 3;
  private static final int O_APPEND = 02000;
  private static final int O_DSYNC = 010000;
  private static final long PAGE = 4096;

  /**
   * If another client created the name first, ESTALE makes the kernel open that file with all its
   * checks.
   */
  @Override
  public CreateReply create(NewNode node, int flags) throws IOException {
    OpenFile file =
        ErrorNumbers.mapping(
            ErrorCode.EXISTS,
            (flags & Libc.O_EXCL) != 0 ? Errno.EEXIST : Errno.ESTALE,
            () ->
                posix.create(
                    inodes.inode(node.parent()),
                    node.name(),
                    xattrs.permissions(node),
                    MountNames.owner(node),
                    true));
    return new CreateReply(
        inodes.describeEntry(node.parent(), node.name(), file.attr()), register(file, flags));
  }

  @Override
  public CreateReply createUnnamed(NewNode node, int flags) throws IOException {
    OpenFile file =
        posix.createUnnamed(
            inodes.inode(node.parent()), xattrs.permissions(node), MountNames.owner(node));
    return new CreateReply(inodes.describe(file.attr()), register(file, flags));
  }

  @Override
  public OpenReply open(long node, int flags) throws IOException {
    OpenMode mode = (flags & O_ACCMODE) == 0 ? OpenMode.READ : OpenMode.WRITE;
    long inode = inodes.forContent(node);
    if (mode == OpenMode.WRITE) {
      volumes.checkFile(inode);
    }
    long startedNs = System.nanoTime();
    OpenFile file = ErrorNumbers.onInode(() -> posix.open(inode, mode));
    if (file.attr().links() == 0
        && handles.count(file.inode()) == 0
        && !retried.keepsFile(file.inode())) {
      file.closeInBackground();
      throw new Errno(Errno.ESTALE, "deleted file");
    }
    OpenReply reply = register(file, flags);
    if (mode == OpenMode.READ) {
      handles.opened(new HandleTable.RecentOpen(file, startedNs));
    } else {
      handles.attributesChanged();
    }
    if (reply.cache() != PageCache.KEEP) {
      kernel.invalidateAttributes(node);
    }
    return reply;
  }

  /** Appends bypass the cache, which would split them and put them at the end that it knows. */
  private OpenReply register(OpenFile file, int flags) {
    Attr attr = file.attr();
    boolean writable = (flags & O_ACCMODE) != 0;
    boolean bypass = writable && (flags & O_APPEND) != 0;
    long id = handles.add(new HandleTable.Handle(file, writable, bypass, attr.version()));
    if (bypass) {
      return new OpenReply(id, PageCache.BYPASS);
    }
    boolean keep = handles.count(attr.inode()) == 1 && handles.isCached(attr);
    return new OpenReply(id, keep ? PageCache.KEEP : PageCache.DROP);
  }

  @Override
  public int read(long handle, long offset, MemorySegment target) throws IOException {
    return Math.max(0, retry.call(() -> handles.file(handle).read(offset, target.asByteBuffer())));
  }

  @Override
  public void write(long id, long offset, MemorySegment source, int flags, boolean clearSetId)
      throws IOException {
    HandleTable.Handle handle = handles.get(id);
    OpenFile file = handle.file();
    long node = inodes.node(file.inode());
    AttrChange change = clearSetId ? MountAttributes.clearSetId(file.attr()) : AttrChange.NONE;
    if (change.mask() != 0) {
      posix.setattr(file.inode(), change);
      kernel.invalidateAttributes(node);
    }
    long start = offset;
    ByteBuffer bytes = source.asByteBuffer(); // a retry continues at its position
    // The kernel sends O_APPEND also with RWF_NOAPPEND, and otherwise the end of the file as it
    // knows it.
    boolean appends =
        (flags & O_APPEND) != 0
            && (offset == file.attr().size()
                || !ProcFs.writesWithoutAppend(FuseCaller.current().pid()));
    if (appends) {
      start = retry.call(() -> file.append(bytes)) - source.byteSize();
    } else {
      retry.call(() -> file.write(offset + bytes.position(), bytes));
    }
    if (handle.bypassesCache()) {
      if ((flags & O_APPEND) != 0 && handles.count(file.inode()) > 1) {
        kernel.invalidatePages(node, Math.min(start, offset)); // a reader's zero-filled last page
      }
      if ((flags & O_DSYNC) != 0) {
        fsync(id); // the kernel sends no FSYNC for such a handle
      }
    }
  }

  @Override
  public void fallocate(long handle, int mode, long offset, long length) throws IOException {
    OpenFile file = handles.file(handle);
    switch (mode & ~Libc.FALLOC_KEEP_SIZE) {
      case 0 -> {}
      case Libc.FALLOC_PUNCH_HOLE, Libc.FALLOC_ZERO_RANGE -> file.punchHole(offset, length);
      default -> throw new Errno(Errno.EOPNOTSUPP, "fallocate mode");
    }
    if ((mode & Libc.FALLOC_KEEP_SIZE) == 0) {
      retry.call(() -> file.extend(offset + length));
    }
  }

  @Override
  public long seek(long handle, long offset, boolean hole) throws IOException {
    OpenFile file = handles.file(handle);
    long size = file.size();
    if (offset < 0 || offset >= size) {
      throw new Errno(Errno.ENXIO, "lseek");
    }
    long page = offset - offset % PAGE;
    long data = nextDataPages(file, page, size).offset();
    if (!hole && data >= size) {
      throw new Errno(Errno.ENXIO, "lseek");
    }
    return Math.max(offset, hole ? nextHolePage(file, page, size) : data);
  }

  private static long nextHolePage(OpenFile file, long start, long size) throws AshlarException {
    long page = start;
    while (page < size) {
      DataRange data = nextDataPages(file, page, size);
      if (data.offset() > page) {
        return page;
      }
      page = data.end();
    }
    return size;
  }

  /**
   * Programs expect holes of whole pages, as on other file systems. Starts at the size if there is
   * no data.
   */
  private static DataRange nextDataPages(OpenFile file, long page, long size)
      throws AshlarException {
    List<DataRange> next = file.dataRanges(page, size - page, 1);
    if (next.isEmpty()) {
      return new DataRange(size, 0);
    }
    long start = next.getFirst().offset() / PAGE * PAGE;
    return new DataRange(start, Math.ceilDiv(next.getFirst().end(), PAGE) * PAGE - start);
  }

  @Override
  public long copy(long source, long sourceOffset, long target, long targetOffset, long length)
      throws IOException {
    // A source that another client deleted can be read but not cloned; the kernel then copies it.
    return ErrorNumbers.mapping(
        ErrorCode.NOT_FOUND,
        Errno.EOPNOTSUPP,
        () ->
            retry.call(() ->
                handles
                    .file(target)
                    .clonePrefixFrom(handles.file(source), sourceOffset, targetOffset, length)));
  }

  @Override
  public void fsync(long handle) throws IOException {
    sync(handles.file(handle)::force);
  }

  @Override
  public void flush(long handle) throws IOException {
    if (handles.get(handle).writable()) {
      sync(handles.file(handle)::flush);
    }
  }

  /** A mapping can write after the last close(2), so there may be data left to publish. */
  @Override
  public void release(long handle) throws IOException {
    boolean writable = handles.get(handle).writable();
    OpenFile file = handles.remove(handle);
    try {
      if (writable) {
        sync(file::flush);
      }
    } finally {
      file.closeInBackground();
    }
  }

  private void sync(Calls.Action<AshlarException> action) throws IOException {
    ErrorNumbers.syncing(() -> retry.run(action));
  }
}
