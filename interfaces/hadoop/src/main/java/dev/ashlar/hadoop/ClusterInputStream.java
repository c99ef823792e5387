package dev.ashlar.hadoop;

import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.apache.hadoop.fs.ByteBufferPositionedReadable;
import org.apache.hadoop.fs.ByteBufferReadable;
import org.apache.hadoop.fs.CanUnbuffer;
import org.apache.hadoop.fs.FSExceptionMessages;
import org.apache.hadoop.fs.FSInputStream;
import org.apache.hadoop.fs.FileRange;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.StreamCapabilities;
import org.apache.hadoop.fs.VectoredReadUtils;

/** Reads the version of a file that was current when it was opened. Thread-safe. */
final class ClusterInputStream extends FSInputStream
    implements ByteBufferReadable, ByteBufferPositionedReadable, CanUnbuffer, StreamCapabilities {
  /** Smaller sequential reads go through a buffer of this size. */
  private static final int BUFFER_BYTES = 16 << 10;

  private static final ByteBuffer EMPTY = ByteBuffer.allocate(0);
  private static final Set<String> CAPABILITIES =
      Set.of(READBYTEBUFFER, PREADBYTEBUFFER, UNBUFFER, VECTOREDIO);

  private final Path path;
  private final FileReader reader;
  private final FileSystem.Statistics statistics;

  /** Its limit is the number of bytes that it holds from {@link #bufferStart} on. */
  private ByteBuffer buffer = EMPTY;

  private long bufferStart;
  private long position;
  private volatile boolean closed;

  ClusterInputStream(Path path, FileReader reader, FileSystem.Statistics statistics) {
    this.path = path;
    this.reader = reader;
    this.statistics = statistics;
  }

  @Override
  public synchronized void seek(long target) throws IOException {
    requireOpen();
    if (target < 0 || target > reader.size()) {
      throw new EOFException(
          path + ": cannot seek to " + target + " in " + reader.size() + " bytes");
    }
    position = target;
  }

  @Override
  public synchronized long getPos() {
    return position;
  }

  @Override
  public boolean seekToNewSource(long target) {
    return false;
  }

  @Override
  public synchronized long skip(long bytes) throws IOException {
    long skipped = Math.clamp(bytes, 0, reader.size() - position);
    seek(position + skipped);
    return skipped;
  }

  @Override
  public synchronized int available() throws IOException {
    requireOpen();
    return (int) Math.min(Integer.MAX_VALUE, reader.size() - position);
  }

  @Override
  public synchronized int read() throws IOException {
    if (!fill()) {
      return -1;
    }
    statistics.incrementBytesRead(1);
    return Byte.toUnsignedInt(buffer.get((int) (position++ - bufferStart)));
  }

  @Override
  public int read(byte[] target, int offset, int length) throws IOException {
    return read(ByteBuffer.wrap(target, offset, length));
  }

  @Override
  public synchronized int read(ByteBuffer target) throws IOException {
    int start = target.position();
    while (target.hasRemaining() && (isBuffered() || target.remaining() < BUFFER_BYTES) && fill()) {
      int from = (int) (position - bufferStart);
      int count = Math.min(target.remaining(), buffer.limit() - from);
      target.put(buffer.slice(from, count));
      position += count;
      statistics.incrementBytesRead(count);
    }
    position += Math.max(0, read(position, target));
    return target.position() == start && target.hasRemaining() ? -1 : target.position() - start;
  }

  private boolean isBuffered() {
    return position >= bufferStart && position < bufferStart + buffer.limit();
  }

  /** Buffers the byte at the position. Returns false at the end. */
  private boolean fill() throws IOException {
    requireOpen();
    if (!isBuffered() && position < reader.size()) {
      ByteBuffer next = buffer == EMPTY ? ByteBuffer.allocate(BUFFER_BYTES) : buffer.clear();
      buffer = EMPTY;
      var _ = Errors.transfer(path, () -> reader.read(position, next.clear()));
      bufferStart = position;
      buffer = next.flip();
    }
    return isBuffered();
  }

  @Override
  public int read(long from, byte[] target, int offset, int length) throws IOException {
    validatePositionedReadArgs(from, target, offset, length);
    return read(from, ByteBuffer.wrap(target, offset, length));
  }

  @Override
  public int read(long from, ByteBuffer target) throws IOException {
    requireOpen();
    if (from < 0) {
      throw new EOFException(path + ": cannot read at " + from);
    }
    int start = target.position();
    int count = Errors.transfer(path, () -> reader.read(from, target.position(start)));
    statistics.incrementBytesRead(Math.max(0, count));
    return count;
  }

  @Override
  public void readFully(long from, ByteBuffer target) throws IOException {
    var _ = read(from, target);
    if (target.hasRemaining()) {
      throw new EOFException(path + " ends at " + reader.size());
    }
  }

  @Override
  public void readVectored(List<? extends FileRange> ranges, IntFunction<ByteBuffer> allocate)
      throws IOException {
    readVectored(ranges, allocate, _ -> {});
  }

  /** Fetches all ranges together, and returns when they are complete. */
  @Override
  public void readVectored(
      List<? extends FileRange> ranges,
      IntFunction<ByteBuffer> allocate,
      Consumer<ByteBuffer> release)
      throws IOException {
    requireOpen();
    Objects.requireNonNull(release);
    List<? extends FileRange> sorted =
        VectoredReadUtils.validateAndSortRanges(ranges, Optional.of(reader.size()));
    ByteBuffer[] targets =
        sorted.stream()
            .map(range -> allocate.apply(range.getLength()).clear().limit(range.getLength()))
            .toArray(ByteBuffer[]::new);
    long[] offsets = sorted.stream().mapToLong(FileRange::getOffset).toArray();
    try {
      var _ =
          Errors.transfer(
              path,
              Calls.asCall(() ->
                  reader.read(
                      offsets,
                      Stream.of(targets).map(ByteBuffer::rewind).toArray(ByteBuffer[]::new))));
    } catch (IOException e) {
      Stream.of(targets).forEach(release);
      sorted.forEach(range -> range.setData(CompletableFuture.failedFuture(e)));
      return;
    }
    for (int i = 0; i < targets.length; i++) {
      statistics.incrementBytesRead(targets[i].position());
      sorted.get(i).setData(CompletableFuture.completedFuture(targets[i].flip()));
    }
  }

  @Override
  public synchronized void unbuffer() {
    buffer = EMPTY;
  }

  @Override
  public boolean hasCapability(String capability) {
    return CAPABILITIES.contains(capability.toLowerCase(Locale.ROOT));
  }

  private void requireOpen() throws IOException {
    if (closed) {
      throw new IOException(path + ": " + FSExceptionMessages.STREAM_IS_CLOSED);
    }
  }

  @Override
  public void close() {
    closed = true;
    reader.close();
  }
}
