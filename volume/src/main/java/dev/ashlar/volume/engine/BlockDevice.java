package dev.ashlar.volume.engine;

import dev.ashlar.protocol.AshlarException;
import java.nio.ByteBuffer;

/**
 * A thin block device with a volatile write cache. Thread-safe.
 *
 * <p>Any byte range within the size is valid. A write is atomic within each aligned 4 KiB block.
 * After a crash the device holds a prefix of the completed writes that includes everything before
 * the last {@link #flush}. No method moves the position of a buffer.
 */
public interface BlockDevice {
  /** A run of bytes that all hold data, or are all unallocated and read as zeros. */
  record Allocation(long length, boolean allocated) {}

  long size();

  /** Like {@link #size}, but asks whether another process has enlarged the device. */
  default long latestSize() throws AshlarException {
    return size();
  }

  boolean isReadOnly();

  void read(long offset, ByteBuffer target) throws AshlarException;

  void write(long offset, ByteBuffer source) throws AshlarException;

  /** Makes a range read as zeros and releases its whole blocks. Works on a full cluster. */
  void trim(long offset, long length) throws AshlarException;

  /** Makes all completed writes and trims durable. */
  void flush() throws AshlarException;

  /** The run that starts at {@code offset}, cut to a positive {@code length}. */
  Allocation allocation(long offset, long length) throws AshlarException;
}
