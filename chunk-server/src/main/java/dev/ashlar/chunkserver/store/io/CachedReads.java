package dev.ashlar.chunkserver.store.io;

import dev.ashlar.linux.Libc;
import dev.ashlar.linux.NonBlockingReads;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * A separate descriptor of a file for non-blocking reads, which succeed only if all their bytes are
 * in the page cache. Thread-safe.
 */
final class CachedReads implements AutoCloseable {
  private static final int CLOSED = -1;

  /** Held while the descriptor is in use, because its number may be reused once it is closed. */
  private final ReentrantLock lock = new ReentrantLock();

  /** A struct iovec, for one read at a time. */
  private final ByteBuffer vector = ByteBuffer.allocateDirect(16).order(ByteOrder.nativeOrder());

  private int descriptor;

  private CachedReads(int descriptor) {
    this.descriptor = descriptor;
  }

  /** Returns null if the platform lacks such reads or the file cannot be opened. May block. */
  static @Nullable CachedReads open(Path file) {
    try {
      int descriptor = LinuxFiles.openDescriptor(file, Libc.O_RDONLY);
      return descriptor < 0 ? null : new CachedReads(descriptor);
    } catch (IOException e) {
      return null; // the blocking read path reports the error
    }
  }

  /**
   * Fills the rest of a direct buffer from a file position. Returns false, with the buffer's
   * position unchanged, if that is not possible without blocking.
   */
  boolean read(ByteBuffer into, long position) {
    if (!lock.tryLock()) {
      return false;
    }
    try {
      int length = into.remaining();
      if (descriptor == CLOSED
          || NonBlockingReads.read(descriptor, vector, into, position) < length) {
        return false;
      }
      into.position(into.limit());
      return true;
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void close() {
    lock.lock();
    try {
      if (descriptor != CLOSED) {
        LinuxFiles.close(descriptor);
        descriptor = CLOSED;
      }
    } finally {
      lock.unlock();
    }
  }
}
