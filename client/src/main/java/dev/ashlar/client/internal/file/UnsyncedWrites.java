package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.read.ByteRange;
import dev.ashlar.protocol.JournalFormat;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The ranges written since the last journal record or snapshot of {@link PendingChanges}, from
 * which a small fsync builds its journal record. Guarded by the file's write lock.
 */
final class UnsyncedWrites {

  /** Above this, only a journal on SSDs takes an fsync. */
  static final int LARGE_BYTES = 256 << 10;

  /** Above this, it is always cheaper to stripe the data at once. */
  private static final int MAX_BYTES = 2 << 20;

  private static final int MAX_RANGES = 256;

  private final List<ByteRange> ranges = new ArrayList<>();
  private long bytes;
  private boolean needsCommit;
  private long since;

  void add(long offset, int length) {
    bytes += length;
    needsCommit |= bytes > MAX_BYTES || ranges.size() == MAX_RANGES;
    if (!needsCommit) {
      long start =
          !ranges.isEmpty() && ranges.getLast().end() == offset
              ? ranges.removeLast().offset()
              : offset;
      ranges.add(new ByteRange(start, offset + length - start));
    }
  }

  /** Notes a change that a journal cannot express. */
  void requireCommit() {
    needsCommit = true;
  }

  /** Whether only a journal on SSDs could take the writes. */
  boolean isLarge() {
    return !needsCommit && bytes > LARGE_BYTES;
  }

  /** The sequence number of the last change that is not tracked here. */
  long since() {
    return since;
  }

  void reset(long sequence) {
    ranges.clear();
    bytes = 0;
    needsCommit = false;
    since = sequence;
  }

  /** A copy of the writes, or null if they cannot be journaled. */
  JournalFormat.@Nullable Entry toEntry(PendingChanges pending, long modifiedNs) {
    if (needsCommit || ranges.isEmpty()) {
      return null;
    }
    List<JournalFormat.Write> writes = new ArrayList<>();
    for (ByteRange range : ranges) {
      byte[] copy = new byte[(int) range.length()];
      if (pending.copyFromMemory(range.offset(), range.end(), ByteBuffer.wrap(copy)).size() > 0) {
        return null; // already uploaded
      }
      writes.add(new JournalFormat.Write(range.offset(), copy));
    }
    return new JournalFormat.Entry(pending.size(), modifiedNs, writes);
  }
}
