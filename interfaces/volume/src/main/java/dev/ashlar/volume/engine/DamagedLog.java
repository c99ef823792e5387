package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.log.RangeSet.Range;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Reads a partly lost volume log for recovery. An older state may refer to segments that were freed
 * by a checkpoint that is now lost, so reading a freed segment fails instead of returning zeros.
 */
public final class DamagedLog implements LogSource {
  private final LogSource log;
  private final long end;
  private final RangeSet stored = new RangeSet();
  private final Footer newest;

  /**
   * The readable footer before another one.
   *
   * @param footer null at the start of the log
   * @param skippedLost whether lost batches lie in between
   * @param skippedHole whether punched segments lie in between
   */
  record Step(@Nullable Footer footer, boolean skippedLost, boolean skippedHole) {}

  /** Fails with DATA_LOST if no footer at all is left. */
  public DamagedLog(LogSource log) throws AshlarException {
    this.log = log;
    end = log.size() / BLOCK_BYTES;
    for (Range range : log.storedRanges()) {
      stored.add(range.start() / BLOCK_BYTES, Math.ceilDiv(range.end(), BLOCK_BYTES));
    }
    Footer found = search(end - 1).footer;
    if (found == null) {
      throw new AshlarException(
          ErrorCode.DATA_LOST,
          "Nothing readable is left of the volume; roll it back to a snapshot, or remove it");
    }
    newest = found;
  }

  /** The last footer that can be read. */
  public Footer newest() {
    return newest;
  }

  Step before(Footer footer) throws AshlarException {
    return search(footer.previous());
  }

  /** Finds the footer at {@code expected}, or else the nearest one before it. */
  private Step search(long expected) throws AshlarException {
    boolean lost = false;
    long first = stored.lastBefore(expected + 1);
    for (long at = first; at >= 0; at = stored.lastBefore(at)) {
      try {
        return new Step(Footer.read(log, at), lost, hasHole(at, expected));
      } catch (AshlarException e) {
        // After a loss the search passes through payload, which does not decode as a footer.
        boolean payload =
            lost && (e.code() == ErrorCode.CORRUPT || e.code() == ErrorCode.UNSUPPORTED_VERSION);
        if (e.code() != ErrorCode.DATA_LOST && !payload) {
          throw e;
        }
        lost = true;
      }
    }
    return new Step(null, lost, hasHole(-1, expected));
  }

  private boolean hasHole(long found, long expected) {
    return storedBlocks(found + 1, expected + 1) < expected - found;
  }

  long storedBlocks(long from, long to) {
    return stored.within(from, to).stream().mapToLong(Range::length).sum();
  }

  /** The last stored position of a segment, or -1 if the segment was punched out. */
  long lastStored(long segment) {
    long last = stored.lastBefore(segment + newest.segmentBlocks());
    return last < segment ? -1 : last;
  }

  boolean isPunched(long position) {
    return position < end && lastStored(position - position % newest.segmentBlocks()) < 0;
  }

  RangeSet stored() {
    return stored;
  }

  @Override
  public long size() {
    return log.size();
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    if (isPunched(offset / BLOCK_BYTES)) {
      throw new AshlarException(ErrorCode.DATA_LOST, "Its only copy was in a lost part of the log");
    }
    log.read(offset, target);
  }
}
