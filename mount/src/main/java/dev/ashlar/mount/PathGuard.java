package dev.ashlar.mount;

import dev.ashlar.client.CheckedLookup;
import dev.ashlar.client.CheckedOpen;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.mount.fuse.FuseCaller;
import dev.ashlar.mount.fuse.KernelCache;
import dev.ashlar.mount.linux.Errno;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.NodeRequest.Link;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes operations act on the names as they are now, although the kernel caches some. Thread-safe.
 */
@NullMarked
final class PathGuard {
  private static final Logger LOG = LoggerFactory.getLogger(PathGuard.class);

  /** The kernel may wait for a directory that the refused call has locked. */
  private static final long EXPIRY_WAIT_MS = 100;

  private static final int MAX_WAITING_EXPIRIES = 1_024;

  private final PosixFileSystem posix;
  private final Inodes inodes;
  private final CachedNames names;
  private final KernelCache kernel;
  private final Executor expiries =
      new ThreadPoolExecutor(
          0,
          1,
          10,
          TimeUnit.SECONDS,
          new ArrayBlockingQueue<>(MAX_WAITING_EXPIRIES),
          Thread.ofPlatform().daemon().name("mount-name-expiry").factory(),
          new ThreadPoolExecutor.DiscardPolicy());

  PathGuard(PosixFileSystem posix, Inodes inodes, CachedNames names, KernelCache kernel) {
    this.posix = posix;
    this.inodes = inodes;
    this.names = names;
    this.kernel = kernel;
  }

  /**
   * Fails with ESTALE if the kernel may have reached one of the inodes by a name that has changed.
   */
  void check(long... reached) throws AshlarException {
    refuse(posix.staleLinks(linksTo(reached)));
  }

  /** Opens a file, with the check of its path. */
  OpenFile open(long inode, OpenMode mode) throws AshlarException {
    if (mode != OpenMode.READ) {
      check(inode);
      return posix.open(inode, mode);
    }
    CheckedOpen opened;
    try {
      opened = posix.openForReading(inode, linksTo(inode));
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.TIMEOUT && e.code() != ErrorCode.UNAVAILABLE) {
        check(inode); // the name may lead to another file by now
      }
      throw e;
    }
    try {
      refuse(opened.staleLinks());
      return opened.file();
    } catch (Errno stale) {
      opened.file().closeInBackground();
      throw stale;
    }
  }

  private List<Link> linksTo(long... reached) {
    return names.leadingTo(
        Arrays.stream(reached).filter(inode -> !posix.isDelegated(inode)).toArray());
  }

  /**
   * Looks a name up, with the check of its directory. Returns null if it does not exist.
   *
   * <p>If the kernel is revalidating a name that it has, it takes any error as a reason to drop the
   * name and to ask again. Only that second request can refuse the call.
   */
  @Nullable Attr lookup(long directory, String name) throws AshlarException {
    CheckedLookup result = posix.lookup(directory, name, linksTo(directory));
    Attr attr = result.attr();
    if (!names.takeGiven(directory, name)) {
      refuse(result.staleLinks());
    } else if ((attr == null || !attr.isDirectory())
        && names.wouldRefuse(result.staleLinks(), FuseCaller.current().pid())) {
      throw new Errno(
          Errno.ESTALE,
          "path"); // not for a directory, where it would detach mounts; the next step checks again
    }
    return attr;
  }

  private void refuse(List<Link> stale) {
    if (!stale.isEmpty() && names.refuse(stale, FuseCaller.current().pid())) {
      CompletableFuture.runAsync(() -> expire(stale), expiries)
          .completeOnTimeout(null, EXPIRY_WAIT_MS, TimeUnit.MILLISECONDS)
          .join();
      throw new Errno(Errno.ESTALE, "path");
    }
  }

  /**
   * Makes the kernel forget the names that other clients have changed. Called after a lock was
   * granted.
   */
  void expireStaleNames() {
    List<Link> cached = names.all();
    try {
      // Beside a walk of a tree, asking about every name would prolong the lock.
      expire(cached.size() > NodeRequest.MAX_LINKS ? cached : posix.staleLinks(cached));
    } catch (AshlarException e) {
      LOG.debug("Cannot check the cached names, so all expire: {}", e.getMessage());
      expire(cached);
    }
  }

  private void expire(List<Link> links) {
    links.forEach(link -> kernel.expireName(inodes.node(link.parent()), link.name()));
  }
}
