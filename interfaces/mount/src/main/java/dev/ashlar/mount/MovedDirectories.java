package dev.ashlar.mount;

import dev.ashlar.mount.fuse.NodeInfo;
import dev.ashlar.protocol.internal.BoundedMap;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Prevents ESTALE for a directory that another client has moved to another parent. Thread-safe.
 *
 * <p>The kernel has one dentry per directory, and moves it when a lookup finds the directory
 * elsewhere. It only tries the locks for that, so it fails during any rename between directories,
 * even the caller's own, and while the old parent is being changed. It then retries the call once.
 * The retry gets a temporary node id, which has no dentry yet. The next lookup replaces that id.
 *
 * <p>The kernel does not report the failure, so this is a heuristic. The first reply expires at
 * once. A GETATTR then shows that the kernel has accepted it, and a repeated lookup counts as the
 * retry. If that guess is wrong, the kernel invalidates the dentry and asks once more.
 */
final class MovedDirectories {
  private static final int MAX_DIRECTORIES = 65_536;
  private static final int MAX_PENDING = 1_024;
  private static final Duration FORGET_DELAY = Duration.ofMillis(50);
  private static final Duration RETRY_WINDOW = Duration.ofSeconds(5);
  private static final Entry UNKNOWN = new Entry(0, "");

  /** A name in the directory with the node id {@code parent}. */
  record Entry(long parent, String name) {}

  private record Location(Entry entry, long seenNs) {}

  /** All threads outside the mount's PID namespace have the id 0. */
  private record Reply(int thread, Entry entry, long inode, boolean temporary) {}

  // Where the kernel has each directory, and the inverse.
  private final SequencedMap<Long, Location> locations = new LinkedHashMap<>();
  private final Map<Entry, Long> directories = new HashMap<>();

  /** The replies for moved directories that the kernel has not used yet, with their times. */
  private final SequencedMap<Reply, Long> pending = new BoundedMap<>(MAX_PENDING);

  /** The inodes of the temporary ids that the kernel has not forgotten. */
  private final Map<Long, Long> temporary = new ConcurrentHashMap<>();

  private long lastTemporary;

  /** A random start keeps a file handle of an earlier mount from matching a temporary id. */
  MovedDirectories(long random) {
    lastTemporary = Long.MIN_VALUE + (random >>> 2);
  }

  long inode(long node) {
    return node > 0 ? node : temporary.getOrDefault(node, node);
  }

  /** Returns the reply to a lookup that has found a directory. */
  synchronized NodeInfo lookedUp(int thread, Entry entry, NodeInfo found, long startedNs) {
    long inode = found.node();
    pending.values().removeIf(sentNs -> startedNs - sentNs > RETRY_WINDOW.toNanos());
    if (noteUnlessMoved(entry, inode, startedNs)) {
      drop(reply -> reply.thread == thread && reply.temporary); // a new path walk
      return found;
    }
    boolean retried = staysPending(new Reply(thread, entry, inode, false));
    // The rest of a retried call must not fail either: a subdirectory, or the target of a rename.
    boolean follows =
        temporary.containsKey(entry.parent)
            || pending.keySet().stream()
                .anyMatch(
                    reply -> reply.thread == thread && reply.temporary && reply.inode != inode);
    drop(reply -> reply.thread == thread && reply.inode == inode);
    if (!follows) {
      pending.put(new Reply(thread, entry, inode, retried), System.nanoTime());
    }
    long node = inode;
    if (retried || follows) {
      node = ++lastTemporary;
      temporary.put(node, inode);
    }
    return new NodeInfo(node, found.stat(), Duration.ZERO, Duration.ZERO);
  }

  /**
   * The kernel also repeats a lookup if it had another node under the name. It then sends a FORGET
   * first, which the lookup can overtake.
   */
  private boolean staysPending(Reply reply) {
    long end = System.nanoTime() + FORGET_DELAY.toNanos();
    try {
      while (pending.containsKey(reply) && end - System.nanoTime() > 0) {
        TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return pending.containsKey(reply);
  }

  /** Notes a name that the kernel gets. Returns false if the dentry may be in another parent. */
  synchronized boolean noteUnlessMoved(Entry entry, long inode, long seenNs) {
    Location known = locations.get(inode);
    if (known != null && !known.entry.equals(UNKNOWN) && known.seenNs - seenNs > 0) {
      return true; // a rename through this mount may have overtaken the lookup
    }
    boolean unmoved = known == null || known.entry.parent == entry.parent;
    put(unmoved ? entry : UNKNOWN, inode, seenNs);
    return unmoved;
  }

  synchronized void attributesRead(int thread, long node) {
    drop(reply -> reply.thread == thread && reply.temporary);
    for (Reply accepted : pending.sequencedKeySet().reversed()) {
      if (accepted.thread == thread && accepted.inode == node) {
        put(accepted.entry, node, System.nanoTime());
        drop(reply -> reply.inode == node);
        return;
      }
    }
  }

  /** Follows a rename through this mount, for which the kernel moves the dentries itself. */
  synchronized void renamed(Entry from, Entry to, boolean exchange) {
    drop(reply -> reply.entry.equals(from) || reply.entry.equals(to));
    Long replaced = directories.remove(to);
    put(to, directories.get(from), System.nanoTime());
    put(from, exchange ? replaced : null, System.nanoTime());
  }

  synchronized void forget(long node) {
    temporary.remove(node);
    drop(reply -> reply.inode == node && !reply.temporary);
  }

  private void drop(Predicate<Reply> obsolete) {
    if (pending.keySet().removeIf(obsolete)) {
      notifyAll();
    }
  }

  private void put(Entry entry, @Nullable Long inode, long seenNs) {
    if (inode == null) {
      return;
    }
    Location old = locations.putLast(inode, new Location(entry, seenNs));
    if (old != null) {
      directories.remove(old.entry, inode);
    }
    directories.put(entry, inode);
    if (locations.size() > MAX_DIRECTORIES) {
      Map.Entry<Long, Location> oldest = locations.pollFirstEntry();
      directories.remove(oldest.getValue().entry, oldest.getKey());
    }
  }
}
