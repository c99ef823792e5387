package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.buffer.BufferPool;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FileType;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.GatheringByteChannel;
import java.nio.channels.WritableByteChannel;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Reads one pinned version of a file. Sequential reads share a stream with read-ahead; other reads
 * fetch only their own range. Thread-safe.
 */
public final class StripedReader implements AutoCloseable {
  private static final int BACKOFF_PER_EVICTED_BYTE = 4;
  private static final long MAX_BACKOFF_BYTES = 4 << 20;

  private final ClientServices services;
  private final String name;
  private final Attr attr;
  private final ExtentCache extents;
  private final ExtentCache.Fetcher pages;
  private final ExtentRequest.Pin pin;
  private final ReentrantLock sequential = new ReentrantLock();
  private final BufferPool.Evictable idleStream = this::tryDropStream;
  private @Nullable ContentStream stream;
  private long expectedNext;

  /** The bytes to read without read-ahead after an eviction, so that readers do not thrash. */
  private long backoffBytes;

  private volatile boolean closed;

  /** Reads the version of which {@code first} is the first page. {@code name} is for messages. */
  public StripedReader(
      ClientServices services, String name, ExtentPage first, ExtentCache.Fetcher pages) {
    this.services = services;
    this.name = name;
    this.attr = Objects.requireNonNull(first.attr());
    this.pages = pages;
    this.extents = new ExtentCache(services, this::fetch);
    this.pin = new ExtentRequest.Pin(attr.inode(), attr.version());
    extents.add(first);
    services.keepAlive().pin(pin); // last, or a failure would leave it to be renewed forever
  }

  /** Opens the current version of an inode. */
  public static StripedReader open(ClientServices services, long inode) throws AshlarException {
    return open(
        services,
        "file " + inode,
        ExtentPage.pinned(services.masters(), inode, ExtentCommand.LATEST, 0, ExtentPage.SMALL));
  }

  /** Opens the current version of the file at this path. */
  public static StripedReader open(ClientServices services, String path, boolean followLast)
      throws AshlarException {
    return open(services, path, ExtentPage.open(services.masters(), path, followLast));
  }

  /** Opens the version of a page that was pinned. */
  public static StripedReader open(ClientServices services, String name, ExtentPage first)
      throws AshlarException {
    Attr file = requireFile(name, first);
    return new StripedReader(
        services,
        name,
        first,
        (offset, limit) ->
            ExtentPage.pinned(services.masters(), file.inode(), file.version(), offset, limit));
  }

  private static Attr requireFile(String name, ExtentPage first) throws AshlarException {
    Attr attr = first.attr();
    if (attr == null) {
      throw new AshlarException(ErrorCode.NOT_FOUND, name + " no longer exists");
    }
    if (attr.type() == FileType.FILE) {
      return attr;
    }
    String type =
        attr.type() == FileType.SYMLINK
            ? "symbolic link"
            : attr.type().name().toLowerCase(Locale.ROOT);
    throw new AshlarException(
        attr.isDirectory() ? ErrorCode.IS_DIRECTORY : ErrorCode.INVALID,
        name + " is a " + type + ": it has no content to read");
  }

  private ExtentPage fetch(long offset, int limit) throws AshlarException {
    ExtentPage page =
        Calls.orNull(() -> pages.fetch(offset, limit), ErrorCode.NOT_FOUND, ErrorCode.VERSION_GONE);
    if (page != null && page.version() == attr.version()) {
      return page;
    }
    throw new AshlarException(
        ErrorCode.CONFLICT,
        name + " was changed or removed while it was being read: open it again and start over");
  }

  public Attr attr() {
    return attr;
  }

  public long size() {
    return attr.size();
  }

  public List<ByteRange> dataRanges(long offset, long length, int limit) throws AshlarException {
    checkRange(offset);
    return Ranges.data(
        at -> Ranges.Stretch.of(extents.at(at)), offset, Ranges.end(offset, length, size()), limit);
  }

  public int alignedLength(long offset, int maxLength) throws AshlarException {
    checkRange(offset);
    return maxLength > size() - offset ? maxLength : extents.alignedLength(offset, maxLength);
  }

  public int read(long offset, ByteBuffer target) throws AshlarException {
    checkRange(offset);
    if (!target.hasRemaining()) {
      return 0;
    }
    if (offset >= size()) {
      return -1;
    }
    int count = (int) Math.min(target.remaining(), size() - offset);
    if (!tryContinue(offset, count, target)) {
      try (ContentStream once =
          new ContentStream(services, extents, name, offset, offset + count, count)) {
        once.copyTo(target, count);
      }
    }
    return count;
  }

  /** Fills each target up to the end of the file. After a failure, none has advanced. */
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    ScatterRead all = new ScatterRead();
    int[] counts = new int[offsets.length];
    for (int i = 0; i < offsets.length; i++) {
      checkRange(offsets[i]);
      counts[i] = Math.clamp(size() - offsets[i], 0, targets[i].remaining());
      all.add(extents, offsets[i], targets[i].slice(targets[i].position(), counts[i]));
    }
    all.run(services, name);
    for (int i = 0; i < targets.length; i++) {
      targets[i].position(targets[i].position() + counts[i]);
    }
  }

  /**
   * Reads from the read-ahead stream, unless it is busy, was just evicted, or the last read ended
   * elsewhere.
   */
  private boolean tryContinue(long offset, int count, ByteBuffer target) throws AshlarException {
    if (!sequential.tryLock()) {
      return false;
    }
    services.readAhead().removeIdle(idleStream);
    boolean keepStream = false;
    try {
      checkRange(offset); // a stream opened after close would never be released
      boolean continues = expectedNext == offset && backoffBytes < count;
      backoffBytes = Math.max(0, backoffBytes - count);
      expectedNext = offset + count;
      if (continues) {
        if (stream == null) {
          stream = new ContentStream(services, extents, name, offset, size(), count);
        }
        stream.copyTo(target, count);
        keepStream = expectedNext < size();
      }
      return continues;
    } finally {
      if (keepStream) {
        services.readAhead().addIdle(idleStream);
      } else {
        dropStream();
      }
      sequential.unlock();
    }
  }

  public long transferTo(long offset, long length, WritableByteChannel target) throws IOException {
    checkRange(offset);
    long end = Ranges.end(offset, Math.max(0, length), size());
    long total = 0;
    try (ContentStream all =
        new ContentStream(services, extents, name, offset, end, Long.MAX_VALUE)) {
      while (all.position() < end) {
        total += write(all.next(Long.MAX_VALUE), target);
      }
    }
    return total;
  }

  private static long write(List<ByteBuffer> views, WritableByteChannel target) throws IOException {
    ByteBuffer[] buffers = views.toArray(new ByteBuffer[0]);
    long total = 0;
    for (int first = 0; first < buffers.length; first++) {
      while (buffers[first].hasRemaining()) {
        total +=
            target instanceof GatheringByteChannel gathering
                ? gathering.write(buffers, first, buffers.length - first)
                : target.write(buffers[first]);
      }
    }
    return total;
  }

  private void checkRange(long offset) throws AshlarException {
    if (closed) {
      throw new AshlarException(ErrorCode.INVALID, name + " is closed: open it again to read it");
    }
    if (offset < 0) {
      throw new AshlarException(
          ErrorCode.INVALID, "There are no bytes at offset " + offset + " of " + name);
    }
  }

  private boolean tryDropStream() {
    if (!sequential.tryLock()) {
      return false;
    }
    try {
      if (stream != null) {
        backoffBytes =
            Math.min(MAX_BACKOFF_BYTES, BACKOFF_PER_EVICTED_BYTE * stream.prefetchedBytes());
      }
      dropStream();
      return true;
    } finally {
      sequential.unlock();
    }
  }

  private void dropStream() {
    if (stream != null) {
      services.readAhead().removeIdle(idleStream);
      stream.close();
      stream = null;
    }
  }

  @Override
  public void close() {
    sequential.lock();
    try {
      if (!closed) {
        closed = true;
        services.keepAlive().unpin(pin);
        dropStream();
        extents.close();
      }
    } finally {
      sequential.unlock();
    }
  }
}
