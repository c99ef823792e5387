package dev.ashlar.mount;

import dev.ashlar.mount.fuse.KernelCache;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Expires the kernel's cached ACL of an inode, or its absence, soon after it is read. The kernel
 * has no timeout for ACLs, and keeps them even when a lookup renews the attributes. Thread-safe.
 */
final class AclExpiry {
  /** Delays by 100 ms. With the library's 400 ms of caching, that adds up to {@code Inodes.TTL}. */
  private static final Executor EXPIRY =
      CompletableFuture.delayedExecutor(100, TimeUnit.MILLISECONDS, Runnable::run);

  private final KernelCache kernel;
  private final Set<Long> scheduled = ConcurrentHashMap.newKeySet();

  AclExpiry(KernelCache kernel) {
    this.kernel = kernel;
  }

  /** The kernel does not cache a reply that arrives after the expiry. */
  void schedule(long node) {
    if (scheduled.add(node)) {
      EXPIRY.execute(() -> {
        scheduled.remove(node);
        kernel.invalidateAttributes(node);
      });
    }
  }
}
