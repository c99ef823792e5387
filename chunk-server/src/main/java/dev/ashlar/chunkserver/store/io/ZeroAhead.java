package dev.ashlar.chunkserver.store.io;

import java.io.IOException;

/**
 * Keeps zeros ahead of a segment's end while its syncs are small. A sync that grows a file, even
 * into preallocated space, commits the file system's journal, which takes a hard disk two more
 * seeks. A sync of overwritten bytes does not. The zeros double the bytes that are written, so
 * large syncs get none. Not thread-safe.
 */
final class ZeroAhead {
  /** Syncs of this size are small on any device. */
  private static final long MIN_SMALL_BYTES = 64 << 10;

  /** A hard disk writes about this much in the time of two seeks. */
  private static final long MAX_SMALL_BYTES = 3 << 19;

  /** A cautious estimate of the time to write a byte. */
  private static final long NS_PER_BYTE = 16;

  /** Starts high, so that a few syncs cause no zeros. */
  private long averageBytes = RealSegmentFile.RESERVE;

  private long syncedEnd;
  private long growingSyncNs;

  /** Syncs the file. Zeros may be written up to {@code reserved}. */
  void sync(DirectAppender file, long reserved) throws IOException {
    averageBytes += (Math.max(0, file.end() - syncedEnd) - averageBytes) / 4;
    syncedEnd = file.end();
    boolean grows = file.grows();
    if (grows
        && averageBytes
            < Math.min(MAX_SMALL_BYTES, MIN_SMALL_BYTES + growingSyncNs / NS_PER_BYTE)) {
      file.fillTo(reserved);
    }
    file.flush();
    long startNs = System.nanoTime();
    file.sync();
    growingSyncNs = grows ? System.nanoTime() - startNs : growingSyncNs;
  }
}
