package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.protocol.internal.errors.Invariant;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Tracks the live and the allocated bytes of each segment. Disk's thread only, except that any
 * thread may read the total.
 */
final class SpaceMap {
  private static final class Use {
    private long live;
    private long records;
    private long allocated;
  }

  private final Map<Integer, Use> segments = new HashMap<>();
  private final AtomicLong allocated = new AtomicLong();

  /** Bytes on disk of all segments. */
  long allocated() {
    return allocated.get();
  }

  /** Bytes on disk of a segment. */
  long allocated(int segment) {
    return use(segment).allocated;
  }

  void allocated(int segment, long bytes) {
    Use use = use(segment);
    allocated.addAndGet(bytes - use.allocated);
    use.allocated = bytes;
  }

  /** The live block bytes in a segment. Bytes shared between versions count once. */
  long live(int segment) {
    return use(segment).live;
  }

  /** Checks that bytes about to be freed count as live. If not, some bytes were freed twice. */
  void requireCounted(Extent extent) {
    long live = live(LogAddress.segment(extent.address()));
    Invariant.check(
        extent.length() <= live,
        () ->
            "%d bytes at %s are to be freed, but their segment counts %d live bytes"
                .formatted(extent.length(), LogAddress.text(extent.address()), live));
  }

  /** Whether a segment holds neither live bytes nor the newest seal of a block. */
  boolean isUnused(int segment) {
    return live(segment) == 0 && records(segment) == 0;
  }

  /** Counts an extent as live (sign 1) or dead (sign -1). */
  void live(Extent extent, int sign) {
    if (sign < 0) {
      requireCounted(extent);
    }
    use(LogAddress.segment(extent.address())).live += (long) sign * extent.length();
  }

  /**
   * The approximate record overhead of the sealed blocks. It is charged to the segment with the
   * seal, which for a small block holds all its records.
   */
  long records(int segment) {
    return use(segment).records;
  }

  /** Adds (sign 1) or removes (sign -1) the record overhead of a sealed block. */
  void sealed(BlockRow row, int sign) {
    use(row.sealTo()).records += (long) sign * row.recordBytes();
  }

  void restore(int segment, long live, long records) {
    use(segment).live = live;
    use(segment).records = records;
  }

  void drop(int segment) {
    Use use = segments.remove(segment);
    if (use != null) {
      allocated.addAndGet(-use.allocated);
    }
  }

  private Use use(int segment) {
    return segments.computeIfAbsent(segment, s -> new Use());
  }
}
