package dev.ashlar.client;

import dev.ashlar.client.internal.read.Ranges;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;

/** Writes a new file, which becomes visible atomically with {@link #commit()}. Not thread-safe. */
public interface FileWriter extends WritableByteChannel {
  /** Writes all remaining bytes. Blocks while too many are in flight. */
  @Override
  int write(ByteBuffer source) throws AshlarException;

  /**
   * Copies from {@code source} until it ends, at most {@code limit} bytes.
   *
   * @return bytes copied
   * @throws IOException an AshlarException if the cluster fails; otherwise the source's exception
   */
  long transferFrom(ReadableByteChannel source, long limit) throws IOException;

  /** As {@link #transferFrom(ReadableByteChannel, long)} to the end of the source. */
  default long transferFrom(ReadableByteChannel source) throws IOException {
    return transferFrom(source, Long.MAX_VALUE);
  }

  /** Leaves a hole: {@code bytes} that read as zeros and take no space. */
  default void skip(long bytes) throws AshlarException {
    long end = Ranges.end(size(), bytes, Long.MAX_VALUE);
    ByteBuffer zeros = ByteBuffer.allocate((int) Math.min(bytes, 256 << 10));
    while (size() < end) {
      var _ = write(zeros.slice(0, (int) Math.min(zeros.capacity(), end - size())));
    }
  }

  /**
   * Releases this writer's share of the client's buffers until the next write. Call it before a
   * long wait for more data. It makes nothing durable.
   */
  default void pause() throws AshlarException {}

  /**
   * Declares the total bytes to be written, excluding holes, and reserves them in the quotas. If
   * they do not fit, this fails with NO_SPACE and discards the file. Sizes under 1 MiB are checked
   * only by the commit.
   */
  default void reserve(long bytes) throws AshlarException {}

  /** The bytes written or skipped so far. */
  long size();

  /**
   * Makes the content and the name durable, and closes the writer.
   *
   * @throws AshlarException if nothing was changed; after TIMEOUT the outcome is unknown, so check
   *     whether the file exists
   */
  Attr commit() throws AshlarException;

  /** Like {@link #commit()}, with extended attributes or a condition on the name. */
  default Attr commit(CommitOptions options) throws AshlarException {
    throw new UnsupportedOperationException(getClass().getName() + " takes no commit options");
  }

  /** Discards the file unless it was committed. Does not fail. */
  @Override
  void close();
}
