package dev.ashlar.simulation;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** A simulated file: its content in the page cache, and an undo log back to the state on media. */
final class SimFile {
  private static final int PAGE = 4096;
  private static final int SECTOR = 512;

  /**
   * A change since the last sync.
   *
   * @param before the overwritten bytes, up to the old end of the file
   * @param after the written bytes; empty for a truncation
   * @param sizeBefore the file size before the change
   * @param sizeAfter the file size after it
   */
  private record Change(int position, byte[] before, byte[] after, int sizeBefore, int sizeAfter) {}

  private final List<Change> unsynced = new ArrayList<>();
  private final TreeSet<Integer> holes = new TreeSet<>();

  /**
   * Pages that a sync failed to write. As in Linux, they stay readable and clean until they are
   * evicted, although they are not on media.
   */
  private final TreeMap<Integer, byte[]> unwrittenPages = new TreeMap<>();

  private byte[] data = new byte[4096];
  private int size;

  /** The zeros of a spare that lie beyond the appends of the running process. */
  private int prefilledBytes;

  /** Makes an empty file a spare segment: durable zeros that appends overwrite. */
  void prefill(int bytes) {
    data = new byte[bytes];
    size = bytes;
    prefilledBytes = bytes;
  }

  int prefilledBytes() {
    return prefilledBytes;
  }

  /** Notes the end of an append. */
  void appended(long end) {
    prefilledBytes = Math.clamp(size - end, 0, prefilledBytes);
  }

  /** The next process cannot tell the remaining zeros from the segment's content. */
  void writerDied() {
    prefilledBytes = 0;
  }

  int size() {
    return size;
  }

  long allocated() {
    return Math.max(0, size - prefilledBytes - (long) holes.size() * PAGE);
  }

  int read(byte[] into, int offset, int length, long position) {
    int n = (int) Math.max(0, Math.min(length, size - position));
    if (n > 0) {
      System.arraycopy(data, (int) position, into, offset, n);
      int end = (int) position + n;
      unwrittenPages(position, n)
          .forEach((page, cached) -> {
            int from = Math.max(page * PAGE, (int) position);
            int to = Math.min((page + 1) * PAGE, end);
            System.arraycopy(
                cached, from - page * PAGE, into, offset + from - (int) position, to - from);
          });
    }
    return n;
  }

  /** Returns the unwritten cached pages that overlap a range. */
  private SortedMap<Integer, byte[]> unwrittenPages(long position, long length) {
    return unwrittenPages.subMap(
        (int) (position / PAGE), (int) ((position + length + PAGE - 1) / PAGE));
  }

  boolean hasUnwrittenPages() {
    return !unwrittenPages.isEmpty();
  }

  /** Evicts the unwritten pages of a range, so that reads see the media or later writes. */
  void evict(long position, long length) {
    unwrittenPages(position, length).clear();
  }

  void write(long position, byte[] bytes, int length) {
    if (!unwrittenPages.isEmpty()) {
      redirty(position, length);
    }
    int at = (int) position;
    int end = at + length;
    byte[] after = Arrays.copyOf(bytes, length);
    byte[] before = at < size ? Arrays.copyOfRange(data, at, Math.min(end, size)) : new byte[0];
    unsynced.add(new Change(at, before, after, size, Math.max(size, end)));
    put(at, after, 0, length);
    holes.subSet(at / PAGE, (end + PAGE - 1) / PAGE).clear();
  }

  /** A write to an unwritten cached page makes the whole page dirty again. */
  private void redirty(long position, int length) {
    SortedMap<Integer, byte[]> overlapping = unwrittenPages(position, length);
    Map<Integer, byte[]> dirty = new TreeMap<>(overlapping);
    overlapping.clear();
    dirty.forEach(
        (page, cached) -> write((long) page * PAGE, cached, Math.min(PAGE, size - page * PAGE)));
  }

  /** Applies a misdirected write. It bypasses the file system, so it cannot hit holes. */
  void misdirectedWrite(int position, byte[] bytes) {
    for (int from = 0; from < bytes.length; ) {
      int at = position + from;
      int to = Math.min(bytes.length, (at / PAGE + 1) * PAGE - position);
      if (!holes.contains(at / PAGE)) {
        write(at, Arrays.copyOfRange(bytes, from, to), to - from);
      }
      from = to;
    }
  }

  private void put(int at, byte[] bytes, int from, int to) {
    int end = at + to;
    if (end > data.length) {
      data = Arrays.copyOf(data, Math.max(end, data.length * 2));
    }
    System.arraycopy(bytes, from, data, at + from, to - from);
    size = Math.max(size, end);
  }

  void truncate(long to) {
    int end = (int) to;
    prefilledBytes = 0;
    if (end < size) {
      unwrittenPages.tailMap(end / PAGE, true).clear();
      unsynced.add(new Change(end, Arrays.copyOfRange(data, end, size), new byte[0], size, end));
      Arrays.fill(data, end, size, (byte) 0);
      size = end;
    }
  }

  void punch(long position, long length) {
    int n = (int) Math.max(0, Math.min(length, size - position));
    write(position, new byte[n], n);
    for (int page = (int) ((position + PAGE - 1) / PAGE);
        (page + 1L) * PAGE <= position + length;
        page++) {
      holes.add(page);
    }
  }

  void sync() {
    unsynced.clear();
  }

  private void undoAll() {
    for (Change c : unsynced.reversed()) {
      int oldSize = c.sizeBefore;
      holes.subSet(c.position / PAGE, (c.position + c.after.length + PAGE - 1) / PAGE).clear();
      put(c.position, c.before, 0, c.before.length);
      if (c.sizeAfter > oldSize) {
        Arrays.fill(data, oldSize, c.sizeAfter, (byte) 0);
      }
      size = oldSize;
    }
  }

  /**
   * Applies a failed sync: the dirty pages never reach the media, but stay readable until they are
   * evicted. The size is unchanged.
   */
  void failSync() {
    int currentSize = size;
    Map<Integer, byte[]> cachedPages = new TreeMap<>();
    for (Change c : unsynced) {
      for (int page = c.position / PAGE; page * PAGE < c.position + c.after.length; page++) {
        if (page * PAGE < currentSize && !holes.contains(page)) {
          cachedPages.put(page, Arrays.copyOfRange(data, page * PAGE, (page + 1) * PAGE));
        }
      }
    }
    undoAll();
    unsynced.clear();
    put(currentSize, new byte[0], 0, 0);
    unwrittenPages.putAll(cachedPages);
  }

  /**
   * @param tearing decides for one unsynced sector after another whether it reaches the media
   */
  void powerCut(Supplier<BooleanSupplier> tearing) {
    unwrittenPages.clear();
    if (unsynced.isEmpty()) {
      return;
    }
    undoAll();
    BooleanSupplier sectors = tearing.get();
    for (Change c : unsynced) {
      if (c.sizeAfter < c.sizeBefore) {
        if (sectors.getAsBoolean() && c.position < size) {
          Arrays.fill(data, c.position, size, (byte) 0);
          size = c.position;
        }
      } else {
        applyTornWrite(c, sectors);
      }
    }
    unsynced.clear();
  }

  private void applyTornWrite(Change c, BooleanSupplier sectors) {
    for (int from = 0; from < c.after.length; ) {
      int to = Math.min(c.after.length, from + SECTOR - (c.position + from) % SECTOR);
      if (sectors.getAsBoolean()) {
        put(c.position, c.after, from, to);
      }
      from = to;
    }
  }

  void flip(Random random) {
    int at = random.nextInt(size);
    data[at] ^= (byte) (1 << random.nextInt(8));
  }
}
