package dev.ashlar.volume.store;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The recently used pages of one store. A position in the index is never used again, so the pages
 * stay valid in all later versions. Thread-safe.
 */
public final class PageCache {
  private final LongSupplier limitBytes;
  private final Map<Long, IndexPage> pages = new LinkedHashMap<>(16, 0.75f, true);
  private long bytes;

  public PageCache(LongSupplier limitBytes) {
    this.limitBytes = limitBytes;
  }

  synchronized @Nullable IndexPage get(long position) {
    return pages.get(position);
  }

  synchronized void put(long position, IndexPage page) {
    bytes += pages.put(position, page) == null ? page.memoryBytes() : 0;
    evict();
  }

  /** Drops pages until the rest fit into the limit, which may have shrunk. */
  public synchronized void evict() {
    long limit = limitBytes.getAsLong();
    for (Iterator<IndexPage> oldest = pages.values().iterator(); bytes > limit; oldest.remove()) {
      bytes -= oldest.next().memoryBytes();
    }
  }
}
