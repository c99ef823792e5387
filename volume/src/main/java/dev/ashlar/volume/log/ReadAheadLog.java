package dev.ashlar.volume.log;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * Serves runs of small reads that lie close together, forwards or backwards, from one large read.
 * Recovery reads thousands of footers and map pages that way. One thread may use it until {@link
 * #stop}, and any number afterwards.
 */
public final class ReadAheadLog implements LogSource {
  private static final int WINDOW_BYTES = 512 << 10;
  private static final int NEAR_BYTES = WINDOW_BYTES / 4;

  /**
   * The number of nearby reads that starts read-ahead, so that a short recovery reads no more than
   * it needs.
   */
  private static final int MIN_NEARBY_READS = 16;

  private final LogSource log;
  private ByteBuffer window = ByteBuffer.allocate(0);
  private long windowStart;
  private long lastOffset;
  private int nearbyReads;
  private volatile boolean stopped;

  public ReadAheadLog(LogSource log) {
    this.log = log;
  }

  /** Passes all further reads through. */
  public void stop() {
    window = ByteBuffer.allocate(0);
    stopped = true;
  }

  @Override
  public long size() {
    return log.size();
  }

  @Override
  public int alignedLength(long offset, int maxLength) throws AshlarException {
    return log.alignedLength(offset, maxLength);
  }

  @Override
  public List<RangeSet.Range> storedRanges() throws AshlarException {
    return log.storedRanges();
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    if (!stopped) {
      long step = offset - lastOffset;
      lastOffset = offset;
      nearbyReads = Math.abs(step) <= NEAR_BYTES ? nearbyReads + 1 : nearbyReads / 2;
      if (nearbyReads >= MIN_NEARBY_READS && !contains(offset, target)) {
        load(step < 0 ? Math.max(0, offset + target.remaining() - WINDOW_BYTES) : offset);
      }
      if (contains(offset, target)) {
        target.put(window.slice((int) (offset - windowStart), target.remaining()));
        return;
      }
    }
    log.read(offset, target);
  }

  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    log.read(offsets, targets);
  }

  private boolean contains(long offset, ByteBuffer target) {
    return offset >= windowStart && offset + target.remaining() <= windowStart + window.limit();
  }

  private void load(long start) throws AshlarException {
    if (window.capacity() == 0) {
      window = ByteBuffer.allocate(WINDOW_BYTES);
    }
    windowStart = start;
    try {
      log.read(start, window.clear().limit(Math.clamp(size() - start, 0, WINDOW_BYTES)));
    } catch (AshlarException e) {
      window.limit(0);
      if (e.code() != ErrorCode.DATA_LOST
          && e.code() != ErrorCode.DATA_AWAY
          && e.code() != ErrorCode.CORRUPT) {
        throw e;
      }
      stop(); // the damage may lie outside the blocks that are needed
    }
  }
}
