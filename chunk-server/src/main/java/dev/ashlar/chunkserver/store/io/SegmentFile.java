package dev.ashlar.chunkserver.store.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;

/**
 * One file of the log. Reads are positional and may come from any thread; all other calls come from
 * the disk's thread. A method that has to open the file throws an AshlarException RETRY if the
 * process is out of descriptors. Nothing was done then, and the file is not at fault.
 */
public interface SegmentFile extends AutoCloseable {
  /** The remaining bytes of all parts of a write. */
  static long remaining(ByteBuffer... parts) {
    long sum = 0;
    for (ByteBuffer part : parts) {
      sum += part.remaining();
    }
    return sum;
  }

  long size() throws IOException;

  /** The bytes allocated on disk, which is less than the size if holes were punched. */
  long allocated() throws IOException;

  /**
   * Writes all remaining bytes of the buffers, one after the other, at a position. They can be read
   * after {@link #sync}, and perhaps before.
   *
   * @throws NoSpaceException if the file system is full; part of the bytes may be there
   */
  void write(long position, ByteBuffer... parts) throws IOException;

  /** Reads until the buffer is full or the file ends. Returns the number of bytes read. */
  int read(ByteBuffer into, long position) throws IOException;

  /**
   * Flushes buffered bytes to the operating system, so that they survive a process crash. This does
   * not make them durable.
   */
  default void flush() throws IOException {}

  /**
   * Fills the rest of a direct buffer if all the bytes are in the page cache, and returns whether
   * it did. Never waits for the disk; returns false where that is unsupported.
   */
  default boolean readCached(ByteBuffer into, long position) {
    return false;
  }

  /**
   * Fills the rest of a direct buffer from the device, bypassing the page cache. Returns false if
   * that is impossible or fails; an ordinary read then tells whether the disk is at fault.
   */
  default boolean readUncached(ByteBuffer into, long position) {
    return false;
  }

  /**
   * Makes all written bytes durable. After a failure their state is unknown, and a retry could
   * falsely succeed.
   */
  void sync() throws IOException;

  void truncate(long size) throws IOException;

  /**
   * Deallocates a range, which then reads as zeros. Returns false if the file system does not
   * support that.
   *
   * @throws NoSpaceException if the file system is too full to do it now
   */
  boolean punch(long position, long length) throws IOException;

  /**
   * Evicts a synced range from the page cache where possible, so that the next read comes from the
   * device.
   */
  void evictFromCache(long position, long length) throws IOException;

  /** Releases the resources used for writing. Call after the final sync. */
  void endWriting() throws IOException;

  /**
   * Returns a channel for zero-copy sends. Any thread. The file owns the channel and keeps it open
   * until every call has been matched by a {@link #release}.
   */
  FileChannel channel() throws IOException;

  /** Ends one use of {@link #channel}. Any thread. */
  default void release() {}

  @Override
  void close() throws IOException;

  /**
   * Whether appends overwrite the zeros of a spare. A sync then costs a hard disk one seek, but
   * three after a hole was punched.
   */
  default boolean isPrefilled() {
    return false;
  }
}
