package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import java.util.List;

/**
 * A bounded cache of one file's extent map. Holes are entries too, so a missing entry never reads
 * as zeros. Thread-safe; no lock is held while a page is fetched.
 */
public final class ExtentCache implements ExtentSource {
  private static final int MAX_EXTENTS = 32_768;
  private static final int MAX_SCATTERED_PAGE = 256;
  private static final long REFRESH_INTERVAL_NS = 1_000_000_000L;

  /** Asks the masters for at most {@code limit} extents from {@code offset}. */
  @FunctionalInterface
  public interface Fetcher {
    ExtentPage fetch(long offset, int limit) throws AshlarException;
  }

  private final World world;
  private final Fetcher fetcher;
  private final int capacity;
  private final RangeMap<Extent> extents = new RangeMap<>();
  private long version;
  private long evictionCursor;
  private long lastPageEnd = -1;
  private int pageSize = ExtentPage.SMALL;

  /** A lookup from here to the end of the last page starts fetching the next one. */
  private long prefetchFrom = Long.MAX_VALUE;

  private long refreshedNs;
  private boolean refreshing;

  public ExtentCache(World world, Fetcher fetcher) {
    this(world, fetcher, MAX_EXTENTS);
  }

  ExtentCache(World world, Fetcher fetcher, int capacity) {
    this.world = world;
    this.fetcher = fetcher;
    this.capacity = capacity;
    this.refreshedNs = world.nanoTime() - REFRESH_INTERVAL_NS;
  }

  @Override
  public Extent at(long offset) throws AshlarException {
    Extent cached;
    synchronized (this) {
      cached = extents.at(offset);
      if (offset >= prefetchFrom && offset < lastPageEnd) {
        prefetchFrom = Long.MAX_VALUE;
        long next = lastPageEnd;
        world.startLight(
            "ashlar-client-extents",
            () -> Failures.tolerate(() -> fetch(next), "Could not fetch extents ahead"));
      }
    }
    return cached != null ? cached : fetch(offset).getFirst();
  }

  /** Fetches from the start of the outdated extent, so that all of it is replaced. */
  @Override
  public Extent refresh(long offset) throws AshlarException {
    Extent outdated;
    synchronized (this) {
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
  private synchronized int nextPageSize(long offset) {
    pageSize = offset == lastPageEnd ? Math.min(ExtentPage.LARGE, pageSize * 4) : ExtentPage.SMALL;
    return Math.max(pageSize, hasRoom() ? Math.min(extents.size() / 4, MAX_SCATTERED_PAGE) : 0);
  }

  private boolean hasRoom() {
    return extents.size() + 2 * ExtentPage.LARGE <= capacity;
  }

  synchronized void add(ExtentPage page) {
    lastPageEnd = page.end();
    List<Extent> listed = page.extents();
    // Prefetched pages must not evict others, so prefetching stops when the cache is nearly full.
    boolean scanning = pageSize > ExtentPage.SMALL && lastPageEnd < Long.MAX_VALUE && hasRoom();
    prefetchFrom = scanning ? listed.get(listed.size() / 4).offset() : Long.MAX_VALUE;
    if (page.version() >= version) { // otherwise a commit overtook the answer
      insert(page.extents());
    }
  }

  /** Records the changes of a commit by the owner of this cache. */
  public synchronized void apply(long newVersion, List<Extent> changes) {
    version = newVersion;
    insert(changes);
  }

  /** Drops all entries, and ignores pages older than {@code newVersion} from now on. */
  public synchronized void reset(long newVersion) {
    version = newVersion;
    extents.clear();
  }

  private void insert(List<Extent> added) {
    // Making room first keeps the cursor from evicting a page that a scan is about to read.
    evictDownTo(Math.max(0, capacity - added.size() - 1));
    added.forEach(extents::put);
    evictDownTo(capacity);
  }

  private void evictDownTo(int size) {
    while (extents.size() > size) {
      Extent victim = extents.atOrAfter(evictionCursor);
      evictionCursor = victim == null ? 0 : victim.end();
      if (victim != null) {
        extents.remove(victim.offset(), victim.end());
      }
    }
  }

  @Override
  public synchronized void refreshSoon(long offset) {
    if (!refreshing && world.nanoTime() - refreshedNs >= REFRESH_INTERVAL_NS) {
      world.startLight("ashlar-client-extents", () -> refreshInBackground(offset));
      refreshing = true;
      refreshedNs = world.nanoTime();
    }
  }

  private void refreshInBackground(long offset) {
    try {
      Failures.tolerate(() -> refresh(offset), "Could not refresh block locations");
    } finally {
      synchronized (this) {
        refreshing = false;
      }
    }
  }
}
