package dev.ashlar.mount;

import dev.ashlar.mount.fuse.KernelCache;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Makes the kernel forget each ACL, or its absence, soon after reading it. ACLs have no time to
 * live there, and a lookup under a new name renews the attributes but keeps the ACL. Thread-safe.
 */
final class AclExpiry {
  /** Delays by 100 ms. With the library's 400 ms of caching, that adds up to {@link Inodes#TTL}. */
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
