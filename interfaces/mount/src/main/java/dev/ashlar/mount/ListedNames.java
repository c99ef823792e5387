package dev.ashlar.mount;

import dev.ashlar.protocol.FileNames;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The names that an open directory has returned, so that seekdir(3) can continue after any of them.
 * A name's position is the end of its record: a length byte, the name, and the length again. Beyond
 * 1 MiB, the records move to a temporary file. Not thread-safe.
 */
final class ListedNames implements Closeable {
  private static final int MAX_MEMORY_BYTES = 1 << 20;

  /** The records after those in the file. */
  private ByteBuffer tail = ByteBuffer.allocate(0);

  private @Nullable RandomAccessFile file;
  private long fileBytes;

  /**
   * Returns the position of a name that is listed after the one at {@code previous}, or first for
   * 0.
   */
  long add(long previous, String name) throws IOException {
    byte[] bytes = FileNames.toBytes(name);
    byte[] record =
        ByteBuffer.allocate(bytes.length + 2)
            .put((byte) bytes.length)
            .put(bytes)
            .put((byte) bytes.length)
            .array();
    if (previous + record.length <= size()
        && Arrays.equals(read(previous, record.length), record)) {
      return previous + record.length; // as in an earlier pass
    }
    if (tail.position() + record.length > MAX_MEMORY_BYTES) {
      spill();
    }
    if (tail.remaining() < record.length) {
      tail = ByteBuffer.allocate(2 * (tail.position() + record.length)).put(tail.flip());
    }
    tail.put(record);
    return size();
  }

  /** The name at a position; empty for 0, and null for a position that was never returned. */
  @Nullable String at(long position) throws IOException {
    if (position == 0) {
      return "";
    }
    if (position < 0 || position > size()) {
      return null;
    }
    int length = Byte.toUnsignedInt(read(position - 1, 1)[0]);
    long start = position - length - 2;
    return start < 0 || Byte.toUnsignedInt(read(start, 1)[0]) != length
        ? null
        : FileNames.fromBytes(read(start + 1, length));
  }

  /** Drops the names if they have spilled to a file. Positions need not survive rewinddir(3). */
  void rewind() throws IOException {
    if (file != null) {
      close();
    }
  }

  private long size() {
    return fileBytes + tail.position();
  }

  private byte[] read(long position, int length) throws IOException {
    byte[] bytes = new byte[length];
    int inFile = Math.clamp(fileBytes - position, 0, length);
    if (file != null && inFile > 0) {
      file.seek(position);
      file.readFully(bytes, 0, inFile);
    }
    if (inFile < length) {
      tail.get((int) (position + inFile - fileBytes), bytes, inFile, length - inFile);
    }
    return bytes;
  }

  /** Uses no channel, because an interrupt would close it. */
  private void spill() throws IOException {
    if (file == null) {
      Path path = Files.createTempFile("ashlar-listing", "");
      try {
        file = new RandomAccessFile(path.toFile(), "rw");
      } finally {
        Files.delete(path);
      }
    }
    file.seek(fileBytes);
    file.write(tail.array(), 0, tail.position());
    fileBytes += tail.position();
    tail.clear();
  }

  @Override
  public void close() throws IOException {
    try (var _ = file) {
      file = null;
      fileBytes = 0;
      tail.clear();
    }
  }
}
