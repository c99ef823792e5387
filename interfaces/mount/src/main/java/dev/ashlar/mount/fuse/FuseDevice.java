package dev.ashlar.mount.fuse;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.mount.linux.KernelMount;
import dev.ashlar.mount.linux.MountOptions;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One mount and its connection to the kernel through /dev/fuse. Thread-safe. */
public final class FuseDevice implements KernelCache, Closeable {
  static final int PAGE = 4096;
  static final int MAX_IO_BYTES = 1 << 20;
  static final int OUT_HEADER = 16;
  private static final Logger LOG = LoggerFactory.getLogger(FuseDevice.class);
  private static final int NOTIFY_INVAL_INODE = 2;
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  private final KernelMount mount;
  private final int fd;

  /** Keeps the descriptor from being closed and reused during a write. */
  private final ReentrantReadWriteLock descriptor = new ReentrantReadWriteLock();

  private volatile @Nullable RequestLoop loop;
  private volatile boolean disconnected;
  private volatile boolean closed;

  private FuseDevice(KernelMount mount, int fd) {
    this.mount = mount;
    this.fd = fd;
  }

  /** Mounts. Accesses block until {@link #serve} is called. */
  public static FuseDevice mount(Path target, MountOptions options) throws IOException {
    Path real = target.toRealPath();
    int fd = KernelMount.mountFuse(real, options);
    return new FuseDevice(KernelMount.at(real).orElseThrow(), fd);
  }

  /** Returns once the file system is usable. */
  public void serve(FuseFileSystem fs) throws IOException {
    RequestLoop started = new RequestLoop(this, fs);
    loop = started;
    started.start();
  }

  /** Reports each later request. To be called after {@link #serve}. */
  public void observe(FuseObserver observer) {
    Objects.requireNonNull(loop).observe(observer);
  }

  public KernelMount kernelMount() {
    return mount;
  }

  public void awaitUnmount() throws InterruptedException {
    Objects.requireNonNull(loop).awaitEnd();
  }

  /** The next request, or null at the end of the mount. */
  @Nullable FuseRequest receive(MemorySegment buffer) {
    while (true) {
      try {
        return new FuseRequest(buffer.asSlice(0, Libc.read(fd, buffer)));
      } catch (Errno e) {
        switch (e.number()) {
          case Errno.EINTR, Errno.EAGAIN, Errno.ENOENT -> {} // the request was withdrawn
          default -> {
            disconnected = true;
            return null;
          }
        }
      }
    }
  }

  /** A buffer for {@link #send}, positioned after the header. */
  static ByteBuffer message(int bodyBytes) {
    return ByteBuffer.allocateDirect(OUT_HEADER + bodyBytes)
        .order(ByteOrder.nativeOrder())
        .position(OUT_HEADER);
  }

  void fail(FuseRequest request, int error) {
    send(message(0), -error, request.unique());
  }

  void send(ByteBuffer message, int code, long unique) {
    message.putInt(0, message.position()).putInt(4, code).putLong(8, unique).flip();
    descriptor.readLock().lock();
    try {
      if (!closed) {
        Libc.write(fd, MemorySegment.ofBuffer(message));
      }
    } catch (Errno e) {
      if (e.number() != Errno.ENOENT && e.number() != Errno.ENOTDIR && !Libc.hasFailed(fd)) {
        LOG.warn("The kernel refused a message with code {}: {}", code, e.getMessage());
      }
    } finally {
      descriptor.readLock().unlock();
    }
  }

  @Override
  public void invalidateAttributes(long node) {
    invalidatePages(node, -1);
  }

  @Override
  public void invalidatePages(long node, long fromOffset) {
    send(message(24).putLong(node).putLong(fromOffset).putLong(0), NOTIFY_INVAL_INODE, 0);
  }

  /** Unmounts by force: a copy in another mount namespace would keep the connection alive. */
  @Override
  public synchronized void close() throws IOException {
    if (closed) {
      return;
    }
    // After a disconnect, a new mount may have the same path and device number.
    if (!disconnected && KernelMount.at(mount.target()).equals(Optional.of(mount))) {
      mount.unmount(true);
    }
    try {
      RequestLoop running = loop;
      if (running != null && !running.stop(STOP_TIMEOUT)) {
        throw new IOException("The mount on " + mount.target() + " is still in use");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted while unmounting " + mount.target(), e);
    }
    descriptor.writeLock().lock();
    try {
      closed = true;
      Libc.close(fd);
    } finally {
      descriptor.writeLock().unlock();
    }
  }
}
