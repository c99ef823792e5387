package dev.ashlar.mount;

import dev.ashlar.protocol.FileNames;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The names that an open directory has returned, so that seekdir(3) can continue after one that has
 * been removed. A record is a length byte and the name. Beyond 1 MiB, the records move to a
 * temporary file. Not thread-safe.
 */
final class ListedNames implements Closeable {
  private static final int MAX_MEMORY_BYTES = 1 << 20;

  /** The records after those in the file. */
  private ByteBuffer tail = ByteBuffer.allocate(0);

  private @Nullable RandomAccessFile file;
  private long fileBytes;

  private byte[] last = {};

  /** Names are listed in ascending order, so a repeated pass adds nothing. */
  void add(String name) throws IOException {
    byte[] bytes = FileNames.toBytes(name);
    if (Arrays.compareUnsigned(bytes, last) <= 0) {
      return;
    }
    int needed = 1 + bytes.length;
    if (tail.position() + needed > MAX_MEMORY_BYTES) {
      spill();
    }
    if (tail.remaining() < needed) {
      tail = ByteBuffer.allocate(2 * (tail.position() + needed)).put(tail.flip());
    }
    tail.put((byte) bytes.length).put(bytes);
    last = bytes;
  }

  @Nullable String find(Predicate<String> wanted) throws IOException {
    for (long position = 0; position < fileBytes + tail.position(); ) {
      int length = Byte.toUnsignedInt(read(position, 1)[0]);
      String name = FileNames.fromBytes(read(position + 1, length));
      if (wanted.test(name)) {
        return name;
      }
      position += 1 + length;
    }
    return null;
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

  /** Drops the names. More may be added afterwards. */
  @Override
  public void close() throws IOException {
    try (var _ = file) {
      file = null;
      fileBytes = 0;
      last = new byte[0];
      tail.clear();
    }
  }
}
