package dev.ashlar.mount;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.mount.fuse.FuseDevice;
import dev.ashlar.mount.fuse.FuseFileSystem;
import dev.ashlar.mount.linux.Errno;
import dev.ashlar.mount.linux.KernelMount;
import dev.ashlar.mount.linux.MountOptions;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.message.Attr;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A directory of a cluster, mounted on a local directory and served by this process. */
public final class AshlarMount implements Closeable {
  public static final String SUBTYPE = "ashlar";

  /** The type in the mount table. */
  public static final String TYPE = "fuse." + SUBTYPE;

  private static final Logger LOG = LoggerFactory.getLogger(AshlarMount.class);
  private static final int READERS = 16;
  private static final int READ_AHEAD_KIB = 4096;

  private final PosixFileSystem posix;
  private final FuseDevice device;
  private final FuseFileSystem operations;
  private final Thread invalidator;
  private boolean closed;

  private AshlarMount(AshlarFileSystem fs, Inodes inodes, FuseDevice device, Duration timeout) {
    this.device = device;
    posix = new PosixFileSystem(fs);
    HandleTable handles = new HandleTable();
    OutageRetry retry = new OutageRetry(timeout);
    MountVolumes volumes = new MountVolumes(new VolumeGuard(fs));
    operations =
        new FuseFileSystem(
            new MountNames(fs, posix, inodes, volumes),
            new MountAttributes(fs, posix, inodes, handles, retry, volumes),
            node -> new DirectoryCursor(fs, posix, inodes, volumes, node),
            new MountFiles(posix, inodes, handles, device, retry, volumes),
            new MountXattrs(fs, inodes),
            new MountLocks(posix.locks(), inodes, handles, device, timeout),
            ErrorNumbers::of,
            EnumSet.complementOf(EnumSet.of(FuseFileSystem.Feature.ASYNC_DIRECT_IO)),
            READERS);
    invalidator =
        Thread.ofPlatform()
            .daemon()
            .name("mount-invalidator")
            .unstarted(new CacheInvalidator(posix, inodes, handles, device));
  }

  /**
   * Returns once the mount is usable. The caller closes {@code fs} after the mount.
   *
   * @param timeout how long requests wait for the cluster; also the master deadline of {@code fs}
   */
  public static AshlarMount start(
      AshlarFileSystem fs, String remote, Path target, MountOptions options, Duration timeout)
      throws IOException {
    prepare(target);
    Attr root = fs.resolve(remote).attr();
    if (!root.isDirectory()) {
      throw new IOException(remote + " is not a directory; only directories can be mounted");
    }
    if (!options.flags().contains(MountOptions.Flag.RO)
        && fs.featureLevel() < FeatureLevel.EXTENTS) {
      throw new IOException(
          "A writable mount needs feature level 2: run 'ashlar upgrade', or add --read-only");
    }
    AshlarMount mount =
        new AshlarMount(fs, new Inodes(root.inode()), FuseDevice.mount(target, options), timeout);
    try {
      mount.serve();
    } catch (IOException | RuntimeException e) {
      mount.close();
      throw e;
    }
    return mount;
  }

  /** Removes a mount whose process died. */
  private static void prepare(Path target) throws IOException {
    KernelMount existing = KernelMount.at(target).orElse(null);
    if (existing != null && existing.type().equals(TYPE)) {
      if (!existing.isDead()) {
        throw new IOException(target + " is already mounted; run 'ashlar umount' first");
      }
      existing.unmount(true);
    }
    if (!Files.isDirectory(target)) {
      throw new IOException("The mount point " + target + " is not a directory; create it first");
    }
  }

  private void serve() throws IOException {
    device.serve(operations);
    invalidator.start();
    try {
      device.kernelMount().setReadAhead(READ_AHEAD_KIB);
    } catch (IOException e) {
      LOG.info("Keeping the kernel's default read-ahead: cannot write {}", e.getMessage());
    }
  }

  /**
   * Reports each later request. Errors that are ordinary answers, like ENOENT, count as "other".
   */
  public void observe(OperationObserver observer) {
    device.observe((opcode, nanos, bytes, errno) ->
        observer.completed(
            opcode,
            nanos,
            bytes,
            switch (errno) {
              case 0 -> "";
              case Errno.EIO -> "EIO";
              case Errno.ENOSPC -> "ENOSPC";
              default -> "other";
            }));
  }

  public void awaitUnmount() throws InterruptedException {
    device.awaitUnmount();
  }

  /** Unmounts even if files are open, then publishes their buffered writes. */
  @Override
  public synchronized void close() throws IOException {
    if (!closed) {
      closed = true;
      invalidator.interrupt();
      try (posix) {
        device.close();
      }
    }
  }
}
