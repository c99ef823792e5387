package dev.ashlar.mount;

import dev.ashlar.mount.fuse.NodeInfo;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Prevents ESTALE for a directory that another client has moved to another parent. Thread-safe.
 *
 * <p>The kernel has one dentry per directory, and moves it when a lookup finds the directory
 * elsewhere. It only tries the locks for that, so it fails during any rename between directories,
 * even the caller's own, and while the old parent is being changed. It then retries the call once.
 * The retry gets a temporary node id, which has no dentry yet. The next lookup replaces that id.
 *
 * <p>The kernel does not report the failure. The first reply therefore expires at once: a GETATTR
 * shows that the kernel has accepted it, and a repeated lookup that it has not.
 */
final class MovedDirectories {
  private static final int MAX_DIRECTORIES = 65_536;
  private static final int MAX_THREADS = 1_024;
  private static final Duration FORGET_DELAY = Duration.ofMillis(50);

  /** A name in the directory with the node id {@code parent}. */
  record Entry(long parent, String name) {}

  private record Reply(Entry entry, long inode, boolean temporary) {}

  // Where the kernel has each directory, and the inverse.
  private final SequencedMap<Long, Entry> entries = new LinkedHashMap<>();
  private final Map<Entry, Long> directories = new HashMap<>();

  /** By thread, the reply for a moved directory that the kernel has not used yet. */
  private final SequencedMap<Integer, Reply> pending = new LinkedHashMap<>();

  /** The inodes of the temporary ids that the kernel has not forgotten. */
  private final Map<Long, Long> temporary = new ConcurrentHashMap<>();

  private long lastTemporary;

  /**
   * @param random keeps a file handle of an earlier mount from matching a temporary id
   */
  MovedDirectories(long random) {
    lastTemporary = Long.MIN_VALUE + (random >>> 2);
  }

  long inode(long node) {
    return node > 0 ? node : temporary.getOrDefault(node, node);
  }

  /** Returns the reply to a lookup that has found a directory. */
  synchronized NodeInfo lookedUp(int thread, Entry entry, NodeInfo found) {
    long inode = found.node();
    Reply first = new Reply(entry, inode, false);
    awaitForget(thread, first);
    if (noteUnlessMoved(entry, inode)) {
      return found;
    }
    Reply previous = pending.get(thread);
    boolean retried = first.equals(previous);
    // The rest of a retried call must not fail either: a subdirectory, or the target of a rename.
    boolean follows =
        temporary.containsKey(entry.parent)
            || (previous != null && previous.temporary && previous.inode != inode);
    if (!follows) {
      pending.putLast(thread, new Reply(entry, inode, retried));
      if (pending.size() > MAX_THREADS) {
        pending.pollFirstEntry();
      }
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
  private void awaitForget(int thread, Reply reply) {
    long end = System.nanoTime() + FORGET_DELAY.toNanos();
    try {
      while (reply.equals(pending.get(thread)) && end - System.nanoTime() > 0) {
        TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Notes a name that the kernel gets. Returns false if it has the directory in another parent. */
  synchronized boolean noteUnlessMoved(Entry entry, long inode) {
    Entry known = entries.get(inode);
    if (known != null && known.parent != entry.parent) {
      return false;
    }
    put(entry, inode);
    return true;
  }

  synchronized void attributesRead(int thread, long node) {
    Reply reply = pending.get(thread);
    if (reply != null && (reply.temporary || reply.inode == node)) {
      pending.remove(thread);
      if (!reply.temporary) {
        put(reply.entry, node);
      }
    }
  }

  /** Follows a rename through this mount, for which the kernel moves the dentries itself. */
  synchronized void renamed(int thread, Entry from, Entry to, boolean exchange) {
    pending.remove(thread);
    Long replaced = directories.remove(to);
    put(to, directories.get(from));
    put(from, exchange ? replaced : null);
  }

  synchronized void forget(long node) {
    temporary.remove(node);
    if (pending.values().removeIf(reply -> reply.inode == node && !reply.temporary)) {
      notifyAll();
    }
  }

  private void put(Entry entry, @Nullable Long inode) {
    if (inode == null) {
      return;
    }
    directories.remove(entries.putLast(inode, entry), inode);
    directories.put(entry, inode);
    if (entries.size() > MAX_DIRECTORIES) {
      Map.Entry<Long, Entry> oldest = entries.pollFirstEntry();
      directories.remove(oldest.getValue(), oldest.getKey());
    }
  }
}
