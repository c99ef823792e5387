package dev.ashlar.client.internal.compact;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.read.ExtentCache;
import dev.ashlar.client.internal.read.ExtentPage;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Walks the current extents of a file and groups the selected ones into runs: adjacent extents that
 * relocation turns into one. A run never spans a hole or a multiple of the chunk size.
 */
final class RunScanner {
  private final ExtentCache.Fetcher fetcher;
  private final long chunkBytes;
  private final Predicate<Extent> selected;
  private final ArrayDeque<Extent> page = new ArrayDeque<>();
  private long position;
  private long pagesLeft = Long.MAX_VALUE;

  RunScanner(
      MasterClient masters, long inode, Policy target, long from, Predicate<Extent> selected) {
    this.fetcher = (offset, limit) -> ExtentPage.latest(masters, inode, offset, limit);
    this.chunkBytes = target.chunkBytes();
    this.position = from;
    this.selected = selected;
  }

  /** An extent of at least this size is not worth copying to merge it with a neighbor. */
  static long largeExtentBytes(Policy policy) {
    return Math.min(4 << 20, policy.chunkBytes() / 2);
  }

  /**
   * Whether merging a run copies at most {@code bytesPerSeam} for each extent that it saves. Bytes
   * that the run refers to repeatedly are copied once, so their repetitions stay separate extents.
   */
  static boolean worthMerging(List<Extent> run, long bytesPerSeam) {
    Map<Long, RangeMap<Extent>> seen = new HashMap<>();
    long bytes = 0;
    int saved = 0;
    boolean afterNew = false;
    for (Extent extent : run) {
      Extent stored = extent.movedTo(extent.chunkOffset());
      RangeMap<Extent> ofChunk = seen.computeIfAbsent(extent.chunk().id(), _ -> new RangeMap<>());
      boolean isNew = ofChunk.within(stored.offset(), stored.end()).isEmpty();
      ofChunk.put(stored);
      bytes += isNew ? extent.length() : 0;
      saved += isNew && afterNew ? 1 : 0;
      afterNew = isNew;
    }
    return bytes <= saved * bytesPerSeam;
  }

  /** Ends the scan once it has fetched this many pages of the extent map. */
  void limitPages(int pages) {
    pagesLeft = pages;
  }

  /** Where another scan would continue; {@link Long#MAX_VALUE} at the end of the file. */
  long position() {
    return position;
  }

  /** The next run; empty at the end of the scan. */
  List<Extent> next() throws AshlarException {
    List<Extent> run = new ArrayList<>();
    while (position < Long.MAX_VALUE && run.size() < Relocator.MAX_MOVES) {
      if (page.isEmpty()) {
        if (pagesLeft == 0) {
          break;
        }
        pagesLeft--;
        page.addAll(fetcher.fetch(position, ExtentPage.LARGE).extents());
      }
      Extent extent = page.getFirst();
      boolean taken = !extent.isHole() && selected.test(extent);
      if (taken) {
        run.add(extent.clip(position, (position / chunkBytes + 1) * chunkBytes));
      }
      position = taken ? run.getLast().end() : extent.end();
      if (position == extent.end()) {
        page.remove();
      }
      if (!run.isEmpty() && (!taken || position % chunkBytes == 0)) {
        break;
      }
    }
    return run;
  }
}
