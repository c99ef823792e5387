package dev.ashlar.client;

import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.Closeable;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A file opened by {@link AshlarFileSystem#open} or {@link AshlarFileSystem#create}; close it when
 * done. Thread-safe: writes take turns, while reads run in parallel with each other, with writes
 * and with fsync.
 */
public final class FileHandle implements Closeable {
  private final OpenMode mode;
  private final ReadableFile file;
  private final AtomicBoolean closed = new AtomicBoolean();

  FileHandle(OpenMode mode, ReadableFile file) {
    this.mode = mode;
    this.file = file;
  }

  /** The inode of the file. */
  public long inode() {
    return file.attr().inode();
  }

  /** The mode in which the file was opened. */
  public OpenMode mode() {
    return mode;
  }

  /** The size of the file, including this handle's unpublished changes. */
  public long size() {
    return file.size();
  }

  /** Like {@link FileReader#alignedLength}. Only a handle that may write shortens the range. */
  public int alignedLength(long offset, int maxLength) throws AshlarException {
    return file instanceof MutableFile mutable
        ? mutable.alignedLength(offset, maxLength)
        : maxLength;
  }

  /** Starts uploading buffered writes, so that the next fsync has less to wait for. */
  public void startUpload() {
    if (file instanceof MutableFile mutable) {
      mutable.flushBuffer();
    }
  }

  /**
   * Syncs the file and gives its lease back, like {@link AshlarFileSystem#release}. Does nothing if
   * the handle is closed already.
   */
  @Override
  public void close() throws AshlarException {
    if (!closed.getAndSet(true)) {
      file.release();
    }
  }

  void release() throws AshlarException {
    closed.set(true);
    file.release();
  }

  void abort() {
    closed.set(true);
    file.close();
  }

  ReadableFile file() {
    return file;
  }

  MutableFile writable() throws AshlarException {
    if (file instanceof MutableFile writable) {
      return writable;
    }
    throw new AshlarException(
        ErrorCode.PERMISSION, "file " + inode() + " is open for reading only: open it for writing");
  }
}
