package dev.ashlar.mount.fuse;

import dev.ashlar.mount.linux.KernelMount;
import dev.ashlar.mount.linux.MountOptions;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** One mount and its connection to the kernel through /dev/fuse. Thread-safe. */
public final class FuseDevice implements KernelCache, Closeable {
  private static final int NOTIFY_INVAL_INODE = 2;
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  private final KernelMount mount;
  private final FuseChannel channel;

  private volatile @Nullable RequestLoop loop;

  private FuseDevice(KernelMount mount, int fd) {
    this.mount = mount;
    channel = new FuseChannel(fd);
  }

  /** Mounts. Accesses block until {@link #serve} is called. */
  public static FuseDevice mount(Path target, MountOptions options) throws IOException {
    Path real = target.toRealPath();
    int fd = KernelMount.mountFuse(real, options);
    return new FuseDevice(KernelMount.at(real).orElseThrow(), fd);
  }

  /** Returns once the file system is usable. */
  public void serve(FuseFileSystem fs) throws IOException {
    RequestLoop started = new RequestLoop(channel, fs);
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

  @Override
  public void invalidateAttributes(long node) {
    invalidatePages(node, -1);
  }

  @Override
  public void invalidatePages(long node, long fromOffset) {
    channel.send(
        FuseChannel.message(24).putLong(node).putLong(fromOffset).putLong(0),
        NOTIFY_INVAL_INODE,
        0);
  }

  /** Unmounts by force: a copy in another mount namespace would keep the connection alive. */
  @Override
  public synchronized void close() throws IOException {
    if (channel.isClosed()) {
      return;
    }
    // After a disconnect, a new mount may have the same path and device number.
    if (!channel.isDisconnected() && KernelMount.at(mount.target()).equals(Optional.of(mount))) {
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
    channel.close();
  }
}
