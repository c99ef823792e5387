package dev.ashlar.client;

import dev.ashlar.client.internal.delegation.MemoryHandle;
import dev.ashlar.client.internal.delegation.WriteBack;
import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.posix.OpenFileTable;
import dev.ashlar.client.internal.posix.SharedFile;
import dev.ashlar.client.internal.posix.SharedHandle;
import dev.ashlar.client.internal.read.Ranges;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import java.io.Closeable;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A handle from a {@link PosixFileSystem}. Thread-safe.
 *
 * <p>The handles of one client see each other's writes at once. Writes are published by {@link
 * #sync}, by {@link #close}, when another client wants to write, and otherwise after half a second.
 * Reads notice a published change within 0.4 s. The file stays usable after it was unlinked.
 *
 * <p>After NO_SPACE, TIMEOUT or UNAVAILABLE, changes stay buffered and the call can be repeated.
 * LEASE_LOST is final: unsynced writes or a lock were lost.
 */
public final class OpenFile implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(OpenFile.class);

  private final OpenFileTable table;
  private final WriteBack writeBack;

  // Exactly one of these is set.
  private final @Nullable SharedHandle shared;
  private final @Nullable MemoryHandle memory;

  private final AtomicBoolean closed = new AtomicBoolean();

  OpenFile(OpenFileTable table, WriteBack writeBack, SharedHandle handle) {
    this.table = table;
    this.writeBack = writeBack;
    this.shared = handle;
    this.memory = null;
  }

  OpenFile(OpenFileTable table, WriteBack writeBack, MemoryHandle handle) {
    this.table = table;
    this.writeBack = writeBack;
    this.shared = null;
    this.memory = handle;
  }

  /** The inode of the file. */
  public long inode() {
    return memory != null ? memory.inode() : Objects.requireNonNull(shared).file().inode();
  }

  /** The newest known attributes, including buffered writes. Sends nothing. */
  public Attr attr() {
    if (memory != null) {
      return memory.attr();
    }
    Attr cached = writeBack.peek(inode());
    return cached != null ? cached : Objects.requireNonNull(shared).file().attr();
  }

  /** Like {@link #attr}, after asking the masters. */
  public Attr refresh() throws AshlarException {
    Attr cached = writeBack.getattr(inode());
    if (cached != null) {
      return cached;
    }
    return (shared != null ? shared : Objects.requireNonNull(memory).shared()).file().refresh();
  }

  /** The size that a read would see now. */
  public long size() throws AshlarException {
    return inMemory() != null ? attr().size() : read(ReadableFile::size);
  }

  /** Fills {@code target} up to the end of the file. Returns the bytes read, or -1 at the end. */
  public int read(long offset, ByteBuffer target) throws AshlarException {
    MemoryHandle handle = inMemory();
    OptionalInt local = handle == null ? OptionalInt.empty() : handle.tryRead(offset, target);
    if (local.isPresent()) {
      return local.getAsInt();
    }
    int count = read(content -> content.read(offset, target.duplicate()));
    target.position(target.position() + Math.max(0, count));
    return count;
  }

  /** Buffers all remaining bytes and returns their number. Writing past the end leaves a hole. */
  public int write(long offset, ByteBuffer source) throws AshlarException {
    int start = source.position();
    if (tryWriteInMemory(offset, source).isEmpty()) {
      var _ = change(false, content -> content.write(offset + source.position() - start, source));
    }
    return source.position() - start;
  }

  /** Writes at the end of the file, atomically among all clients. Returns the new end. */
  public long append(ByteBuffer source) throws AshlarException {
    OptionalLong end = tryWriteInMemory(null, source);
    return end.isPresent()
        ? end.getAsLong()
        : change(
            false,
            content -> {
              var _ = content.append(source);
              return content.size();
            });
  }

  private OptionalLong tryWriteInMemory(@Nullable Long offset, ByteBuffer source)
      throws AshlarException {
    MemoryHandle handle = inMemory();
    return handle == null ? OptionalLong.empty() : handle.tryWrite(offset, source);
  }

  /**
   * Sets the size, then syncs. If the cluster is too full for that, shrinking still frees the
   * space.
   */
  public Attr truncate(long size) throws AshlarException {
    boolean frees = size <= attr().size();
    writeBack.order(frees);
    var _ =
        change(
            frees,
            content -> {
              boolean shrinks = size <= content.size();
              try {
                return content.truncate(size);
              } catch (AshlarException e) {
                if (!shrinks || e.code() != ErrorCode.NO_SPACE) {
                  throw e;
                }
                content.publishHoles();
                return content.attr();
              }
            });
    return attr();
  }

  /** Like {@link #truncate}, unless the file is that large already. Reserves no space. */
  public Attr extend(long minSize) throws AshlarException {
    var _ =
        change(
            false,
            content -> content.size() < minSize ? content.truncate(minSize) : content.attr());
    return attr();
  }

  /** Makes a range read as zeros and frees its space. Buffered like a write; keeps the size. */
  public void punchHole(long offset, long length) throws AshlarException {
    var _ =
        change(
            true,
            content -> {
              content.punchHole(offset, length);
              return true;
            });
  }

  /**
   * Syncs both files, then makes a range share the data of {@code source}. Returns the bytes
   * cloned: fewer at the source's end.
   */
  public long cloneFrom(OpenFile source, long sourceOffset, long offset, long length)
      throws AshlarException {
    return cloneFrom(source, sourceOffset, offset, length, true);
  }

  /**
   * Like {@link #cloneFrom}, but returns a short count if the range has many extents, as
   * copy_file_range does. The caller continues with the rest.
   */
  public long clonePrefixFrom(OpenFile source, long sourceOffset, long offset, long length)
      throws AshlarException {
    return cloneFrom(source, sourceOffset, offset, length, false);
  }

  private long cloneFrom(
      OpenFile source, long sourceOffset, long offset, long length, boolean whole)
      throws AshlarException {
    source.flush();
    var _ = source.handle();
    long count = Ranges.end(sourceOffset, length, source.refresh().size()) - sourceOffset;
    if (count <= 0) {
      return 0;
    }
    return change(
            false,
            content -> content.cloneRange(source.inode(), sourceOffset, offset, count, whole))
        .length();
  }

  /** See {@link FileReader#dataRanges}; includes buffered writes. */
  public List<DataRange> dataRanges(long offset, long length, int limit) throws AshlarException {
    return DataRange.copyOf(read(content -> content.dataRanges(offset, length, limit)));
  }

  /**
   * Makes this client's writes to the file durable and visible. Sends nothing if there are none.
   */
  public Attr sync() throws AshlarException {
    if (!syncQueue()) {
      SharedHandle handle = handle();
      handle.file().sync(handle);
    }
    return attr();
  }

  /** Syncs the write-back queue. Returns whether it included this file's writes. */
  private boolean syncQueue() throws AshlarException {
    checkOpen();
    boolean queued = memory != null && memory.tryFlush();
    writeBack.sync(inode());
    return queued;
  }

  /**
   * Does what close(2) needs. That is a {@link #sync}, unless {@link PosixOptions#withWriteBack}
   * lets it queue the writes. A loss that it reports is reported again by the next {@link #force}.
   */
  public void flush() throws AshlarException {
    checkOpen();
    if (memory == null || !memory.tryFlush()) {
      SharedHandle handle = handle();
      if (handle.file().isDirty()) {
        writeBack.order(false);
      }
      handle.file().flush(handle);
    }
  }

  /**
   * Gives the guarantees of {@link #sync}, faster for frequent small writes; see {@link
   * AshlarFileSystem#force}.
   */
  public void force() throws AshlarException {
    if (!syncQueue()) {
      table.force(handle());
    }
  }

  /**
   * Flushes a writable handle, and closes the handle even if that fails. Locks are not affected.
   */
  @Override
  public void close() throws AshlarException {
    SharedHandle handle = beginClose();
    if (handle != null) {
      try {
        if (handle.file().isDirty()) {
          writeBack.order(false);
        }
      } finally {
        table.close(handle);
      }
    }
  }

  /**
   * Keeps the inode until this handle is closed, even if another client removes its last name.
   * Opening for writing implies this; opening for reading keeps only the content.
   */
  public void retain() throws AshlarException {
    table.retain(inode());
  }

  /** Like {@link #close}, but returns at once and only logs a failure. Call {@link #sync} first. */
  public void closeInBackground() {
    try {
      SharedHandle handle = beginClose();
      if (handle != null) {
        table.closeInBackground(handle);
      }
    } catch (AshlarException e) {
      LOG.debug("Closing file {} failed: {}", inode(), e.getMessage());
    }
  }

  /** Returns the handle that is left to close, if any. */
  private @Nullable SharedHandle beginClose() throws AshlarException {
    if (closed.getAndSet(true)) {
      return null;
    }
    return memory != null ? memory.close() : shared;
  }

  private <T> T read(SharedFile.Operation<ReadableFile, T> operation) throws AshlarException {
    SharedHandle handle = handle();
    return handle.file().read(handle, operation);
  }

  private <T> T change(boolean frees, SharedFile.Operation<MutableFile, T> operation)
      throws AshlarException {
    SharedHandle handle = handle();
    return handle.file().change(handle, frees, operation);
  }

  private @Nullable MemoryHandle inMemory() throws AshlarException {
    checkOpen();
    return memory != null && memory.isInMemory() ? memory : null;
  }

  /** Moves the file out of memory if necessary. */
  private SharedHandle handle() throws AshlarException {
    checkOpen();
    return memory != null ? memory.shared() : Objects.requireNonNull(shared);
  }

  private void checkOpen() throws AshlarException {
    if (closed.get()) {
      throw ReadableFile.released(inode());
    }
  }
}
