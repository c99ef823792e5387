package dev.ashlar.lmdb;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.zip.CRC32C;

/**
 * The checksums of the branches and leaves of an open file. LMDB's format has no place for them, so
 * they are taken when a page is written or first read, and live in memory. They therefore cover the
 * files of all releases, and also reveal a write that the disk has dropped. They take at most four
 * bytes for each page of the file. Thread-safe.
 */
final class PageChecksums {
  private static final int RUN = 1 << 10;
  private static final int UNKNOWN = 0;

  /** By the page number divided by {@link #RUN}. */
  private final Map<Integer, int[]> runs = new HashMap<>();

  void written(int number, ByteBuffer page) {
    int crc = crc(page);
    synchronized (this) {
      run(number)[number % RUN] = crc;
    }
  }

  /** Whether a page is what it was when it was written or first read. */
  boolean matches(int number, ByteBuffer page) {
    int crc = crc(page);
    synchronized (this) {
      int[] run = run(number);
      if (run[number % RUN] == UNKNOWN) {
        run[number % RUN] = crc;
      }
      return run[number % RUN] == crc;
    }
  }

  private int[] run(int number) {
    return runs.computeIfAbsent(number / RUN, _ -> new int[RUN]);
  }

  private static int crc(ByteBuffer page) {
    CRC32C crc = new CRC32C();
    crc.update(page.duplicate().clear());
    return (int) crc.getValue() == UNKNOWN ? 1 : (int) crc.getValue();
  }
}
