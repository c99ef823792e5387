package dev.ashlar.client.nio;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.DSYNC;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.SYNC;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.ashlar.client.FileLocks;
import dev.ashlar.client.OpenFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.FileLockInterruptionException;
import java.nio.channels.NonReadableChannelException;
import java.nio.channels.NonWritableChannelException;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.OpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A channel on a file or a directory. Calls that use the position take turns; others do not. */
final class ClusterFileChannel extends FileChannel {
  private static final int TRANSFER_BYTES = 1 << 20;

  /** How often a thread that waits for a lock checks whether the channel was closed. */
  private static final Duration LOCK_WAIT = Duration.ofSeconds(1);

  private final ClusterPath path;
  private final Attr attr;

  /** Null for a directory, which programs open to force it. */
  private final @Nullable OpenFile file;

  private final Set<OpenOption> options;
  private final Object positionLock = new Object();
  private long position;
  private volatile boolean interruptible = true;

  ClusterFileChannel(
      ClusterPath path, Attr attr, @Nullable OpenFile file, Set<OpenOption> options) {
    this.path = path;
    this.attr = attr;
    this.file = file;
    this.options = options;
  }

  /** The attributes at the time of opening. */
  Attr attr() {
    return attr;
  }

  private OpenFile file() throws IOException {
    if (file == null) {
      throw new IOException(path + ": Is a directory");
    }
    return file;
  }

  /** The streams of the default file system, and {@code Files.readAllBytes}, ignore interrupts. */
  ClusterFileChannel ignoreInterrupts() {
    interruptible = false;
    return this;
  }

  private <T> T io(Calls.Call<T, IOException> call) throws IOException {
    return io(interruptible, call);
  }

  /** Runs a call that is safe to repeat. An interrupt closes the channel, or else is ignored. */
  private <T> T io(boolean closeOnInterrupt, Calls.Call<T, IOException> call) throws IOException {
    check();
    closeIfInterrupted(closeOnInterrupt);
    Calls.Call<T, IOException> retried =
        () ->
            path.connection()
                .retry()
                .call(() -> {
                  if (!isOpen()) {
                    throw new AsynchronousCloseException();
                  }
                  return call.run();
                });
    try {
      return closeOnInterrupt ? retried.run() : Uninterruptible.repeatable(retried);
    } catch (AshlarException e) {
      closeIfInterrupted(closeOnInterrupt);
      throw isOpen() ? Errors.translate(path, e) : new AsynchronousCloseException();
    }
  }

  private void closeIfInterrupted(boolean enabled) throws IOException {
    if (enabled && Thread.currentThread().isInterrupted()) {
      close();
      throw new ClosedByInterruptException();
    }
  }

  private void check(long... amounts) throws ClosedChannelException {
    if (!isOpen()) {
      throw new ClosedChannelException();
    }
    for (long amount : amounts) {
      if (amount < 0) {
        throw new IllegalArgumentException("Position or size out of range: " + amount);
      }
    }
  }

  private void require(OpenOption access, long... amounts) throws ClosedChannelException {
    check(amounts);
    if (!options.contains(access)) {
      throw access == READ ? new NonReadableChannelException() : new NonWritableChannelException();
    }
  }

  @Override
  public int read(ByteBuffer target, long offset) throws IOException {
    require(READ, offset);
    if (target.isReadOnly()) {
      throw new IllegalArgumentException("Read-only buffer");
    }
    return io(() -> target.hasRemaining() ? file().read(offset, target) : 0);
  }

  @Override
  public int read(ByteBuffer target) throws IOException {
    synchronized (positionLock) {
      int count = read(target, position);
      position += Math.max(0, count);
      return count;
    }
  }

  @Override
  public long read(ByteBuffer[] targets, int offset, int length) throws IOException {
    require(READ);
    synchronized (positionLock) {
      long total = 0;
      for (ByteBuffer target : range(targets, offset, length)) {
        total += Math.max(0, read(target));
        if (target.hasRemaining()) {
          return total == 0 ? -1 : total;
        }
      }
      return total;
    }
  }

  @Override
  public int write(ByteBuffer source, long offset) throws IOException {
    require(WRITE, offset);
    int start = source.position();
    int count = source.remaining();
    if (count == 0) {
      closeIfInterrupted(interruptible);
    } else if (options.contains(APPEND)) {
      var _ = io(() -> file().append(source));
    } else {
      var _ = io(() -> file().write(offset + source.position() - start, source));
    }
    if (options.contains(SYNC) || options.contains(DSYNC)) {
      force(true);
    }
    return count;
  }

  @Override
  public int write(ByteBuffer source) throws IOException {
    synchronized (positionLock) {
      int start = source.position();
      try {
        return write(source, position);
      } finally {
        position += source.position() - start;
      }
    }
  }

  @Override
  public long write(ByteBuffer[] sources, int offset, int length) throws IOException {
    require(WRITE);
    synchronized (positionLock) {
      long total = 0;
      for (ByteBuffer source : range(sources, offset, length)) {
        total += write(source);
      }
      return total;
    }
  }

  private static List<ByteBuffer> range(ByteBuffer[] buffers, int offset, int length) {
    Objects.checkFromIndexSize(offset, length, buffers.length);
    return Arrays.asList(buffers).subList(offset, offset + length);
  }

  @Override
  public long position() throws IOException {
    check();
    closeIfInterrupted(interruptible);
    synchronized (positionLock) {
      return options.contains(APPEND) ? size() : position;
    }
  }

  @Override
  public FileChannel position(long newPosition) throws IOException {
    check(newPosition);
    closeIfInterrupted(interruptible);
    synchronized (positionLock) {
      position = newPosition;
    }
    return this;
  }

  @Override
  public long size() throws IOException {
    return io(() -> file == null ? attr.size() : file.size());
  }

  @Override
  public FileChannel truncate(long size) throws IOException {
    require(WRITE, size);
    synchronized (positionLock) {
      if (size < io(file()::refresh).size()) {
        var _ = io(() -> file().truncate(size));
      }
      position = Math.min(position, size);
    }
    return this;
  }

  @Override
  public void force(boolean metaData) throws IOException {
    // The entries of a directory are durable as soon as they change.
    Calls.Call<Boolean, IOException> force = file == null ? () -> true : Calls.asCall(file::force);
    if (interruptible) {
      var _ = io(force);
    } else { // a repetition could hide a loss of writes, which is reported only once
      var _ = Uninterruptible.call(() -> io(force));
    }
  }

  @Override
  public long transferTo(long offset, long count, WritableByteChannel target) throws IOException {
    require(READ, offset, count);
    long wanted = Math.clamp(size() - offset, 0, count);
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(wanted, TRANSFER_BYTES));
    long done = 0;
    while (done < wanted && read(room(buffer, wanted - done), offset + done) > 0) {
      done += target.write(buffer.flip());
      if (buffer.hasRemaining()) {
        break;
      }
    }
    return done;
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long offset, long count) throws IOException {
    require(WRITE, offset, count);
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(count, TRANSFER_BYTES));
    long done = 0;
    while (done < count && source.read(room(buffer, count - done)) > 0) {
      done += write(buffer.flip(), offset + done);
    }
    return done;
  }

  private static ByteBuffer room(ByteBuffer buffer, long limit) {
    return buffer.clear().limit((int) Math.min(buffer.capacity(), limit));
  }

  @Override
  public MappedByteBuffer map(MapMode mode, long offset, long size) {
    throw Errors.unsupported(
        "memory mapping of "
            + path
            + ": use a mount, or read the channel (NIOFSDirectory in Lucene)");
  }

  @Override
  public MemorySegment map(MapMode mode, long offset, long size, Arena arena) {
    return MemorySegment.ofBuffer(map(mode, offset, size));
  }

  @Override
  public FileLock lock(long offset, long size, boolean shared) throws IOException {
    require(shared ? READ : WRITE);
    try {
      return Objects.requireNonNull(acquire(offset, size, shared, true));
    } catch (ClosedByInterruptException e) {
      throw new FileLockInterruptionException();
    }
  }

  @Override
  public @Nullable FileLock tryLock(long offset, long size, boolean shared) throws IOException {
    require(shared ? READ : WRITE);
    return acquire(offset, size, shared, false);
  }

  private @Nullable FileLock acquire(long start, long size, boolean shared, boolean wait)
      throws IOException {
    long length = size == 0 ? FileLocks.END - start : size;
    ChannelLocks.RangeLock lock =
        path.connection().locks().reserve(this, attr, start, length, shared);
    boolean granted = false;
    try {
      do {
        granted = io(wait, () -> lock.tryAcquire(wait ? LOCK_WAIT : Duration.ZERO));
        if (!isOpen()) {
          lock.unlock();
          throw new AsynchronousCloseException();
        }
      } while (wait && !granted);
      return granted ? lock : null;
    } finally {
      if (!granted) {
        lock.abandon();
      }
    }
  }

  @Override
  protected void implCloseChannel() throws IOException {

    List<Closeable> steps = new ArrayList<>(path.connection().locks().releasesFor(this));
    if (file != null) {
      steps.addFirst(() -> flushAndClose(file));
    }
    try {
      Uninterruptible.run(() -> ClusterConnection.closeAll(steps));
    } catch (AshlarException e) {
      throw Errors.translate(path, e);
    } finally {
      path.connection().untrack(this);
    }
  }

  private void flushAndClose(OpenFile open) throws AshlarException {
    try {
      if (options.contains(WRITE)) {
        path.connection().retry().run(open::flush);
      }
    } catch (AshlarException e) {
      open.closeInBackground();
      throw e;
    }
    open.close();
  }
}
