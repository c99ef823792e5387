package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogEntry;
import dev.ashlar.volume.log.LogPosition;
import dev.ashlar.volume.log.LogTail;
import dev.ashlar.volume.log.LogWriter;
import dev.ashlar.volume.log.ReadAheadLog;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;

/**
 * Copies the live blocks of one segment of a volume's log to the end of the log, in bounded steps,
 * so that the segment can be freed. It first reads the <i>footers</i>, which list the blocks of
 * each batch of writes and are linked backwards. Then it copies forwards, each window in address
 * order, so that sequential data stays sequential. A failed step can be repeated. Not thread-safe.
 */
final class SegmentCopy {
  private static final int FOOTERS_PER_STEP = 512;
  private static final int ENTRIES_PER_CHECK = 96;
  private static final int MAX_WINDOW_BYTES = 4 << 20;

  private final VolumeState state;
  private final LogWriter writer;
  private final long segment;
  private final ReadAheadLog footerSource;

  /** The batches that have been found and not copied, in order. */
  private final Deque<Footer> batches = new ArrayDeque<>();

  /** The batches before this position have not been found yet. */
  private long unscannedEnd;

  private ByteBuffer window;

  /** An entry and the position of its payload. */
  private record Located(LogEntry entry, long position, boolean besidePages) {}

  /**
   * The segment must be durable up to {@code end}.
   *
   * @param window a buffer for larger windows than usual, or an empty one
   */
  SegmentCopy(VolumeState state, LogWriter writer, long segment, long end, ByteBuffer window) {
    this.window = window;
    this.state = state;
    this.writer = writer;
    this.segment = segment;
    footerSource = new ReadAheadLog(state.source);
    unscannedEnd = end;
  }

  long segment() {
    return segment;
  }

  boolean isDone() {
    return unscannedEnd <= segment && batches.isEmpty();
  }

  /**
   * Runs one step, and returns the net number of log blocks that it makes reclaimable.
   *
   * @param proceed is asked after each few entries, which may all need another page of the map
   */
  long step(Calls.Call<Boolean, AshlarException> proceed) throws AshlarException {
    try {
      for (int i = 0; i < FOOTERS_PER_STEP && unscannedEnd > segment; i++) {
        batches.addFirst(Footer.read(footerSource, unscannedEnd - 1));
        unscannedEnd = batches.getFirst().start();
      }
      return unscannedEnd > segment ? 0 : copyWindow(proceed);
    } catch (AshlarException e) {
      if (state.locked(() -> state.segments.hasLiveBlocks(segment))) {
        throw e;
      }
      return finish(); // it has died meanwhile, and may have been punched
    }
  }

  private long finish() {
    unscannedEnd = segment;
    batches.clear();
    return 0;
  }

  private long copyWindow(Calls.Call<Boolean, AshlarException> proceed) throws AshlarException {
    long start = batches.getFirst().start();
    long usualBytes = Math.min(MAX_WINDOW_BYTES, state.config.bufferBytes() / 4);
    long limit =
        start
            + Math.max(
                LogTail.MAX_BATCH_BLOCKS, Math.max(usualBytes, window.capacity()) / BLOCK_BYTES);
    List<Footer> taken = batches.stream().takeWhile(footer -> footer.position() <= limit).toList();
    if (taken.isEmpty()) {
      throw Blocks.corrupt("footer", batches.getFirst().position());
    }
    int bytes = (int) (taken.getLast().position() - start) * BLOCK_BYTES;
    if (window.capacity() < bytes) {
      window = ByteBuffer.allocate((int) (limit - start) * BLOCK_BYTES);
    }
    state.source.read(start * BLOCK_BYTES, window.clear().limit(bytes));
    if (!state.locked(() -> state.segments.hasLiveBlocks(segment))) {
      return finish();
    }
    // Obsolete pages count as no gain, because cleaning itself keeps producing them.
    long gained = 0;
    List<Located> entries = new ArrayList<>();
    for (Footer footer : taken) {
      boolean hasPages =
          footer.entries().stream().anyMatch(entry -> entry.kind() == LogEntry.Kind.MAP_PAGE);
      long position = footer.start();
      gained += hasPages ? 0 : footer.position() + 1 - position;
      for (LogEntry entry : footer.entries()) {
        entries.add(new Located(entry, position, hasPages));
        position += entry.payloadBlocks();
      }
    }
    entries.sort(Comparator.comparingLong(located -> located.entry.block()));
    int done = 0;
    for (Located located : entries) {
      if (++done % ENTRIES_PER_CHECK == 0 && !proceed.run()) {
        return 0;
      }
      writer.makeRoom();
      int copied = state.locked(() -> copy(located.entry, located.position, start));
      gained -= located.besidePages ? 0 : copied;
    }
    taken.forEach(_ -> batches.removeFirst());
    return gained;
  }

  /** Returns the number of data blocks that were copied. */
  private int copy(LogEntry entry, long position, long windowStart) throws AshlarException {
    if (entry.kind() == LogEntry.Kind.DATA) {
      return state.relocate(
          entry.block(),
          new LogPosition(position),
          window.slice((int) (position - windowStart) * BLOCK_BYTES, entry.count() * BLOCK_BYTES));
    }
    if (entry.kind() == LogEntry.Kind.MAP_PAGE) {
      var _ = state.map.relocatePage(entry.level(), entry.block(), new LogPosition(position));
      state.afterChange();
    }
    return 0;
  }
}
