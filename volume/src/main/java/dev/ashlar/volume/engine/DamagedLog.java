package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.BaseSource.RecordedBase;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.log.RangeSet.Range;
import dev.ashlar.volume.store.Store;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads a partly lost volume log for recovery. The log is freed in <i>segments</i>, each time after
 * a <i>checkpoint</i> has saved the block map. An older state may refer to segments that were freed
 * by a checkpoint that is now lost, so reading a freed segment fails instead of returning zeros.
 *
 * <p>If the volume has a store, the log's <i>base</i> in it replaces everything before a position,
 * the <i>floor</i>. That part is not searched, and the floor acts as a checkpoint with an empty
 * map.
 */
public final class DamagedLog implements LogSource {
  /** Every log begins with a map page, a manifest and a footer, which add nothing to its base. */
  private static final int STUB_BLOCKS = 3;

  private final LogSource log;
  private final long end;
  private final RangeSet stored = new RangeSet();
  private final Footer newest;
  private final LogBase base;

  /** The position before which the log has nothing that its base lacks. */
  private final long start;

  /** Stands for the footer before {@link #start}; null if the log needs all of its batches. */
  private final @Nullable Footer floor;

  /**
   * The readable footer before another one.
   *
   * @param footer null at the start of the log
   * @param skippedLost whether lost batches lie in between
   * @param skippedHole whether punched segments lie in between
   */
  record Step(@Nullable Footer footer, boolean skippedLost, boolean skippedHole) {}

  /** Fails with DATA_LOST if neither a footer nor a recorded base is left. */
  public DamagedLog(LogSource log) throws AshlarException {
    this.log = log;
    end = log.size() / BLOCK_BYTES;
    for (Range range : log.storedRanges()) {
      stored.add(range.start() / BLOCK_BYTES, Math.ceilDiv(range.end(), BLOCK_BYTES));
    }
    RecordedBase recorded = isReadable(end - 1, 1) ? null : recordedBase();
    long recordedStart = recorded == null ? 0 : Math.max(recorded.base().floor(), STUB_BLOCKS);
    Footer found = search(end - 1, recordedStart).footer;
    if (found == null) {
      if (recorded == null) {
        throw new AshlarException(
            ErrorCode.DATA_LOST,
            "Nothing readable is left of the volume; roll it back to a snapshot, or remove it");
      }
      base = recorded.base();
      start = recordedStart;
      newest = footerBefore(start, Store.SEGMENT_BLOCKS, recorded.volumeBytes());
      floor = newest;
      return;
    }
    newest = found;
    LogBase own = Footer.readBase(log, found.position());
    // The store may have released the base that an older footer names.
    base = recorded != null && recorded.base().floor() > own.floor() ? recorded.base() : own;
    boolean stubLost = base.floor() == 0 && base.hasData() && !isReadable(0, STUB_BLOCKS);
    start = stubLost ? STUB_BLOCKS : base.floor();
    floor = start == 0 ? null : footerBefore(start, found.segmentBlocks(), found.volumeBytes());
  }

  private boolean isReadable(long position, int blocks) throws AshlarException {
    return position >= 0
        && Calls.attempt(
            () -> log.read(position * BLOCK_BYTES, ByteBuffer.allocate(blocks * BLOCK_BYTES)),
            ErrorCode.DATA_LOST);
  }

  private @Nullable RecordedBase recordedBase() throws AshlarException {
    return log instanceof BaseSource source ? source.recordedBase().orElse(null) : null;
  }

  private static Footer footerBefore(long start, int segmentBlocks, long volumeBytes) {
    return new Footer(segmentBlocks, start - 1, -1, 0, volumeBytes, 0, 0, List.of());
  }

  /** The last footer that can be read, or else an empty one at the floor of the base. */
  public Footer newest() {
    return newest;
  }

  /** The base of the newest state that can be recovered. */
  public LogBase base() {
    return base;
  }

  /** An empty footer at the floor of the base; null if the log needs all of its batches. */
  @Nullable Footer floor() {
    return floor;
  }

  /** Whether a segment was punched that an earlier footer counts, and that its state may need. */
  boolean isPunchedSince(Footer footer) {
    if (storedBlocks(0, footer.position() + 1) >= footer.logBlocks()) {
      return false;
    }
    long blocks = newest.segmentBlocks();
    return start == 0
        || LongStream.rangeClosed(Math.ceilDiv(start, blocks), footer.position() / blocks)
            .anyMatch(segment -> isPunched(segment * blocks));
  }

  Step before(Footer footer) throws AshlarException {
    return search(footer.previous(), start);
  }

  /** Finds the footer at {@code expected}, or else the nearest one before it, down to a limit. */
  private Step search(long expected, long limit) throws AshlarException {
    boolean lost = false;
    long first = stored.lastBefore(expected + 1);
    for (long at = first; at >= limit; at = stored.lastBefore(at)) {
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
    return new Step(null, lost, expected >= limit && hasHole(limit - 1, expected));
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
