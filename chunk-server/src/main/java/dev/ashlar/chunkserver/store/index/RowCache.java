package dev.ashlar.chunkserver.store.index;

import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.protocol.BlockKey;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Caches the index rows of recently read blocks. The whole cache is invalidated when any row
 * changes or is removed. Thread-safe; never blocks.
 *
 * <p>A reader calls {@link #current} after pinning the {@code EpochReclaimer} and before reading
 * the index. The writer commits a change, then invalidates the cache, then retires the old bytes.
 * So a reader that finds a stale row always has its bytes pinned.
 */
public final class RowCache {
  /** The cache is cleared when it exceeds this size. */
  private static final int MAX_BYTES = 1 << 20;

  /** The estimated size of a row and its map entry, excluding the checksums. */
  private static final int ROW_BYTES = 256;

  /** The rows cached between two invalidations. */
  public static final class Rows {
    private final Map<BlockKey, BlockRow> rows = new ConcurrentHashMap<>();
    private final AtomicInteger bytes = new AtomicInteger();

    public @Nullable BlockRow get(BlockKey key) {
      return rows.get(key);
    }
  }

  private volatile Rows current = new Rows();

  public Rows current() {
    return current;
  }

  /** Caches a row that was read from the index after {@code generation} was obtained. */
  public void put(Rows generation, BlockRow row) {
    if (generation.bytes.addAndGet(ROW_BYTES + 4 * row.crcs().length) > MAX_BYTES) {
      invalidate();
    } else {
      generation.rows.put(row.key(), row);
    }
  }

  /** Replaces even an empty cache, because a reader may be about to add a stale row to it. */
  public void invalidate() {
    current = new Rows();
  }
}
