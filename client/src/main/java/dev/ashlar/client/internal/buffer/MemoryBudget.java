package dev.ashlar.client.internal.buffer;

import java.util.LinkedHashSet;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/** Accounts for memory against a limit. Thread-safe. */
public final class MemoryBudget {
  private final long limit;
  private final SequencedSet<BufferPool.Evictable> idle = new LinkedHashSet<>();
  private long used;

  public MemoryBudget(long limit) {
    this.limit = limit;
  }

  /** Acquires the bytes if they fit. */
  public synchronized boolean tryAcquire(long bytes) {
    if (used + bytes > limit) {
      return false;
    }
    used += bytes;
    return true;
  }

  /**
   * Acquires the bytes even beyond the limit, for work that must proceed to avoid a deadlock. If
   * memory is short, it first evicts idle holders, and enough of them to leave room for read-ahead.
   */
  public void acquire(long bytes) {
    for (BufferPool.Evictable victim = nextVictim(bytes);
        victim != null;
        victim = nextVictim(bytes)) {
      var _ = victim.evict();
    }
    synchronized (this) {
      used += bytes;
    }
  }

  private synchronized BufferPool.@Nullable Evictable nextVictim(long bytes) {
    return used + bytes <= limit - limit / 4 || idle.isEmpty() ? null : idle.removeFirst();
  }

  /** Makes a holder evictable. The one that has been idle longest goes first. */
  public synchronized void addIdle(BufferPool.Evictable holder) {
    idle.add(holder);
  }

  public synchronized void removeIdle(BufferPool.Evictable holder) {
    idle.remove(holder);
  }

  public synchronized void release(long bytes) {
    used -= bytes;
  }

  public synchronized long used() {
    return used;
  }
}
