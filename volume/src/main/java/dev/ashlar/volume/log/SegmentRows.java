package dev.ashlar.volume.log;

import java.util.Arrays;

/**
 * The rows of a segment table, sorted by position, in 8 bytes each. A row packs the number of its
 * segment above its counts of written and live blocks. With segments of 32 MiB, that addresses a
 * log of 1 EiB. Not thread-safe.
 */
public final class SegmentRows {
  private static final int MIN_SPARE_ROWS = 16;

  /** The array grows by this fraction, and shrinks once twice as much of it is unused. */
  private static final int SPARE_DIVISOR = 32;

  private final int segmentBlocks;
  private final int countBits;
  private final long countMask;
  private long[] rows = {};
  private int size;

  public SegmentRows(int segmentBlocks) {
    this.segmentBlocks = segmentBlocks;
    countBits = Integer.SIZE - Integer.numberOfLeadingZeros(segmentBlocks);
    countMask = (1L << countBits) - 1;
  }

  public int size() {
    return size;
  }

  public long memoryBytes() {
    return (long) rows.length * Long.BYTES;
  }

  public long start(int row) {
    return (rows[row] >>> (2 * countBits)) * segmentBlocks;
  }

  public int written(int row) {
    return (int) ((rows[row] >>> countBits) & countMask);
  }

  public int live(int row) {
    return (int) (rows[row] & countMask);
  }

  public void setWritten(int row, int blocks) {
    rows[row] = (rows[row] & ~(countMask << countBits)) | ((blocks & countMask) << countBits);
  }

  public void setLive(int row, int blocks) {
    rows[row] = (rows[row] & ~countMask) | (blocks & countMask);
  }

  /** The row of the segment that has a position, or -1. */
  public int find(long position) {
    long number = position / segmentBlocks;
    if (!isAddressable(number)) {
      return -1;
    }
    int found = Arrays.binarySearch(rows, 0, size, number << (2 * countBits));
    int row = found >= 0 ? found : -found - 1;
    return row < size && rows[row] >>> (2 * countBits) == number ? row : -1;
  }

  private boolean isAddressable(long number) {
    return number >= 0 && number <= Long.MAX_VALUE >>> (2 * countBits);
  }

  /** Appends an empty segment, which must follow all others. */
  public void add(long start) {
    long number = start / segmentBlocks;
    if (!isAddressable(number)) {
      throw new IllegalArgumentException("A volume's log cannot reach block " + start);
    }
    if (size == rows.length) {
      rows = Arrays.copyOf(rows, size + spareRows());
    }
    rows[size++] = number << (2 * countBits);
  }

  public void move(int from, int to) {
    rows[to] = rows[from];
  }

  public void truncate(int count) {
    size = count;
    if (rows.length > size + 2 * spareRows()) {
      rows = Arrays.copyOf(rows, size + spareRows());
    }
  }

  private int spareRows() {
    return Math.max(MIN_SPARE_ROWS, size / SPARE_DIVISOR);
  }
}
