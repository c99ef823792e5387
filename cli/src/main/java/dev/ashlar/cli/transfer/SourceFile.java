package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.posix.HoleFinder;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to read a local regular file for put: skips its holes and detects concurrent changes.
 *
 * <p>The file is read up to the size it had when it was opened. If its attributes differ
 * afterwards, a second pass compares checksums to tell an append, rename or chmod from a rewrite.
 */
public final class SourceFile implements AutoCloseable {
  /** Files up to this size are not searched for holes. */
  private static final int SMALL_BYTES = 64 << 10;

  /** Each hole costs the masters an extent. After this many, small holes are stored as zeros. */
  private static final int MAX_SMALL_HOLES = 10_000;

  /** Two changes within one tick of the kernel's clock can have the same time stamp. */
  private static final long CLOCK_TICK_MS = 20;

  private static final int VERIFY_BUFFER_BYTES = 256 << 10;

  /** The attributes of a local file, from a single system call. */
  public record Stat(
      boolean regular,
      Object key,
      long inode,
      int mode,
      long size,
      FileTime modified,
      FileTime changed) {
    public static Stat of(Path path) throws IOException {
      Map<String, Object> values =
          Files.readAttributes(
              path, "unix:isRegularFile,fileKey,ino,mode,size,lastModifiedTime,ctime");
      Function<String, Object> value = name -> Objects.requireNonNull(values.get(name));
      return new Stat(
          (Boolean) value.apply("isRegularFile"),
          value.apply("fileKey"),
          (Long) value.apply("ino"),
          (Integer) value.apply("mode") & 07777,
          (Long) value.apply("size"),
          (FileTime) value.apply("lastModifiedTime"),
          (FileTime) value.apply("ctime"));
    }
  }

  private final Path path;
  private final Stat before;
  private final boolean justChanged;
  private final FileChannel channel;
  private final CRC32C checksum = new CRC32C();
  private final List<DataRange> skipped = new ArrayList<>();

  /** An earlier attempt has copied the bytes before this offset. */
  private long start;

  private HoleFinder holes = HoleFinder.NONE;

  /** Opens a file whose attributes were read just before. */
  SourceFile(Path path, Stat before) throws IOException {
    this.path = path;
    this.before = before;
    justChanged = Math.abs(System.currentTimeMillis() - before.changed.toMillis()) < CLOCK_TICK_MS;
    channel = FileChannel.open(path, StandardOpenOption.READ);
  }

  /** Whether every further change will show in the attributes. */
  boolean isSettled() {
    return !justChanged;
  }

  /**
   * Copies the content that the writer lacks. The caller may commit if this returns.
   *
   * @return whether the file grew meanwhile
   * @throws FailedException if it shrank or was rewritten
   */
  boolean copyTo(FileWriter writer, Progress progress) throws IOException {
    writer.reserve(findDataBytes());
    long end = before.size == 0 ? Long.MAX_VALUE : before.size; // files in /proc report size 0
    CountedSource counted = new CountedSource(channel, progress, checksum);
    start = writer.size();
    progress.bytes(start);
    if (start > 0) { // some files in /proc cannot seek
      channel.position(start);
    }
    long position = start;
    while (position < end) {
      DataRange hole = nextHole(position, end);
      if (hole.offset() > position) {
        position += writer.transferFrom(counted, hole.offset() - position);
      }
      if (position < hole.offset() || hole.length() == 0) {
        break;
      }
      writer.skip(hole.length());
      progress.bytes(hole.length());
      skipped.add(hole);
      position = hole.end();
      channel.position(position);
    }
    return checkForChanges(position);
  }

  /** The size without the holes. Call once. */
  long findDataBytes() throws IOException {
    if (before.size > SMALL_BYTES) {
      holes = HoleFinder.open(path);
    }
    if (currentStat() == null) { // the attributes, content and holes may belong to different files
      throw changed("was replaced");
    }

    long bytes = before.size;
    for (DataRange hole = nextHole(0, before.size);
        hole.length() > 0;
        hole = nextHole(hole.end(), before.size)) {
      bytes -= hole.length();
    }
    return bytes;
  }

  /** The next hole to skip, or an empty range at {@code end}. */
  private DataRange nextHole(long from, long end) {
    long minLength = skipped.size() < MAX_SMALL_HOLES ? 1 : SMALL_BYTES;
    for (long at = from; at < end; ) {
      long start = holes.nextHole(at, end);
      long data = start == end ? end : holes.nextData(start, end);
      if (data - start >= minLength) {
        return new DataRange(start, data - start);
      }
      if (data == start) {
        break; // the end, or a file system that does not report holes reliably
      }
      at = data;
    }
    return new DataRange(end, 0);
  }

  private boolean checkForChanges(long copied) throws IOException {
    Stat after = currentStat();
    if (before.equals(after)) {
      boolean virtualFile = copied != before.size && before.size <= SMALL_BYTES; // /proc, /sys
      if (virtualFile || (copied == before.size && !justChanged)) {
        return false;
      }
    }
    if (copied < before.size || channel.size() < copied) {
      throw changed("shrank");
    }
    boolean sameContent = stillMatches(copied);
    // An append sets the time before the size, so the size is read last.
    boolean grew = channel.size() > before.size;
    boolean written = after != null && !after.modified.equals(before.modified);
    if (!sameContent || (written && !grew)) {
      throw changed("was modified");
    }
    return grew;
  }

  /** Null if the path no longer names the same file. */
  private @Nullable Stat currentStat() throws IOException {
    try {
      Stat now = Stat.of(path);
      return now.key.equals(before.key) ? now : null;
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  private boolean stillMatches(long length) throws IOException {
    CRC32C secondChecksum = new CRC32C();
    Predicate<ByteBuffer> sum =
        bytes -> {
          secondChecksum.update(bytes);
          return true;
        };
    long position = start;
    for (DataRange hole : skipped) {
      if (!read(position, hole.offset(), sum) || !isStillZero(hole)) {
        return false;
      }
      position = hole.end();
    }
    return read(position, length, sum) && secondChecksum.getValue() == checksum.getValue();
  }

  /** Preallocated space is reported as data once it is cached, so such data is compared. */
  private boolean isStillZero(DataRange hole) throws IOException {
    for (long at = holes.nextData(hole.offset(), hole.end()); at < hole.end(); ) {
      long end = holes.nextHole(at + 1, hole.end());
      if (!read(at, end, bytes -> bytes.equals(ByteBuffer.allocate(bytes.remaining())))) {
        return false;
      }
      at = holes.nextData(end, hole.end());
    }
    return true;
  }

  /** Whether the whole range exists and every piece of it is accepted. */
  private boolean read(long from, long end, Predicate<ByteBuffer> accept) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(VERIFY_BUFFER_BYTES, end - from));
    for (long at = from; at < end; at += buffer.limit()) {
      buffer.clear().limit((int) Math.min(buffer.capacity(), end - at));
      if (channel.read(buffer, at) < 0 || !accept.test(buffer.flip())) {
        return false;
      }
    }
    return true;
  }

  private FailedException changed(String change) {
    return new SourceChangedException(
        path
            + " "
            + change
            + " while it was being read, so the destination was left unchanged."
            + " Run the command again when the file is no longer being written");
  }

  @Override
  public void close() throws IOException {
    holes.close();
    channel.close();
  }
}
