package dev.ashlar.volume.map;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.NumberList;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A node of the map: rows of (key, position, length), sorted by key. In a leaf (level 0) a row is
 * an extent. In a branch it is the lowest block and the stored copy of a child; the first key is 0.
 */
final class Page {
  static final long DIRTY = -1;
  private static final int GROWTH = 32;
  private static final int OVERHEAD_BYTES = 160;

  final int level;
  int size;
  long[] keys = {};
  long[] positions = {};
  int[] lengths = {};

  /** The cached children of a branch. */
  @Nullable Page[] children = {};

  @Nullable Page parent;

  /** Where the log holds this content, or {@link #DIRTY}. */
  long storedAt = DIRTY;

  int storedBlocks;
  long lastUsed;

  Page(int level) {
    this.level = level;
  }

  boolean isDirty() {
    return storedAt == DIRTY;
  }

  long memoryBytes() {
    return OVERHEAD_BYTES + keys.length * 20L + children.length * 4L;
  }

  /** The last row with a key of at most {@code key}, or -1. */
  int floor(long key) {
    int found = Arrays.binarySearch(keys, 0, size, key);
    return found >= 0 ? found : -found - 2;
  }

  long end(int row) {
    return keys[row] + lengths[row];
  }

  /**
   * Whether the rows are in order, apart, and within a range. The answers of any other page would
   * depend on the block at which a lookup begins.
   */
  boolean liesWithin(long start, long end) {
    long next = level == 0 ? start : start + 1;
    for (int row = level == 0 ? 0 : 1; row < size; row++) {
      if (keys[row] < next || keys[row] >= end || lengths[row] <= 0) {
        return false;
      }
      next = level == 0 ? end(row) : keys[row] + 1;
    }
    return level == 0 ? size == 0 || (next <= end && next > start) : size > 0 && keys[0] == 0;
  }

  int rowOf(Page child) {
    return Arrays.asList(children).indexOf(child);
  }

  void insert(int row, long key, long position, int length) {
    if (size == keys.length) {
      setCapacity(size + GROWTH);
    }
    copyRows(row, this, row + 1, size - row);
    keys[row] = key;
    positions[row] = position;
    lengths[row] = length;
    size++;
  }

  void insertChild(int row, long key, Page child) {
    insert(row, key, DIRTY, 0);
    adopt(row, child);
  }

  void adopt(int row, Page child) {
    children[row] = child;
    child.parent = this;
  }

  void remove(int from, int to) {
    copyRows(to, this, from, size - to);
    size -= to - from;
    if (level > 0) {
      Arrays.fill(children, size, children.length, null);
      keys[0] = 0;
    }
    if (keys.length > size + 2 * GROWTH) {
      setCapacity(size + GROWTH);
    }
  }

  /** Splits an extent that spans {@code block}, and returns the first row at or after it. */
  int cutAt(long block) {
    int row = floor(block - 1);
    if (row >= 0 && end(row) > block) {
      int kept = (int) (block - keys[row]);
      insert(row + 1, block, Extent.advance(positions[row], kept), lengths[row] - kept);
      lengths[row] = kept;
    }
    return row + 1;
  }

  /** Moves the rows from {@code row} on to a new page. */
  Page splitOff(int row) {
    Page right = new Page(level);
    right.size = size - row;
    right.setCapacity(right.size);
    copyRows(row, right, 0, right.size);
    for (Page child : right.children) {
      if (child != null) {
        child.parent = right;
      }
    }
    if (level > 0) {
      right.keys[0] = 0;
    }
    remove(row, size);
    return right;
  }

  private void copyRows(int from, Page target, int to, int count) {
    System.arraycopy(keys, from, target.keys, to, count);
    System.arraycopy(positions, from, target.positions, to, count);
    System.arraycopy(lengths, from, target.lengths, to, count);
    if (level > 0) {
      System.arraycopy(children, from, target.children, to, count);
    }
  }

  private void setCapacity(int rows) {
    keys = Arrays.copyOf(keys, rows);
    positions = Arrays.copyOf(positions, rows);
    lengths = Arrays.copyOf(lengths, rows);
    if (level > 0) {
      children = Arrays.copyOf(children, rows);
    }
  }

  ByteBuffer encode() {
    NumberList out = new NumberList();
    out.add(level);
    out.add(size);
    for (int row = 0; row < size; row++) {
      out.add(keys[row] - (row == 0 ? 0 : keys[row - 1]));
      out.add(positions[row] - (row == 0 ? 0 : positions[row - 1]));
      out.add(lengths[row]);
    }
    return out.encode();
  }

  static Page decode(byte[] bytes, long position) throws AshlarException {
    NumberList in = NumberList.decode(bytes, "map page", position);
    Page page = new Page(in.nextInt());
    page.size = in.nextInt();
    page.setCapacity(page.size);
    for (int row = 0; row < page.size; row++) {
      page.keys[row] = in.next() + (row == 0 ? 0 : page.keys[row - 1]);
      page.positions[row] = in.next() + (row == 0 ? 0 : page.positions[row - 1]);
      page.lengths[row] = in.nextInt();
    }
    page.storedAt = position;
    page.storedBlocks = Blocks.covering(bytes.length);
    return page;
  }
}
