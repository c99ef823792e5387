package dev.ashlar.client;

import dev.ashlar.client.internal.read.Ranges;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.List;

/**
 * Reads the version of a file that was current when it was opened. Thread-safe.
 *
 * <p>The version stays readable when the file is changed, replaced or deleted. If it is gone
 * nevertheless (after this client was cut off for longer than a lease), reading fails with {@link
 * dev.ashlar.protocol.ErrorCode#CONFLICT}: open it again and start over. Lost, slow or corrupt
 * blocks are reconstructed transparently, as far as the policy tolerates. Beyond that, reading
 * fails with DATA_LOST, or with DATA_AWAY while enough blocks are on servers that are only
 * unreachable.
 */
public interface FileReader extends AutoCloseable {
  /** Attributes of the version that is read. */
  Attr attr();

  /** The size of the version that is read. */
  default long size() {
    return attr().size();
  }

  /**
   * Reads from {@code offset} until {@code target} is full or the file ends.
   *
   * @return bytes read, or -1 if the offset is at or past the end and the target has space
   */
  int read(long offset, ByteBuffer target) throws AshlarException;

  /**
   * Reads from each offset until its target is full or the file ends. Many small ranges cost much
   * less this way than one by one.
   */
  default void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    Ranges.requirePairs(offsets, targets);
    for (int i = 0; i < offsets.length; i++) {
      var _ = read(offsets[i], targets[i]);
    }
  }

  /**
   * Copies up to {@code length} bytes from {@code offset} to {@code target}, reading ahead.
   *
   * @return bytes written, which are fewer than {@code length} only at the end of the file
   * @throws AshlarException if the file cannot be read; the bytes written so far are correct
   * @throws IOException if writing to {@code target} fails
   */
  long transferTo(long offset, long length, WritableByteChannel target) throws IOException;

  /**
   * Shortens a range so that it ends with a stored extent, if one ends within it. A series of large
   * reads that are cut this way needs the fewest requests.
   *
   * @return a length from 1 to {@code maxLength}, which must be positive
   */
  default int alignedLength(long offset, int maxLength) throws AshlarException {
    return maxLength;
  }

  /** Copies the whole file. */
  default long transferTo(WritableByteChannel target) throws IOException {
    return transferTo(0, size(), target);
  }

  /**
   * The parts of a range that are not holes, in order and with adjacent ones merged. If there are
   * {@code limit} of them, more may follow the last.
   */
  default List<DataRange> dataRanges(long offset, long length, int limit) throws AshlarException {
    return DataRange.copyOf(
        Ranges.data(
            _ -> new Ranges.Stretch(size(), true),
            offset,
            Ranges.end(offset, length, size()),
            limit));
  }

  /** Releases the pin on this version. Does not fail. */
  @Override
  void close();
}
