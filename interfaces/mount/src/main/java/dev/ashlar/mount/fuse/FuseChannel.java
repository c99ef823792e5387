package dev.ashlar.mount.fuse;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The open /dev/fuse of one mount, which carries its requests and replies. Thread-safe. */
final class FuseChannel {
  static final int PAGE = 4096;

  static final int MAX_IO_BYTES = 1 << 20;

  static final int OUT_HEADER = 16;

  private static final Logger LOG = LoggerFactory.getLogger(FuseChannel.class);

  private final int fd;

  /** Keeps the descriptor from being closed and reused during a write. */
  private final ReentrantReadWriteLock descriptor = new ReentrantReadWriteLock();

  private volatile boolean disconnected;

  private volatile boolean closed;

  FuseChannel(int fd) {
    this.fd = fd;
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

  /** Whether the kernel has ended the connection. */
  boolean isDisconnected() {
    return disconnected;
  }

  boolean isClosed() {
    return closed;
  }

  void close() {
    descriptor.writeLock().lock();
    try {
      closed = true;
      Libc.close(fd);
    } finally {
      descriptor.writeLock().unlock();
    }
  }
}
