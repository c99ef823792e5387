package dev.ashlar.client.internal.buffer;

import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.NavigableSet;
import java.util.SequencedSet;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.NullMarked;

/**
 * The heap that the caches of all open files of a client share. Idle caches are evicted first, and
 * then the largest. One busy file can therefore use the whole budget, but cannot displace a smaller
 * busy one.
 *
 * <p>This object's monitor guards the budget, its accounts and the contents of their caches.
 */
@NullMarked
public final class CacheBudget {
  private static final long IDLE_NS = 10_000_000_000L;

  private final LongSupplier clock;

  /** The accounts that hold memory, least recently used first. */
  private final SequencedSet<Account> byUse = new LinkedHashSet<>();

  /** The same accounts, smallest first. */
  private final NavigableSet<Account> bySize =
      new TreeSet<>(Comparator.<Account>comparingLong(a -> a.bytes).thenComparingLong(a -> a.id));

  private final AtomicLong usedBytes = new AtomicLong();
  private long limitBytes;
  private long nextId;

  /**
   * @param clock monotonic, in nanoseconds
   */
  public CacheBudget(long limitBytes, LongSupplier clock) {
    this.limitBytes = limitBytes;
    this.clock = clock;
  }

  /** The memory of one cache. Callers hold the budget's monitor. */
  public final class Account {
    private final long id = nextId++;
    private final Runnable evictEntry;
    private long bytes;
    private long usedNs;

    private Account(Runnable evictEntry) {
      this.evictEntry = evictEntry;
    }

    /** Records a lookup. */
    public void touch() {
      usedNs = clock.getAsLong();
      if (bytes > 0) {
        byUse.addLast(this);
      }
    }

    /** Adds bytes, or returns them if negative. This evicts nothing; see {@link #makeRoom}. */
    public void charge(long change) {
      bySize.remove(this);
      bytes += change;
      usedBytes.addAndGet(change);
      if (bytes > 0) {
        bySize.add(this);
        byUse.add(this);
      } else {
        byUse.remove(this);
      }
    }

    public void releaseAll() {
      charge(-bytes);
    }

    /**
     * Whether the cache can grow at the cost of idle caches, or of those above an equal share.
     * Evicts from the idle ones.
     */
    public boolean canGrow(long wanted) {
      while (!fits(wanted) && hasIdleAccount()) {
        byUse.getFirst().evictEntry.run();
      }
      return fits(wanted) || bytes + wanted <= limitBytes / Math.max(1, byUse.size());
    }
  }

  /**
   * Opens an account. The budget refers to it only while it holds memory.
   *
   * @param evictEntry drops an entry of a cache that is not empty, and returns its bytes to the
   *     account
   */
  public synchronized Account open(Runnable evictEntry) {
    return new Account(evictEntry);
  }

  /** Evicts until {@code wanted} bytes are free, or all caches are empty. */
  public synchronized void makeRoom(long wanted) {
    while (!fits(wanted) && !bySize.isEmpty()) {
      (hasIdleAccount() ? byUse.getFirst() : bySize.getLast()).evictEntry.run();
    }
  }

  public synchronized void setLimit(long bytes) {
    limitBytes = bytes;
    makeRoom(0);
  }

  /** Needs no lock. */
  public long usedBytes() {
    return usedBytes.get();
  }

  private boolean fits(long wanted) {
    return usedBytes.get() + wanted <= limitBytes;
  }

  private boolean hasIdleAccount() {
    return !byUse.isEmpty() && clock.getAsLong() - byUse.getFirst().usedNs >= IDLE_NS;
  }
}
