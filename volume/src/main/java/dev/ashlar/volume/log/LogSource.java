package dev.ashlar.volume.log;

import dev.ashlar.protocol.AshlarException;
import java.nio.ByteBuffer;
import java.util.List;

/** The committed content of a log file. Thread-safe. */
public interface LogSource {
  /** The committed size in bytes. */
  long size();

  /** Fills {@code target} from a byte offset. Holes read as zeros. */
  void read(long offset, ByteBuffer target) throws AshlarException;

  /** Fills each target from its byte offset. */
  default void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    for (int i = 0; i < offsets.length; i++) {
      read(offsets[i], targets[i]);
    }
  }

  /** Shortens a range to end where a stored piece ends, so that reading it takes fewer requests. */
  default int alignedLength(long offset, int maxLength) throws AshlarException {
    return maxLength;
  }

  /** The stored byte ranges, without holes, in order. Needed only to recover from a loss. */
  default List<RangeSet.Range> storedRanges() throws AshlarException {
    return RangeSet.of(0, size()).ranges();
  }
}
