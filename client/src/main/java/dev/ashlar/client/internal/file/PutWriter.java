package dev.ashlar.client.internal.file;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles.Name;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;

/**
 * Writes a new file. The public {@code FileWriter} documents the operations. After a commit or a
 * failure, other than an IOException of a source, only {@link #close} may be called. Not
 * thread-safe.
 */
public interface PutWriter extends AutoCloseable {
  /** Starts a writer that sends its bytes as they come. */
  interface Factory {
    PutWriter start(PutOptions options) throws AshlarException;
  }

  void write(ByteBuffer source) throws AshlarException;

  /** Copies through a buffer. Writers that have their own buffers read into those instead. */
  default long transferFrom(ReadableByteChannel source, long limit) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(Math.clamp(limit, 0, 256 << 10));
    long total = 0;
    while (total < limit
        && source.read(buffer.clear().limit((int) Math.min(buffer.capacity(), limit - total)))
            >= 0) {
      total += buffer.flip().remaining();
      write(buffer);
    }
    return total;
  }

  /** Leaves a hole. Returns false, and does nothing, if the caller must write zeros instead. */
  boolean trySkip(long bytes) throws AshlarException;

  default void reserve(long bytes) throws AshlarException {}

  default void pause() throws AshlarException {}

  long size();

  /** Publishes the file under the name of its options, to which {@code name} may add details. */
  Attr commit(Name name, long modifiedNs) throws AshlarException;

  @Override
  void close();

  /** The error for any use of a writer that has failed. */
  static AshlarException failedBefore(String name, Throwable failure) {
    return new AshlarException(
        failure instanceof AshlarException known ? known.code() : ErrorCode.INTERNAL,
        "Writing " + name + " failed before: " + failure.getMessage(),
        failure);
  }
}
