package dev.ashlar.mount;

import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.mount.fuse.FuseCaller;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prevents a retried system call from failing with ESTALE again. Thread-safe.
 *
 * <p>Another client can replace a file between the lookup and the request that uses it. The mount
 * then answers ESTALE, and the kernel retries the call, but only once. So the lookups of the retry
 * keep the files and link targets that they find for a moment.
 */
final class RetriedCalls {
  private static final Logger LOG = LoggerFactory.getLogger(RetriedCalls.class);
  private static final Executor EXPIRY =
      CompletableFuture.delayedExecutor(
          2, TimeUnit.SECONDS, task -> RealWorld.INSTANCE.startLight("mount-retry-expiry", task));
  private static final int MAX_KEPT = 4_096;
  private static final int MAX_LOOKUPS = 100;

  private final PosixFileSystem posix;
  private final Map<Integer, Expiring<Boolean>> threads = new ConcurrentHashMap<>();
  private final Map<Long, Expiring<Boolean>> files = new ConcurrentHashMap<>();
  private final Map<Long, Expiring<String>> targets = new ConcurrentHashMap<>();

  private record Expiring<T>(T value, long addedNs) {}

  RetriedCalls(PosixFileSystem posix) {
    this.posix = posix;
  }

  private static <K, T> void remember(Map<K, Expiring<T>> map, K key, T value) {
    Expiring<T> entry = new Expiring<>(value, System.nanoTime());
    map.put(key, entry);
    EXPIRY.execute(() -> map.remove(key, entry));
  }

  /** Notes that the kernel will retry the call of the current request. */
  void expect() {
    if (threads.size() < MAX_KEPT) {
      remember(threads, FuseCaller.current().pid(), true);
    }
  }

  Attr lookup(long directory, String name) throws AshlarException {
    for (int i = 1; ; i++) {
      Attr attr = posix.lookup(directory, name);
      if (!threads.containsKey(FuseCaller.current().pid())
          || files.size() + targets.size() >= MAX_KEPT
          || keep(attr)
          || i == MAX_LOOKUPS) {
        return attr;
      }
    }
  }

  /** Keeps a file or link target available briefly. Returns false if the inode is already gone. */
  private boolean keep(Attr attr) {
    try {
      if (attr.type() == FileType.SYMLINK) {
        remember(targets, attr.inode(), posix.readlink(attr.inode()));
      } else if (attr.nodeType() == NodeType.FILE) {
        OpenFile file = posix.open(attr.inode(), OpenMode.READ);
        try {
          remember(files, attr.inode(), true);
          file.retain();
        } finally {
          EXPIRY.execute(file::closeInBackground);
        }
      }
      return true;
    } catch (AshlarException e) {
      LOG.debug("Cannot keep inode {} for a retried call: {}", attr.inode(), e.getMessage());
      return !e.isMissing(attr.inode());
    }
  }

  boolean keepsFile(long inode) {
    return files.containsKey(inode);
  }

  @Nullable String linkTarget(long inode) {
    Expiring<String> target = targets.get(inode);
    return target == null ? null : target.value;
  }
}
