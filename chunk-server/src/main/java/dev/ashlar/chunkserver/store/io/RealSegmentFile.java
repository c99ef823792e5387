package dev.ashlar.chunkserver.store.io;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.storage.WriteTuning;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A segment file in the real file system, opened lazily. Reads use a separate channel, because an
 * interrupted reader closes its channel, which the writer must not mistake for a disk failure.
 * {@link IdleReadChannels} closes idle read channels, and they are reopened on demand.
 *
 * <p>Writes use direct I/O if the file system supports both that and preallocation. Preallocation
 * is required because the bytes are buffered first, and at flush time it is too late to reject a
 * write for lack of space.
 */
public final class RealSegmentFile implements SegmentFile, IdleReadChannels.Reader {
  private static final Logger LOG = LoggerFactory.getLogger(RealSegmentFile.class);

  private final Path path;
  private final SegmentFileSystem fileSystem;

  /** Space is preallocated in steps of this many bytes, as long as they fit. */
  public static final long RESERVE = 4 << 20;

  /** With less free space than this, none of it is spent on zeros. */
  private static final long ZEROS_FREE_BYTES = 128 << 20;

  private final ZeroAhead zeros = new ZeroAhead();
  private @Nullable FileChannel writer;
  private @Nullable DirectAppender appender;
  private boolean decided;
  private long reserved;

  /** The zeros that the file was created with, while an appender can use them. */
  private long spareBytes;

  /** Guards changes of the next three. It is held while a file is opened, which may hang. */
  private final ReentrantLock opening = new ReentrantLock();

  private volatile @Nullable CachedReads cached;
  private @Nullable FileChannel reader;
  private volatile boolean closed;
  private final AtomicInteger users = new AtomicInteger();

  RealSegmentFile(Path path, SegmentFileSystem fileSystem) {
    this.path = path;
    this.fileSystem = fileSystem;
  }

  /**
   * Creates the file.
   *
   * @param zeroBytes the size of the spare that has just got its name; 0 if it does not exist
   */
  void create(long zeroBytes) throws IOException {
    spareBytes = zeroBytes;
    if (zeroBytes > 0) {
      return;
    }
    try {
      writer =
          LinuxFiles.open(
              path,
              StandardOpenOption.READ,
              StandardOpenOption.WRITE,
              StandardOpenOption.CREATE_NEW);
    } catch (AshlarException e) {
      throw e;
    } catch (IOException e) {
      throw translated(e, 4096);
    }
  }

  @Override
  public long size() throws IOException {
    return Files.size(path);
  }

  @Override
  public long allocated() throws IOException {
    long size = size();
    if (!fileSystem.holesFreeSpace()) {
      return size;
    }
    size = appender == null ? size : Math.min(size, appender.end());
    long behind = Math.max(0, reserved - (size + 4095) / 4096 * 4096);
    return Math.max(0, LinuxFiles.allocated(path, size + behind) - behind);
  }

  @Override
  public void write(long position, ByteBuffer... parts) throws IOException {
    long left = SegmentFile.remaining(parts);
    if (!decided) {
      decided = true;
      reserved = Math.max(position, spareBytes); // earlier ranges may have been punched out
      appender = fileSystem.direct() ? openAppender(position + left) : null;
      if (appender == null && spareBytes > 0) {
        truncate(position); // only an appender removes the zeros when the segment ends
        spareBytes = 0;
      }
    }
    DirectAppender direct = appender;
    if (direct != null) {
      reserve(position + left);
      direct.append(position, parts);
      return;
    }
    FileChannel channel = writer();
    try {
      channel.position(position);
      while (left > 0) {
        left -= channel.write(parts);
      }
    } catch (IOException e) {
      throw translated(e, left);
    }
  }

  /** Returns null if this file system needs buffered writes. */
  private @Nullable DirectAppender openAppender(long end) throws IOException {
    try {
      if (reserve(end)) {
        return DirectAppender.open(path, fileSystem.memory(), spareBytes);
      }
    } catch (UnsupportedOperationException | FileSystemException e) {
      // Some file systems reject O_DIRECT. A broken one will fail the buffered write too.
      LOG.debug("No direct writing to {}", path, e);
    }
    fileSystem.notDirect();
    return null;
  }

  /**
   * Preallocates the file up to {@code end}, so that accepted bytes can be written later. Returns
   * false if the file system does not support preallocation.
   */
  private boolean reserve(long end) throws IOException {
    if (end <= reserved) {
      return true;
    }
    for (long step : new long[] {RESERVE, DirectAppender.PAGE}) { // compaction needs the last MiB
      long to = Math.ceilDiv(end, step) * step;
      switch (LinuxFiles.reserve(path, reserved, to - reserved)) {
        case DONE -> {
          reserved = to;
          return true;
        }
        case UNABLE -> {
          return false;
        }
        case FULL -> {}
      }
    }
    throw new NoSpaceException("The file system of " + path + " is full");
  }

  /**
   * Detects a full file system. Java's exception has no errno and may be localized, so the free
   * space is checked too.
   */
  private IOException translated(IOException e, long wanted) throws IOException {
    String text = String.valueOf(e.getMessage()).toLowerCase(Locale.ROOT);
    boolean full =
        text.contains("no space left")
            || text.contains("quota exceeded")
            || fileSystem.usableBytes() < wanted + (1 << 20);
    return full ? new NoSpaceException("The file system of " + path + " is full", e) : e;
  }

  @Override
  public int read(ByteBuffer into, long position) throws IOException {
    int start = into.position();
    while (true) {
      FileChannel channel = reader(false);
      try {
        while (into.hasRemaining()
            && channel.read(into, position + into.position() - start) >= 0) {}
        return into.position() - start;
      } catch (ClosedChannelException e) {
        // Another reader's interrupt closed the shared channel, so retry with a new one.
        if (Thread.currentThread().isInterrupted()) {
          throw e;
        }
      } finally {
        release();
      }
    }
  }

  @Override
  public void flush() throws IOException {
    DirectAppender direct = appender;
    if (direct != null) {
      direct.flush();
    }
  }

  @Override
  public void sync() throws IOException {
    DirectAppender direct = appender;
    if (direct != null) {
      sync(direct);
    } else {
      writer().force(false);
    }
  }

  private void sync(DirectAppender direct) throws IOException {
    long filled = direct.filled();
    long size = zeros.beforeSync(direct.end(), filled, System.currentTimeMillis());
    if (size > filled
        && WriteTuning.ZERO_AHEAD.isOn()
        && fileSystem.overwritesInPlace()
        && fileSystem.usableBytes() > ZEROS_FREE_BYTES) {
      direct.fillTo(tryReserve(size) ? size : 0);
      WriteTuning.ZERO_AHEAD.count(direct.filled() - filled);
    }
    direct.flush();
    long startNs = System.nanoTime();
    direct.sync();
    if (direct.filled() > filled) {
      zeros.grew(System.nanoTime() - startNs);
    }
  }

  private boolean tryReserve(long end) throws IOException {
    try {
      return reserve(end);
    } catch (NoSpaceException | AshlarException e) {
      return false; // no space or no descriptor, which the sync does not need
    }
  }

  @Override
  public void truncate(long size) throws IOException {
    DirectAppender direct = appender;
    if (direct != null) {
      direct.truncate(size);
    } else {
      writer().truncate(size);
    }
    reserved = Math.min(reserved, size);
  }

  @Override
  public boolean isPrefilled() {
    return appender != null && appender.end() < spareBytes;
  }

  @Override
  public boolean punch(long position, long length) throws IOException {
    return LinuxFiles.punch(path, position, length);
  }

  @Override
  public void evictFromCache(long position, long length) throws IOException {
    LinuxFiles.evictFromCache(path, position, length);
  }

  @Override
  public FileChannel channel() throws IOException {
    return reader(true);
  }

  private FileChannel reader(boolean withCachedReads) throws IOException {
    opening.lock();
    try {
      if (closed) {
        throw new ClosedChannelException();
      }
      FileChannel channel = reader;
      if (channel == null || !channel.isOpen()) {
        channel = LinuxFiles.open(path, StandardOpenOption.READ);
        reader = channel;
      }
      if (withCachedReads && cached == null) {
        cached = CachedReads.open(path); // a segment that was read once is likely to be read again
      }
      users.incrementAndGet();
      return channel;
    } finally {
      opening.unlock();
    }
  }

  /** Never waits for a lock, because event loops call it. */
  @Override
  public void release() {
    if (users.decrementAndGet() == 0 && !closed) {
      fileSystem.readers().unused(this);
    }
  }

  @Override
  public void closeUnused() {
    if (opening.tryLock()) {
      try {
        if (users.get() == 0) {
          closeReader();
        }
      } finally {
        opening.unlock();
      }
    }
  }

  private void closeReader() {
    FileChannel channel = reader;
    reader = null;
    endCached();
    try (channel) {
    } catch (IOException e) {
      LOG.debug("Closing {} after reading failed", path, e);
    }
  }

  private void endCached() {
    CachedReads reads = cached;
    cached = null;
    if (reads != null) {
      reads.close();
    }
  }

  @Override
  public boolean readCached(ByteBuffer into, long position) {
    CachedReads reads = cached;
    return reads != null && reads.read(into, position);
  }

  @Override
  public boolean readUncached(ByteBuffer into, long position) {
    boolean aligned =
        position % DirectAppender.PAGE == 0
            && into.remaining() % DirectAppender.PAGE == 0
            && into.alignmentOffset(into.position(), DirectAppender.PAGE) == 0;
    if (!fileSystem.direct() || (!aligned && into.remaining() >= DirectAppender.UNCOPIED_BYTES)) {
      return false;
    }
    try (FileChannel direct = FileChannel.open(path, StandardOpenOption.READ, DirectOption.get())) {
      if (aligned) {
        direct.read(into, position);
      } else {
        readPagesAround(direct, into, position);
      }
      return !into.hasRemaining();
    } catch (IOException | UnsupportedOperationException e) {
      LOG.debug("Cannot read {} with direct I/O", path, e);
      return false;
    }
  }

  /** Serves the small end of a large block, which is stored without alignment. */
  private static void readPagesAround(FileChannel direct, ByteBuffer into, long position)
      throws IOException {
    int page = DirectAppender.PAGE;
    int skipped = (int) (position % page);
    int end = skipped + into.remaining();
    try (Arena arena = Arena.ofConfined()) {
      ByteBuffer pages = arena.allocate((long) Math.ceilDiv(end, page) * page, page).asByteBuffer();
      if (direct.read(pages, position - skipped) >= end) {
        into.put(pages.slice(skipped, end - skipped));
      }
    }
  }

  private FileChannel writer() throws IOException {
    FileChannel channel = writer;
    if (channel == null) {
      channel = LinuxFiles.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE);
      writer = channel;
    }
    return channel;
  }

  @Override
  public void endWriting() throws IOException {
    DirectAppender direct = appender;
    appender = null;
    decided = false;
    spareBytes = 0;
    try (FileChannel _ = writer) {
      writer = null;
      if (direct != null) {
        direct.close();
      }
      releasePreallocation();
    }
  }

  private void releasePreallocation() throws IOException {
    long size = size();
    if (reserved > size) {
      LinuxFiles.releasePreallocation(path, size);
    }
    reserved = 0;
  }

  @Override
  public void close() throws IOException {
    opening.lock();
    try {
      closed = true;
      closeReader();
    } finally {
      opening.unlock();
    }
    fileSystem.readers().remove(this);
    endWriting();
  }
}
