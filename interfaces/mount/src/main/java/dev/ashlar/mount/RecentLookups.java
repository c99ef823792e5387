package dev.ashlar.mount;

import dev.ashlar.mount.MovedDirectories.Entry;
import dev.ashlar.protocol.internal.bounded.BoundedMap;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;

/**
 * Recognizes the two lookups of a rename that another client's rename has overtaken. Thread-safe.
 *
 * <p>The kernel looks up the source, and then the target. If both are one node, it takes them for
 * hard links and reports success without a request. A lookup does not name its system call, so any
 * two consecutive names of a thread may be those of a rename. A source that the kernel has cached
 * is not looked up at all.
 */
final class RecentLookups {
  private static final int MAX_THREADS = 4_096;
  private static final int MAX_REMOVALS = 4_096;

  private static final int MAX_CACHED = 65_536;

  /** How long the kernel may use a cached name, with a margin for the reply that gave it. */
  private static final Duration CACHED_WINDOW = KernelCaching.TTL.multipliedBy(3).dividedBy(2);

  /** The id of all threads outside the mount's PID namespace. Their lookups are interleaved. */
  private static final int UNKNOWN_THREAD = 0;

  private static final int MAX_INTERLEAVED = 256;
  private static final Duration INTERLEAVED_WINDOW = Duration.ofSeconds(5);

  private record Found(long inode, long atNs) {}

  private record Cached(Entry entry, long atNs) {}

  /** The name under which the kernel has last cached each inode. */
  private final SequencedMap<Long, Cached> cached = new BoundedMap<>(MAX_CACHED);

  private final SequencedMap<Integer, SequencedMap<Entry, Found>> threads =
      new BoundedMap<>(MAX_THREADS);

  /** When this mount has removed or renamed each name. The kernel knows that itself. */
  private final SequencedMap<Entry, Long> removals = new BoundedMap<>(MAX_REMOVALS);

  /**
   * Notes a lookup, and returns the other names under which the thread has just found the inode.
   */
  synchronized List<Entry> found(int thread, Entry entry, long inode, long startedNs, long nowNs) {
    SequencedMap<Entry, Found> names =
        Objects.requireNonNullElseGet(
            threads.get(thread),
            () -> new BoundedMap<>(thread == UNKNOWN_THREAD ? MAX_INTERLEAVED : 2));
    threads.putLast(thread, names);
    names.putLast(entry, new Found(inode, nowNs)); // the kernel may ask twice for one name
    return names.entrySet().stream()
        .filter(name -> name.getValue().inode == inode && !name.getKey().equals(entry))
        .filter(name ->
            thread != UNKNOWN_THREAD
                || startedNs - name.getValue().atNs < INTERLEAVED_WINDOW.toNanos())
        .filter(name -> !wasRemoved(name.getKey(), name.getValue().atNs))
        .map(Map.Entry::getKey)
        .toList();
  }

  private boolean wasRemoved(Entry entry, long sinceNs) {
    return removals.getOrDefault(entry, sinceNs - 1) - sinceNs >= 0;
  }

  /**
   * The other name of the inode that the kernel may have taken from its cache, however long ago.
   */
  synchronized Optional<Entry> cachedElsewhere(Entry entry, long inode) {
    return Optional.ofNullable(cached.get(inode))
        .filter(old -> !old.entry.equals(entry) && !wasRemoved(old.entry, old.atNs))
        .map(Cached::entry);
  }

  /** How much longer the kernel may have a name for the inode. */
  synchronized long cachedForNs(long inode, long nowNs) {
    Cached name = cached.get(inode);
    return name == null ? 0 : name.atNs + CACHED_WINDOW.toNanos() - nowNs;
  }

  /** Notes a name that the kernel is to cache. Returns false while it may have another one. */
  synchronized boolean cache(Entry entry, long inode, long nowNs) {
    if (cachedElsewhere(entry, inode).isPresent() && cachedForNs(inode, nowNs) > 0) {
      return false;
    }
    cached.putLast(inode, new Cached(entry, nowNs));
    return true;
  }

  synchronized void expired(long inode) {
    cached.remove(inode);
  }

  synchronized void removed(Entry entry, long nowNs) {
    removals.putLast(entry, nowNs);
  }

  /** Forgets an inode that the thread has gone on to use, so that a retry gets its own node. */
  synchronized void used(int thread, long inode) {
    threads.getOrDefault(thread, new BoundedMap<>(0)).values().removeIf(old -> old.inode == inode);
  }
}
