package dev.ashlar.chunkserver.store.io;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/**
 * Appends to a file with direct I/O (O_DIRECT) through a page-aligned buffer. This avoids the copy
 * into the page cache and the writeback, which are the largest costs of a write. Appended bytes
 * reach the file by {@link #flush} at the latest. A large part that is page-aligned both in memory
 * and in the file bypasses the buffer.
 *
 * <p>The device accepts only whole pages. A partial last page is written padded with zeros, and
 * rewritten when it has grown. Its earlier bytes are the same both times, so a torn write cannot
 * damage them. The file may therefore end in zeros until {@link #close} truncates it.
 *
 * <p>Not thread-safe. Only one appender at a time may be open on a {@link Memory}.
 */
public final class DirectAppender {
  /** The unit of direct I/O. No disk in use has larger sectors. */
  public static final int PAGE = 4096;

  /** A page of zeros. Never modified. */
  private static final byte[] ZEROS = new byte[PAGE];

  /**
   * A part of at least this size justifies a separate write and up to a page of padding before it.
   */
  public static final int UNCOPIED_BYTES = 512 << 10;

  /** The buffer size: holds a client's largest write, and still fits in a CPU cache. */
  private static final int BYTES = 1 << 20;

  /** Log records are padded with zeros to a multiple of this. */
  private static final int RECORD_ALIGNMENT = 8;

  private final FileChannel channel;
  private final ByteBuffer buffer;

  /** The file position of the buffer's first byte, a multiple of the page size. */
  private long start;

  /** Bytes at the front of the buffer that are in the file already. */
  private int flushed;

  private boolean positioned;

  /** The file's size at the last sync, or with the zeros that were written since. */
  private long filled;

  /** A lazily allocated buffer that successive appenders reuse. */
  public static final class Memory {
    private @Nullable ByteBuffer pages;

    private ByteBuffer get() {
      ByteBuffer b = pages;
      if (b == null) {
        b = ByteBuffer.allocateDirect(BYTES + PAGE).alignedSlice(PAGE).limit(BYTES).slice();
        pages = b;
      }
      return b.clear();
    }
  }

  private DirectAppender(FileChannel channel, ByteBuffer buffer) {
    this.channel = channel;
    this.buffer = buffer;
  }

  /**
   * Opens an existing file.
   *
   * @param zeroBytes the size up to which it holds zeros for appends to overwrite
   * @throws UnsupportedOperationException if Java cannot do this here, or only in larger units
   * @throws IOException if the file system cannot, or if the file cannot be opened
   */
  static DirectAppender open(Path file, Memory memory, long zeroBytes) throws IOException {
    if (PAGE % Files.getFileStore(file).getBlockSize() != 0) {
      throw new UnsupportedOperationException(
          "The file system's block size does not divide the page size");
    }
    FileChannel channel =
        LinuxFiles.open(
            file, StandardOpenOption.READ, StandardOpenOption.WRITE, DirectOption.get());
    DirectAppender appender = over(channel, memory);
    appender.filled = zeroBytes;
    return appender;
  }

  /** Creates an appender that takes ownership of the channel. */
  public static DirectAppender over(FileChannel channel, Memory memory) {
    return new DirectAppender(channel, memory.get());
  }

  /** The file position of the next appended byte. */
  public long end() {
    return start + buffer.position();
  }

  /**
   * Appends the remaining bytes of the parts after the first {@code position} bytes of the file.
   */
  public void append(long position, ByteBuffer... parts) throws IOException {
    if (!positioned || position != end()) {
      moveTo(position);
    }
    for (ByteBuffer part : parts) {
      if (isPageAligned(part)) {
        writeUncopied(part);
      }
      while (part.hasRemaining()) {
        int count = Math.min(part.remaining(), buffer.remaining());
        buffer.put(buffer.position(), part, part.position(), count);
        buffer.position(buffer.position() + count);
        part.position(part.position() + count);
        if (!buffer.hasRemaining()) {
          flush();
        }
      }
    }
  }

  private boolean isPageAligned(ByteBuffer part) {
    return part.remaining() >= UNCOPIED_BYTES
        && end() % PAGE == 0
        && part.isDirect()
        && part.alignmentOffset(part.position(), PAGE) == 0;
  }

  /** Writes the buffered bytes and the whole pages of the part in one system call. */
  private void writeUncopied(ByteBuffer part) throws IOException {
    int bytes = part.remaining() / PAGE * PAGE;
    ByteBuffer pages = part.slice(part.position(), bytes);
    ByteBuffer[] both = {buffer.slice(0, buffer.position()), pages};
    channel.position(start);
    while (pages.hasRemaining()) {
      channel.write(both);
    }
    part.position(part.position() + bytes);
    start = end() + bytes;
    buffer.clear();
    flushed = 0;
  }

  /** Moves the append position, discarding unflushed bytes. */
  private void moveTo(long position) throws IOException {
    start = position / PAGE * PAGE;
    int prefixBytes = (int) (position - start);
    buffer.clear();
    int readBytes = prefixBytes == 0 ? 0 : Math.max(0, channel.read(buffer.limit(PAGE), start));
    if (Math.ceilDiv(readBytes, RECORD_ALIGNMENT) * RECORD_ALIGNMENT < prefixBytes) {
      throw new IOException("The file ends before " + position + ", the append position");
    }
    buffer.clear();
    for (int i = readBytes; i < prefixBytes; i++) {
      buffer.put(i, (byte) 0); // padding of the last record, which the file lost
    }
    buffer.position(prefixBytes);
    flushed = prefixBytes;
    positioned = true;
  }

  /** Writes the buffered bytes to the device. They are durable only after {@link #sync}. */
  public void flush() throws IOException {
    int end = buffer.position();
    if (end == flushed) {
      return;
    }
    int from = flushed / PAGE * PAGE;
    int to = (end + PAGE - 1) / PAGE * PAGE;
    buffer.put(end, ZEROS, 0, to - end);
    buffer.limit(to).position(from);
    while (buffer.hasRemaining()) {
      channel.write(buffer, start + buffer.position());
    }
    buffer.clear();
    int tail = end / PAGE * PAGE;
    buffer.put(0, buffer, tail, end - tail);
    start += tail;
    buffer.position(end - tail);
    flushed = end - tail;
  }

  /** The size up to which appends overwrite the file. */
  public long filled() {
    return filled;
  }

  /** Extends the file with whole pages of zeros, for appends to overwrite. */
  public void fillTo(long limit) throws IOException {
    long size = positioned ? limit / PAGE * PAGE : 0;
    flush();
    ByteBuffer zeros = buffer.duplicate().clear().position(PAGE).slice(); // after the partial page
    MemorySegment.ofBuffer(zeros).fill((byte) 0);
    for (long at = Math.max(filled, pageEnd()); at < size; filled = at) {
      at += channel.write(zeros.clear().limit((int) Math.min(zeros.capacity(), size - at)), at);
    }
  }

  private long pageEnd() {
    return Math.ceilDiv(end(), PAGE) * PAGE;
  }

  public void sync() throws IOException {
    flush();
    channel.force(false);
    filled = Math.max(filled, pageEnd());
  }

  /** Truncates both the file and the buffered bytes. */
  public void truncate(long size) throws IOException {
    if (positioned && size >= start && size <= end()) {
      buffer.position((int) (size - start));
      flushed = Math.min(flushed, buffer.position());
    } else {
      positioned = false;
      buffer.clear();
      flushed = 0;
    }
    channel.truncate(size);
    filled = 0;
  }

  /**
   * Truncates the file to the flushed bytes and closes it. Bytes that were synced remain durable.
   */
  public void close() throws IOException {
    try (channel) {
      if (positioned) {
        channel.truncate(start + flushed);
        channel.force(false);
      }
    }
  }
}
