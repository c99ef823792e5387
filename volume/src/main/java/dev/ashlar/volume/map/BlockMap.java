package dev.ashlar.volume.map;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.LogEntry;
import dev.ashlar.volume.log.LogPosition;
import dev.ashlar.volume.log.LogTail;
import dev.ashlar.volume.log.NumberList;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.log.SegmentTable;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A copy-on-write B+ tree of extents whose pages are stored in the log and cached in memory. It
 * also keeps the live counts of the {@link SegmentTable}: mapped data and clean pages are live.
 *
 * <p>Invariants: an extent lies within the key range of its leaf; the ancestors of a cached page
 * are cached; the ancestors of a dirty page are dirty; the key range of a clean page never shrinks.
 *
 * <p>Guarded by the volume's lock. {@link PageSource} may release that lock, so a {@link Cursor} is
 * valid only until the next {@link #seek} or change.
 */
public final class BlockMap {
  /** Reads stored pages. */
  @FunctionalInterface
  public interface PageSource {
    /** Returns false if the position was reclaimed during the read. */
    boolean read(long position, ByteBuffer target) throws AshlarException;
  }

  private final SegmentTable segments;
  private final PageSource source;
  private final int pageRows;
  private final LongSupplier memoryLimit;
  private Page root = new Page(0);
  private long mappedBlocks;
  private long cleanBytes;
  private long dirtyBytes;
  private int dirtyPages;
  private long useCounter;
  private volatile boolean foundLostPage;

  public BlockMap(
      SegmentTable segments, PageSource source, int pageRows, LongSupplier memoryLimit) {
    this.segments = segments;
    this.source = source;
    this.pageRows = pageRows;
    this.memoryLimit = memoryLimit;
    account(root, 1);
  }

  /** A block together with the page that covers it. Its methods do no I/O. */
  public final class Cursor {
    private final Page page;
    private final long block;
    private final long pageEnd;

    private Cursor(Page page, long block, long pageEnd) {
      this.page = page;
      this.block = block;
      this.pageEnd = pageEnd;
    }

    /** How many of {@code wanted} blocks this cursor can address. */
    public int reach(long wanted) {
      return (int) Math.min(Math.min(wanted, pageEnd - block), Integer.MAX_VALUE);
    }

    /** The extent or gap that starts at the cursor, cut to at most {@code wanted} blocks. */
    public Extent extent(long wanted) {
      int row = page.floor(block);
      if (row >= 0 && page.end(row) > block) {
        return new Extent(
            Extent.advance(page.positions[row], block - page.keys[row]),
            reach(Math.min(wanted, page.end(row) - block)));
      }
      long gap = row + 1 < page.size ? page.keys[row + 1] - block : wanted;
      return new Extent(Extent.UNMAPPED, reach(Math.min(wanted, gap)));
    }

    /** Maps {@code count} blocks within reach to a position or to {@link Extent#UNMAPPED}. */
    public void assign(int count, long position) {
      markDirty(page);
      account(page, -1);
      int from = page.cutAt(block);
      int to = page.cutAt(block + count);
      for (int row = from; row < to; row++) {
        countLive(page.positions[row], -page.lengths[row]);
      }
      page.remove(from, to);
      if (position != Extent.UNMAPPED) {
        countLive(position, count);
        int before = from - 1;
        if (before >= 0 && page.end(before) == block && continues(before, count, position)) {
          page.lengths[before] += count;
          page.positions[before] = Math.min(page.positions[before], position); // the later trim
        } else {
          page.insert(from, block, position, count);
        }
      }
      account(page, 1);
      rebalance(page);
    }

    private boolean continues(int row, int count, long position) {
      return position < 0
          ? page.positions[row] < 0 && page.lengths[row] <= Integer.MAX_VALUE - count
          : page.positions[row] >= 0 && page.positions[row] + page.lengths[row] == position;
    }
  }

  private void countLive(long position, int blocks) {
    if (position >= 0) {
      segments.adjustLive(position, blocks);
      mappedBlocks += blocks;
    }
  }

  public Cursor seek(long block) throws AshlarException {
    return seek(block, 0);
  }

  /**
   * A page and the blocks that it covers.
   *
   * @param position where the log has its content; negative if it does not
   */
  public record StoredPage(LogPosition position, long endBlock) {}

  /** The number of levels below the root. */
  public int height() {
    return root.level;
  }

  /** The page of a level below the root that covers a block. Only its ancestors are read. */
  public StoredPage storedPage(long block, int level) throws AshlarException {
    Cursor parent = seek(block, level + 1);
    int row = parent.page.floor(block);
    Page cached = parent.page.children[row];
    return new StoredPage(
        new LogPosition(cached == null ? parent.page.positions[row] : cached.storedAt),
        row + 1 < parent.page.size ? parent.page.keys[row + 1] : parent.pageEnd);
  }

  /** Maps any number of blocks to consecutive positions, or to {@link Extent#UNMAPPED}. */
  public void assign(long block, Extent extent) throws AshlarException {
    for (int done = 0; done < extent.count(); ) {
      Cursor cursor = seek(block + done);
      int reached = cursor.reach(extent.count() - done);
      cursor.assign(reached, Extent.advance(extent.position(), done));
      done += reached;
    }
  }

  private Cursor seek(long block, int level) throws AshlarException {
    evictIfNeeded();
    Page loaded = null;
    Page page = root;
    long pageStart = 0;
    long pageEnd = Long.MAX_VALUE;
    while (page.level > level) {
      int row = page.floor(block);
      Page child = page.children[row];
      if (child == null && loaded != null && loaded.storedAt == page.positions[row]) {
        long childEnd = row + 1 < page.size ? page.keys[row + 1] : pageEnd;
        if (loaded.level != page.level - 1
            || !loaded.liesWithin(Math.max(pageStart, page.keys[row]), childEnd)) {
          throw Blocks.corrupt("map page", loaded.storedAt);
        }
        child = loaded;
        page.adopt(row, child);
        account(child, 1);
      }
      if (child == null) {
        try {
          loaded = load(page.positions[row], page.lengths[row]);
        } catch (AshlarException e) {
          if (e.code() == ErrorCode.DATA_LOST) {
            foundLostPage = true;
          }
          throw e;
        }
        page = root; // the tree may have changed while the lock was released
        pageStart = 0;
        pageEnd = Long.MAX_VALUE;
      } else {
        pageStart = Math.max(pageStart, page.keys[row]);
        pageEnd = row + 1 < page.size ? page.keys[row + 1] : pageEnd;
        page = child;
        page.lastUsed = ++useCounter;
      }
    }
    return new Cursor(page, block, pageEnd);
  }

  private @Nullable Page load(long position, int blocks) throws AshlarException {
    byte[] bytes = new byte[blocks * BLOCK_BYTES];
    return source.read(position, ByteBuffer.wrap(bytes)) ? Page.decode(bytes, position) : null;
  }

  /**
   * Makes the next checkpoint rewrite the page at {@code position}. Returns false if it is
   * obsolete.
   */
  public boolean relocatePage(int level, long block, LogPosition position) throws AshlarException {
    Page page = seek(block, level).page;
    if (page.storedAt != position.blocks()) {
      return false;
    }
    markDirty(page);
    return true;
  }

  // The next three methods read the whole tree and must not run concurrently with others.

  /** Removes the pages that are lost, and returns the blocks that they covered. */
  public RangeSet dropLostPages() throws AshlarException {
    RangeSet blocks = new RangeSet();
    for (Subtree lost : walk((_, _) -> {})) {
      Page parent = seek(lost.firstBlock, lost.level + 1).page;
      int row = parent.floor(lost.firstBlock);
      markDirty(parent);
      account(parent, -1);
      parent.remove(row, row + 1);
      account(parent, 1);
      rebalance(parent);
      blocks.add(lost.firstBlock, lost.endBlock);
    }
    return blocks;
  }

  /** Recounts the mapped blocks and the live blocks of each segment. */
  public void recount() throws AshlarException {
    segments.clearLive();
    mappedBlocks = 0;
    walkIntact((page, _) -> {
      if (!page.isDirty()) {
        segments.adjustLive(page.storedAt, page.storedBlocks);
      }
      for (int row = 0; page.level == 0 && row < page.size; row++) {
        countLive(page.positions[row], page.lengths[row]);
      }
    });
  }

  /** Makes the next checkpoint rewrite the pages whose positions match. */
  public void relocatePages(LongPredicate positions) throws AshlarException {
    List<Subtree> selected = new ArrayList<>();
    walkIntact((page, subtree) -> {
      if (!page.isDirty() && positions.test(page.storedAt)) {
        selected.add(subtree);
      }
    });
    for (Subtree subtree : selected) {
      markDirty(seek(subtree.firstBlock, subtree.level).page);
    }
  }

  private record Subtree(int level, long firstBlock, long endBlock) {}

  private void walkIntact(BiConsumer<Page, Subtree> visitor) throws AshlarException {
    if (!walk(visitor).isEmpty()) {
      throw new AshlarException(
          ErrorCode.DATA_LOST, "More of the volume was lost while it was being read; try again");
    }
  }

  /** Visits the readable pages without caching them, and returns the lost ones. */
  private List<Subtree> walk(BiConsumer<Page, Subtree> visitor) throws AshlarException {
    List<Subtree> lost = new ArrayList<>();
    walk(root, new Subtree(root.level, 0, Long.MAX_VALUE), visitor, lost);
    return lost;
  }

  private void walk(Page page, Subtree at, BiConsumer<Page, Subtree> visitor, List<Subtree> lost)
      throws AshlarException {
    visitor.accept(page, at);
    for (int row = 0; page.level > 0 && row < page.size; row++) {
      Subtree below =
          new Subtree(
              page.level - 1,
              Math.max(at.firstBlock, page.keys[row]),
              row + 1 < page.size ? page.keys[row + 1] : at.endBlock);
      Page child = page.children[row];
      try {
        child = child != null ? child : load(page.positions[row], page.lengths[row]);
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.DATA_LOST) {
          throw e;
        }
      }
      if (child == null) {
        lost.add(below);
      } else {
        walk(child, below, visitor, lost);
      }
    }
  }

  /** The block after the last mapped one. */
  public long end() throws AshlarException {
    Page last = seek(Long.MAX_VALUE - 1).page;
    return last.size == 0 ? 0 : last.end(last.size - 1);
  }

  /** Whether a lookup has failed because a page is lost. Needs no lock. */
  public boolean hasMetLostPage() {
    return foundLostPage;
  }

  public long mappedBlocks() {
    return mappedBlocks;
  }

  public int dirtyPages() {
    return dirtyPages;
  }

  public long memoryBytes() {
    return cleanBytes + dirtyBytes;
  }

  public long dirtyBytes() {
    return dirtyBytes;
  }

  /** Whether dirty pages, which cannot be evicted, have used up their share of the cache. */
  public boolean needsCheckpoint() {
    return dirtyBytes > memoryLimit.getAsLong() / 4 * 3;
  }

  /** Appends all dirty pages to the log and describes the tree in {@code manifest}. */
  public void checkpoint(LogTail log, NumberList manifest) {
    store(root, 0, log);
    manifest.add(root.storedAt);
    manifest.add(root.storedBlocks);
    manifest.add(mappedBlocks);
  }

  /** Loads the tree and the segment table that a manifest describes. */
  public void restore(NumberList manifest) throws AshlarException {
    long position = manifest.next();
    int blocks = manifest.nextInt();
    mappedBlocks = manifest.next();
    segments.restore(manifest);
    account(root, -1);
    root = Objects.requireNonNull(load(position, blocks));
    if (!root.liesWithin(0, Long.MAX_VALUE)) {
      throw Blocks.corrupt("map page", position);
    }
    account(root, 1);
  }

  private void store(Page page, long lowestBlock, LogTail log) {
    if (!page.isDirty()) {
      return;
    }
    for (int row = 0; row < page.children.length; row++) {
      Page child = page.children[row];
      if (child != null) {
        store(child, Math.max(lowestBlock, page.keys[row]), log);
        page.positions[row] = child.storedAt;
        page.lengths[row] = child.storedBlocks;
      }
    }
    ByteBuffer bytes = page.encode();
    account(page, -1);
    page.storedBlocks = Blocks.covering(bytes.remaining());
    page.storedAt =
        log.append(
            new LogEntry(LogEntry.Kind.MAP_PAGE, page.level, lowestBlock, page.storedBlocks),
            bytes);
    segments.adjustLive(page.storedAt, page.storedBlocks);
    account(page, 1);
  }

  private void markDirty(Page changed) {
    for (Page page = changed; page != null && !page.isDirty(); page = page.parent) {
      segments.adjustLive(page.storedAt, -page.storedBlocks);
      account(page, -1);
      page.storedAt = Page.DIRTY;
      account(page, 1);
    }
  }

  /** Splits an overfull page or removes an empty one, and then does the same for its parent. */
  private void rebalance(Page page) {
    if (page.size > pageRows) {
      split(page);
    } else if (page.size == 0) {
      account(page, -1);
      Page parent = page.parent;
      if (parent == null) {
        root = new Page(0);
        account(root, 1);
        return;
      }
      int row = parent.rowOf(page);
      account(parent, -1);
      parent.remove(row, row + 1);
      account(parent, 1);
      rebalance(parent);
    }
  }

  private void split(Page page) {
    Page parent = page.parent;
    if (parent == null) {
      parent = new Page(page.level + 1);
      parent.insertChild(0, 0, page);
      root = parent;
    } else {
      account(parent, -1);
    }
    account(page, -1);
    long separator = page.keys[page.size / 2];
    Page right = page.splitOff(page.size / 2);
    parent.insertChild(parent.rowOf(page) + 1, separator, right);
    account(page, 1);
    account(right, 1);
    account(parent, 1);
    rebalance(parent);
  }

  /** Adds a page to the memory totals ({@code sign} 1) or takes it out of them (-1). */
  private void account(Page page, int sign) {
    if (page.isDirty()) {
      dirtyBytes += sign * page.memoryBytes();
      dirtyPages += sign;
    } else {
      cleanBytes += sign * page.memoryBytes();
    }
  }

  /** Evicts the least recently used clean pages, many at a time to amortize the sort. */
  public void evictIfNeeded() {
    long limit = memoryLimit.getAsLong();
    long allowed = Math.max(limit - dirtyBytes, limit / 4);
    if (cleanBytes <= allowed) {
      return;
    }
    List<Page> candidates = new ArrayList<>();
    collectEvictable(root, candidates);
    candidates.sort(Comparator.comparingLong(page -> page.lastUsed));
    for (Page page : candidates) {
      Page parent = page.parent;
      if (parent != null && cleanBytes > allowed / 8 * 7) {
        parent.children[parent.rowOf(page)] = null;
        account(page, -1);
      }
    }
  }

  private static void collectEvictable(Page page, List<Page> candidates) {
    boolean evictable = !page.isDirty();
    for (Page child : page.children) {
      if (child != null) {
        evictable = false;
        collectEvictable(child, candidates);
      }
    }
    if (evictable) {
      candidates.add(page);
    }
  }
}
