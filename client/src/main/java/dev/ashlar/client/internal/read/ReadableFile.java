package dev.ashlar.client.internal.read;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import java.nio.ByteBuffer;
import java.util.List;

/** The file behind a handle. {@code AshlarFileSystem} documents the operations. Thread-safe. */
public interface ReadableFile extends AutoCloseable {
  /** The attributes when the file was opened or last committed through this handle. */
  Attr attr();

  long size();

  int read(long offset, ByteBuffer target) throws AshlarException;

  default void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    for (int i = 0; i < offsets.length; i++) {
      var _ = read(offsets[i], targets[i]);
    }
  }

  List<ByteRange> dataRanges(long offset, long length, int limit) throws AshlarException;

  /** Publishes the changes made through this handle, if any. */
  Attr fsync() throws AshlarException;

  /** Like {@link #fsync}, then closes the file even if that fails. */
  void release() throws AshlarException;

  /** Closes the file without publishing anything. */
  @Override
  void close();

  /** The error for any use of a closed file. */
  static AshlarException released(long inode) {
    return new AshlarException(
        ErrorCode.INVALID, "The handle of file " + inode + " was released: open the file again");
  }
}
