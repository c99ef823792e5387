package dev.ashlar.client.internal.delegation;

import dev.ashlar.client.internal.posix.SharedHandle;
import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * A handle of a {@link MemoryFile}. Once the file has become an ordinary open file, the {@code try}
 * methods do nothing, and the caller uses {@link #shared} instead. Thread-safe.
 */
public final class MemoryHandle {
  /** The cache that holds the file. All methods but the first two need its lock. */
  interface Owner {
    /** Takes the lock, and makes sure that the cache is still valid. */
    Mutex.Held enter() throws AshlarException;

    /**
     * Does not need the masters. If the lock is busy for too long, the file stays open until the
     * delegation ends.
     */
    void close(MemoryHandle handle) throws AshlarException;

    boolean tryWrite(MemoryFile file, long offset, ByteBuffer source) throws AshlarException;

    void queueContent(MemoryFile file);

    void handOver(Node node) throws AshlarException;

    SharedHandle openShared(long inode, boolean writable) throws AshlarException;
  }

  private final Owner owner;
  private final Node node;
  private final boolean writable;

  // Changed under the owner's lock.
  volatile @Nullable MemoryFile file;
  volatile @Nullable SharedHandle shared;
  volatile @Nullable AshlarException failure;

  MemoryHandle(Owner owner, MemoryFile file, boolean writable) {
    this.owner = owner;
    this.file = file;
    this.node = file.node;
    this.writable = writable;
    file.handles.add(this);
  }

  public long inode() {
    return node.inode();
  }

  public boolean writable() {
    return writable;
  }

  /** The cached attributes; sends no request. */
  public Attr attr() {
    SharedHandle handle = shared;
    return handle == null ? node.attr : handle.file().attr();
  }

  public boolean isInMemory() {
    return file != null;
  }

  public OptionalInt tryRead(long offset, ByteBuffer target) throws AshlarException {
    if (offset < 0 || !isInMemory()) {
      return OptionalInt.empty();
    }
    try (var _ = owner.enter()) {
      MemoryFile content = file;
      return content == null ? OptionalInt.empty() : OptionalInt.of(content.read(offset, target));
    }
  }

  /** Writes at an offset, or at the end if it is null. Returns the end of the write. */
  public OptionalLong tryWrite(@Nullable Long offset, ByteBuffer source) throws AshlarException {
    if (!writable || !isInMemory()) {
      return OptionalLong.empty();
    }
    try (var _ = owner.enter()) {
      long start = offset == null ? node.attr.size() : offset;
      long end = start + source.remaining();
      MemoryFile content = file;
      return content != null && owner.tryWrite(content, start, source)
          ? OptionalLong.of(end)
          : OptionalLong.empty();
    }
  }

  /**
   * Queues the content. Returns false if the file has left memory, and the handle is {@link
   * #shared}.
   */
  public boolean tryFlush() throws AshlarException {
    if (shared != null) {
      return false;
    }
    try (var _ = owner.enter()) {
      MemoryFile content = file;
      if (content != null) {
        owner.queueContent(content);
      }
      Failures.rethrow(failure);
      return shared == null;
    }
  }

  /** Moves the file out of memory if necessary, and returns its ordinary handle. */
  public SharedHandle shared() throws AshlarException {
    SharedHandle handle = shared;
    if (handle != null) {
      return handle;
    }
    try (var _ = owner.enter()) {
      if (isInMemory()) {
        owner.handOver(node);
      }
      Failures.rethrow(failure);
      if (shared == null) {
        shared = owner.openShared(inode(), writable);
      } // the delegation was revoked
      return Objects.requireNonNull(shared);
    }
  }

  /**
   * Queues the content without waiting for the cluster. Returns the handle that is left to close,
   * if any.
   */
  public @Nullable SharedHandle close() throws AshlarException {
    if (shared == null) {
      owner.close(this);
    }
    Failures.rethrow(failure);
    return shared;
  }
}
