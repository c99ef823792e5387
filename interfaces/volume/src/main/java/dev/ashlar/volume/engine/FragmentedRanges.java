package dev.ashlar.volume.engine;

import dev.ashlar.volume.log.RangeSet;
import java.util.LinkedHashMap;
import java.util.OptionalLong;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a volume that clients have read completely, in large requests, and found scattered
 * over the log. It outlives an attachment, so that whoever writes the log next can defragment them.
 * Thread-safe.
 */
public final class FragmentedRanges {
  /** The unit of defragmentation. */
  static final int UNIT_BYTES = 1 << 20;

  /** A unit is fragmented from this many jumps in the log; one overwritten block causes two. */
  static final int MIN_JUMPS = 16;

  private static final int MIN_READ_BYTES = 32 << 10;
  private static final int MAX_PARTLY_READ = 256;
  private static final int MAX_RANGES = 4_096;

  private record Progress(long bytes, int jumps) {}

  /** By unit, oldest first. */
  private final SequencedMap<Long, Progress> partlyRead = new LinkedHashMap<>();

  /** In units. */
  private final RangeSet fragmented = new RangeSet();

  private long taken;
  private volatile @Nullable Long lastReadNs;

  /** Records a client's read, which had to jump this many times in the log. */
  void recordRead(long offset, int length, int jumps, long nowNs) {
    lastReadNs = nowNs;
    long end = offset + length;
    for (long at = offset; length >= MIN_READ_BYTES && at < end; ) {
      long bytes = Math.min(end - at, UNIT_BYTES - at % UNIT_BYTES);
      add(at / UNIT_BYTES, new Progress(bytes, (int) Math.ceilDiv(jumps * bytes, length)));
      at += bytes;
    }
  }

  private synchronized void add(long unit, Progress read) {
    Progress total =
        partlyRead.merge(unit, read, (a, b) -> new Progress(a.bytes + b.bytes, a.jumps + b.jumps));
    if (total.bytes >= UNIT_BYTES) {
      partlyRead.remove(unit);
      if (total.jumps >= MIN_JUMPS && fragmented.rangeCount() < MAX_RANGES) {
        fragmented.add(unit, unit + 1);
      }
    } else if (partlyRead.size() > MAX_PARTLY_READ) {
      partlyRead.pollFirstEntry();
    }
  }

  /** Removes the lowest unit, and returns its offset. */
  synchronized OptionalLong take() {
    taken += fragmented.isEmpty() ? 0 : 1;
    return fragmented.isEmpty()
        ? OptionalLong.empty()
        : OptionalLong.of(fragmented.removeFirst() * UNIT_BYTES);
  }

  /** The number of units that have been handled. */
  public synchronized long progress() {
    return taken;
  }

  public synchronized boolean isEmpty() {
    return fragmented.isEmpty();
  }

  public synchronized void clear() {
    fragmented.clear();
  }

  /** Whether a client has read the volume after this time. */
  public boolean wasReadSince(long ns) {
    Long last = lastReadNs;
    return last != null && last - ns > 0;
  }
}
