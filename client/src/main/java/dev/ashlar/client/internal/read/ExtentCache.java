package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.buffer.CacheBudget;
import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.client.internal.session.Interner;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import java.util.List;
import java.util.Objects;

/**
 * A cache of one file's extent map, within the budget that all files of a client share. Holes are
 * entries too, so a missing entry never reads as zeros. Thread-safe: the budget's monitor guards
 * the state, and is not held while a page is fetched.
 */
public final class ExtentCache implements ExtentSource, AutoCloseable {
  /** The heap of an entry without its chunk: the extent, its key, and the node of the map. */
  private static final int ENTRY_BYTES = 104;

  private static final int MAX_SCATTERED_PAGE = 256;
  private static final long REFRESH_INTERVAL_NS = 1_000_000_000L;

  /** Asks the masters for at most {@code limit} extents from {@code offset}. */
  @FunctionalInterface
  public interface Fetcher {
    ExtentPage fetch(long offset, int limit) throws AshlarException;
  }

  private final World world;
  private final Fetcher fetcher;
  private final CacheBudget budget;
  private final CacheBudget.Account account;
  private final Interner interner;
  private RangeMap<Extent> extents = new RangeMap<>();
  private boolean closed;
  private long version;
  private long evictionCursor;
  private long lastPageEnd = -1;
  private int pageSize = ExtentPage.SMALL;

  /** The mean size of an entry of the last page. */
  private long meanEntryBytes;

  /** A lookup from here to the end of the last page starts fetching the next one. */
  private long prefetchFrom = Long.MAX_VALUE;

  private long refreshedNs;
  private boolean refreshing;

  public ExtentCache(ClientServices services, Fetcher fetcher) {
    this(services.world(), services.extentMemory(), services.interner(), fetcher);
  }

  ExtentCache(World world, CacheBudget budget, Interner interner, Fetcher fetcher) {
    this.world = world;
    this.fetcher = fetcher;
    this.budget = budget;
    this.interner = interner;
    this.refreshedNs = world.nanoTime() - REFRESH_INTERVAL_NS;
    this.account = budget.open(this::evictEntry);
  }

  @Override
  public Extent at(long offset) throws AshlarException {
    Extent cached;
    boolean prefetch;
    long next;
    synchronized (budget) {
      account.touch();
      cached = extents.at(offset);
      next = lastPageEnd;
      prefetch = offset >= prefetchFrom && offset < next;
      if (prefetch) {
        prefetchFrom = Long.MAX_VALUE;
      }
    }
    if (prefetch) {
      world.startLight(
          "ashlar-client-extents",
          () -> Failures.tolerate(() -> fetch(next), "Could not fetch extents ahead"));
    }
    return cached != null ? cached : fetch(offset).getFirst();
  }

  /** Fetches from the start of the outdated extent, so that all of it is replaced. */
  @Override
  public Extent refresh(long offset) throws AshlarException {
    Extent outdated;
    synchronized (budget) {
      outdated = extents.at(offset);
    }
    if (outdated != null) {
      for (Extent extent : fetch(outdated.offset())) {
        if (extent.end() > offset) {
          return extent;
        }
      }
    }
    return fetch(offset).getFirst();
  }

  private List<Extent> fetch(long offset) throws AshlarException {
    ExtentPage page = fetcher.fetch(offset, nextPageSize(offset));
    add(page);
    return page.extents();
  }

  /**
   * Pages grow while the file is read in order. Those of scattered reads grow with the cached part
   * of the map, for as long as all of it may fit.
   */
  private int nextPageSize(long offset) {
    synchronized (budget) {
      pageSize =
          offset == lastPageEnd ? Math.min(ExtentPage.LARGE, pageSize * 4) : ExtentPage.SMALL;
      return Math.max(pageSize, hasRoom() ? Math.min(extents.size() / 4, MAX_SCATTERED_PAGE) : 0);
    }
  }

  private boolean hasRoom() {
    return account.canGrow(2 * ExtentPage.LARGE * meanEntryBytes);
  }

  void add(ExtentPage page) {
    List<Extent> listed = interned(page.extents());
    synchronized (budget) {
      account.touch();
      lastPageEnd = page.end();
      meanEntryBytes = heapBytes(listed) / listed.size();
      // Prefetched pages must not evict others, so prefetching stops when the cache is nearly full.
      boolean scanning = pageSize > ExtentPage.SMALL && lastPageEnd < Long.MAX_VALUE && hasRoom();
      prefetchFrom = scanning ? listed.get(listed.size() / 4).offset() : Long.MAX_VALUE;
      if (page.version() >= version) { // otherwise a commit overtook the answer
        insert(listed);
      }
    }
  }

  /** Records the changes of a commit by the owner of this cache. */
  public void apply(long newVersion, List<Extent> changes) {
    List<Extent> added = interned(changes);
    synchronized (budget) {
      account.touch();
      version = newVersion;
      insert(added);
    }
  }

  /** Drops all entries, and ignores pages older than {@code newVersion} from now on. */
  public void reset(long newVersion) {
    synchronized (budget) {
      version = newVersion;
      extents = new RangeMap<>();
      account.releaseAll();
    }
  }

  /** Returns the memory to the budget. Lookups that are still running cache nothing. */
  @Override
  public void close() {
    synchronized (budget) {
      closed = true;
      reset(version);
    }
  }

  private List<Extent> interned(List<Extent> listed) {
    return listed.stream()
        .map(e ->
            e.isHole()
                ? e
                : new Extent(e.offset(), e.end(), e.chunk().interned(interner), e.chunkOffset()))
        .toList();
  }

  private void insert(List<Extent> added) {
    if (closed) {
      return;
    }
    // Making room first keeps the cursor from evicting a page that a scan is about to read.
    budget.makeRoom(heapBytes(added));
    long growth = 0;
    for (Extent extent : added) {
      // The ends of the neighbours stay as entries of their own, so they are counted on both sides.
      long from = Math.max(0, extent.offset() - 1);
      long to = extent.end() == Long.MAX_VALUE ? extent.end() : extent.end() + 1;
      growth -= heapBytes(extents.within(from, to));
      extents.put(extent);
      growth += heapBytes(extents.within(from, to));
    }
    account.charge(growth);
    budget.makeRoom(0);
  }

  private void evictEntry() {
    Extent victim = extents.atOrAfter(evictionCursor);
    if (victim == null) {
      victim = Objects.requireNonNull(extents.atOrAfter(0));
    }
    evictionCursor = victim.end();
    extents.remove(victim.offset(), victim.end());
    account.charge(-heapBytes(victim));
  }

  private static long heapBytes(List<Extent> entries) {
    long bytes = 0;
    for (Extent entry : entries) {
      bytes += heapBytes(entry);
    }
    return bytes;
  }

  static long heapBytes(Extent entry) {
    return ENTRY_BYTES + (entry.isHole() ? 0 : entry.chunk().heapBytes());
  }

  @Override
  public void refreshSoon(long offset) {
    synchronized (budget) {
      if (!refreshing && world.nanoTime() - refreshedNs >= REFRESH_INTERVAL_NS) {
        world.startLight("ashlar-client-extents", () -> refreshInBackground(offset));
        refreshing = true;
        refreshedNs = world.nanoTime();
      }
    }
  }

  private void refreshInBackground(long offset) {
    try {
      Failures.tolerate(() -> refresh(offset), "Could not refresh block locations");
    } finally {
      synchronized (budget) {
        refreshing = false;
      }
    }
  }
}
