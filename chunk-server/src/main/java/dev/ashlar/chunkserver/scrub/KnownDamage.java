package dev.ashlar.chunkserver.scrub;

import dev.ashlar.protocol.BlockKey;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The damaged blocks of one disk that are not repaired yet. Each is rechecked with exponential
 * backoff, because the report may not have reached a master that acted on it. Times are in ms of
 * any clock. Not thread-safe.
 */
final class KnownDamage {
  /** The most blocks that are tracked; the next pass over the disk finds the others again. */
  static final int LIMIT = 10_000;

  static final long FIRST_BACKOFF_MS = 60_000;
  static final long MAX_BACKOFF_MS = 3_600_000;

  /**
   * @param atMs when to recheck the block
   * @param afterMs the backoff that led to that time
   */
  private record Due(BlockKey block, long atMs, long afterMs) implements Comparable<Due> {
    private static final Comparator<Due> ORDER =
        Comparator.comparingLong(Due::atMs).thenComparing(Due::block);

    @Override
    public int compareTo(Due o) {
      return ORDER.compare(this, o);
    }
  }

  /**
   * The disk as it was when a block was last found damaged. A repair seals the block anew, in this
   * segment of the log or a later one, and changes the used bytes.
   */
  record Look(int segment, long usedBytes) {}

  private final Map<BlockKey, Look> looks = new HashMap<>();
  private final NavigableMap<BlockKey, Due> blocks = new TreeMap<>();
  private final TreeSet<Due> order = new TreeSet<>();

  /** Records that a block is damaged. Returns whether it was newly added. */
  boolean add(BlockKey block, long nowMs) {
    Due before = blocks.get(block);
    if (before == null && blocks.size() >= LIMIT) {
      return false;
    }
    long pause = before == null ? FIRST_BACKOFF_MS : before.afterMs();
    if (before != null && before.atMs() <= nowMs) {
      pause = Math.min(MAX_BACKOFF_MS, 2 * pause);
    }
    if (before != null) {
      order.remove(before);
    }
    Due due = new Due(block, nowMs + pause, pause);
    blocks.put(block, due);
    order.add(due);
    return before == null;
  }

  /** Forgets a block that is intact again or was deleted. */
  void remove(BlockKey block) {
    looks.remove(block);
    Due due = blocks.remove(block);
    if (due != null) {
      order.remove(due);
    }
  }

  void looked(BlockKey block, Look look) {
    if (blocks.containsKey(block)) {
      looks.put(block, look);
    }
  }

  /** The last look at a block that has been reported often enough, else null. */
  @Nullable Look settledLook(BlockKey block) {
    Due due = blocks.get(block);
    return due != null && due.afterMs() == MAX_BACKOFF_MS ? looks.get(block) : null;
  }

  /** In key order. */
  List<BlockKey> blocks() {
    return List.copyOf(blocks.keySet());
  }

  int size() {
    return blocks.size();
  }

  /** Returns a block that is due for a recheck, or null. */
  @Nullable BlockKey next(long nowMs) {
    return nextMs() <= nowMs ? order.first().block() : null;
  }

  /** When the next block is due. */
  long nextMs() {
    return order.isEmpty() ? Long.MAX_VALUE : order.first().atMs();
  }
}
