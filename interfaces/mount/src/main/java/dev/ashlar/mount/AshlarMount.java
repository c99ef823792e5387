package dev.ashlar.mount;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.PosixOptions;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.mount.fuse.FuseDevice;
import dev.ashlar.mount.fuse.FuseFileSystem;
import dev.ashlar.mount.linux.KernelMount;
import dev.ashlar.mount.linux.MountOptions;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.message.Attr;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A directory of a cluster, mounted on a local directory and served by this process. */
public final class AshlarMount implements Closeable {
  public static final String SUBTYPE = "ashlar";

  /** The type in the mount table. */
  public static final String TYPE = "fuse." + SUBTYPE;

  private static final Logger LOG = LoggerFactory.getLogger(AshlarMount.class);
  private static final int READERS = 16;

  /** The grace period. Added to the lease term, it always covers a stall of 15 minutes. */
  private static final Duration GRACE = Duration.ofMinutes(15);

  private static final int READ_AHEAD_KIB = 4096;

  private final PosixFileSystem posix;
  private final FuseDevice device;
  private final FuseFileSystem operations;
  private final CacheInvalidator invalidator;
  private final WorkerThread invalidatorThread = new WorkerThread("mount-invalidator");
  private boolean closed;

  private AshlarMount(
      AshlarFileSystem fs,
      long root,
      String remote,
      FuseDevice device,
      Duration timeout,
      boolean writeBack,
      boolean cacheNames) {
    this.device = device;
    posix = new PosixFileSystem(fs, PosixOptions.DEFAULT.withGrace(GRACE).withWriteBack(writeBack));
    TemporaryNodes temporary = new TemporaryNodes(ThreadLocalRandom.current().nextLong());
    Inodes inodes =
        new Inodes(
            root,
            posix,
            cacheNames ? KernelCaching.TTL : Duration.ZERO,
            new LastAttributes(),
            temporary,
            new SnapshotNodes(fs.snapshots()::ownerOf),
            new MovedDirectories(temporary),
            new RecentLookups());
    HandleTable handles = new HandleTable();
    Retry retry = Retry.whileServersAreAway(timeout);
    MountVolumes volumes = new MountVolumes(new VolumeGuard(fs));
    RetriedCalls retried = new RetriedCalls(posix);
    MountXattrs xattrs = new MountXattrs(posix, inodes, handles, new AclExpiry(device));
    Set<FuseFileSystem.Feature> features =
        EnumSet.complementOf(EnumSet.of(FuseFileSystem.Feature.ASYNC_DIRECT_IO));
    if (!cacheNames) {
      features.remove(FuseFileSystem.Feature.READDIRPLUS);
    }
    operations =
        new FuseFileSystem(
            new MountNames(posix, inodes, handles, retried, xattrs, volumes),
            new MountAttributes(fs, posix, inodes, handles, retry, volumes),
            new MountDirectories(posix, inodes, volumes, new DirectoryOffsets()),
            new MountFiles(posix, inodes, handles, retried, xattrs, device, retry, volumes),
            xattrs,
            new MountLocks(posix.locks(), inodes, handles, device),
            ErrorNumbers::of,
            features,
            READERS);
    invalidator =
        new CacheInvalidator(
            posix,
            inodes,
            handles,
            device,
            new WorkingDirectories(inodes.moved(), remote, device.kernelMount().target()));
  }

  /**
   * Returns once the mount is usable. The caller closes {@code fs} after the mount.
   *
   * @param timeout how long requests wait for the cluster; also the master deadline of {@code fs}
   * @param writeBack see {@link PosixOptions#withWriteBack}
   * @param cacheNames whether a path may lead to a file that another client has just replaced
   */
  public static AshlarMount start(
      AshlarFileSystem fs,
      String remote,
      Path target,
      MountOptions options,
      Duration timeout,
      boolean writeBack,
      boolean cacheNames)
      throws IOException {
    prepare(target);
    Attr root = fs.resolve(remote).attr();
    if (!root.isDirectory()) {
      throw new IOException(remote + " is not a directory; only directories can be mounted");
    }
    AshlarMount mount =
        new AshlarMount(
            fs,
            root.inode(),
            Paths.normalize(remote),
            FuseDevice.mount(target, options),
            timeout,
            writeBack,
            cacheNames);
    try {
      mount.serve();
    } catch (IOException | RuntimeException e) {
      mount.close();
      throw e;
    }
    return mount;
  }

  /**
   * Waits until the queued operations of a mount are durable. The mount may belong to another
   * process.
   */
  public static void sync(Path target) throws IOException {
    try {
      Libc.probeXattr(target, MountXattrs.SYNC);
    } catch (Errno e) {
      if (e.number() == Errno.EIO || e.number() == Errno.ENOSPC) {
        throw new IOException(
            "The latest changes below "
                + target
                + " are not durable, and the mount's log says why. If it reports them as lost, they are gone, and the next umount succeeds. Otherwise wait for the cluster, or add --force",
            e);
      }
      // The mount's process has died, belongs to another user, or predates write-back.
    }
  }

  /** Checks the mount point, and removes a mount whose process died. */
  public static void prepare(Path target) throws IOException {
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
    invalidatorThread.repeat(CacheInvalidator.RETRY, invalidator::follow);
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
      invalidatorThread.interrupt();
      try (posix) {
        device.close();
      }
    }
  }
}
