package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogEntry;
import dev.ashlar.volume.log.LogTail;
import dev.ashlar.volume.log.LogWriter;
import dev.ashlar.volume.map.BlockMap;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reclaims the space of overwritten and trimmed blocks. It copies the live blocks of the emptiest
 * segment to the end of the log, and then a checkpoint punches the segment out.
 *
 * <p>The {@link CleaningPolicy} decides when to clean. Above its limit, writers clean too and may
 * write a third of the space that they free, so they are slowed but never refused.
 */
final class Cleaner {
  private static final Logger LOG = LoggerFactory.getLogger(Cleaner.class);

  /**
   * Blocks freed per block of write credit. More than two, because a flushed write of one block
   * also appends a footer.
   */
  private static final int FREED_PER_CREDIT = 3;

  /** Bounds a write's wait when cleaning frees almost nothing. */
  private static final int MAX_STEPS_PER_WRITE = 256;

  private final VolumeState state;
  private final LogWriter writer;

  /** Held for one step, and taken before the locks of the writer and the state. */
  private final ReentrantLock stepLock = new ReentrantLock(true);

  /** The blocks that may be written before the garbage is checked again. */
  private final AtomicLong credit = new AtomicLong();

  private final Set<Long> unreadable = ConcurrentHashMap.newKeySet();
  private volatile long sharedEnd;
  private ByteBuffer window = ByteBuffer.allocate(0);

  /** The part of the current victim that remains to be copied. It is processed backwards. */
  private long victimStart;

  private long victimEnd;

  /** Freed blocks that have not become credit yet. */
  private long freed;

  Cleaner(VolumeState state, LogWriter writer) {
    this.state = state;
    this.writer = writer;
  }

  void setSharedEnd(long position) {
    sharedEnd = position;
  }

  boolean isCopying() {
    stepLock.lock();
    try {
      return victimEnd > victimStart;
    } finally {
      stepLock.unlock();
    }
  }

  boolean isShared(long position) {
    return position < sharedEnd;
  }

  /** Admits a write, after cleaning on the caller's thread if there is too much garbage. */
  void admit(int blocks) throws AshlarException {
    if (credit.addAndGet(-blocks) >= 0) {
      return;
    }
    stepLock.lock();
    try {
      for (int steps = 0; credit.get() < 0; ) {
        long headroom = policy().headroom();
        if (headroom > 0 || ++steps > MAX_STEPS_PER_WRITE || !step(false)) {
          // Half, because a flushed write of one block also appends a footer.
          credit.set(
              Math.max(Math.min(headroom, state.segmentFill) / 2, state.config.batchBlocks()));
        }
      }
    } catch (AshlarException e) {
      credit.addAndGet(blocks);
      throw e;
    } finally {
      stepLock.unlock();
    }
  }

  /** Does a bounded amount of work. Returns false if none is needed. */
  boolean step(boolean idle) throws AshlarException {
    stepLock.lock();
    try {
      if (victimEnd > victimStart) {
        copyWindow();
        return true;
      }
      return chooseWork(idle);
    } finally {
      stepLock.unlock();
    }
  }

  /** Whether cleaning, or the deletions that it has caused, will soon free over two segments. */
  boolean expectsSpace() throws AshlarException {
    return policy().expectsSpace();
  }

  private CleaningPolicy policy() throws AshlarException {
    return state.locked(() -> new CleaningPolicy(state, writer.isFull(), sharedEnd, unreadable));
  }

  private boolean chooseWork(boolean idle) throws AshlarException {
    CleaningPolicy policy = policy();
    if (policy.shouldCheckpoint(idle)) {
      writer.makeRoom();
      state.change(state::checkpoint);
      if (idle || policy.isShortOfSpace()) {
        writer.flush();
      }
      return true;
    }
    if (policy.shouldCopy(idle)) {
      startVictim(policy.victim());
      return true;
    }
    if (idle) {
      window = ByteBuffer.allocate(0);
    }
    return false;
  }

  private void startVictim(long victim) throws AshlarException {
    long end =
        state.locked(() -> {
          if (state.segments.segmentOf(state.tail.end() - 1) == victim) {
            state.tail.startSegmentFrom(0);
            var _ = state.tail.reserve(0); // the last segment of the table is never reclaimed
          }
          return state.segments.hasLiveBlocks(victim) ? state.segments.end(victim) : victim;
        });
    if (state.source.size() < end * BLOCK_BYTES) {
      writer.flush();
    }
    victimStart = victim;
    victimEnd = end;
  }

  /** Reads the end of the victim, at least one whole batch, and copies its live blocks. */
  private void copyWindow() throws AshlarException {
    long start = Math.max(victimStart, victimEnd - LogTail.MAX_BATCH_BLOCKS - 1);
    int bytes = (int) (victimEnd - start) * BLOCK_BYTES;
    if (window.capacity() < bytes) {
      window = ByteBuffer.allocate(bytes);
    }
    try {
      state.source.read(start * BLOCK_BYTES, window.clear().limit(bytes));
      if (!state.locked(() -> state.segments.hasLiveBlocks(victimStart))) {
        victimEnd = victimStart;
      }
      while (victimEnd > start) {
        Footer footer = Footer.decode(windowBlocks(victimEnd - 1 - start, 1), victimEnd - 1);
        if (footer.start() < start) {
          break;
        }
        int copied = copyBatch(footer, start);
        // Obsolete pages earn no credit, because cleaning itself keeps producing them.
        boolean hasMapPages =
            footer.entries().stream().anyMatch(e -> e.kind() == LogEntry.Kind.MAP_PAGE);
        freed += hasMapPages ? 0 : victimEnd - footer.start() - copied;
        long earned = freed / FREED_PER_CREDIT;
        freed %= FREED_PER_CREDIT;
        credit.updateAndGet(now -> now > state.config.batchBlocks() ? now : now + earned);
        victimEnd = footer.start();
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.DATA_LOST && e.code() != ErrorCode.CORRUPT) {
        throw e;
      }
      LOG.error(
          "Cannot clean the segment at byte {}, keeping it: {}",
          victimStart * BLOCK_BYTES,
          e.getMessage());
      unreadable.add(victimStart);
      victimEnd = victimStart;
    }
  }

  private ByteBuffer windowBlocks(long first, int count) {
    return window.slice((int) first * BLOCK_BYTES, count * BLOCK_BYTES);
  }

  /** Returns the number of live blocks. */
  private int copyBatch(Footer footer, long windowStart) throws AshlarException {
    writer.makeRoom();
    int copied = 0;
    long next = footer.start();
    for (LogEntry entry : footer.entries()) {
      long position = next;
      copied +=
          switch (entry.kind()) {
            case DATA -> state.locked(() -> copyData(entry, position, windowStart));
            case MAP_PAGE -> state.locked(() -> copyPage(entry, position));
            case TRIM, MANIFEST -> 0;
          };
      next += entry.payloadBlocks();
    }
    return copied;
  }

  private int copyData(LogEntry entry, long position, long windowStart) throws AshlarException {
    int copied = 0;
    for (int done = 0; done < entry.count(); ) {
      long block = entry.block() + done;
      BlockMap.Cursor cursor = state.map.seek(block);
      Extent current = cursor.extent(entry.count() - done);
      int count = current.count();
      if (current.position() == position + done) {
        count = state.put(cursor, block, count, windowBlocks(position + done - windowStart, count));
        copied += count;
      }
      done += count;
    }
    return copied;
  }

  private int copyPage(LogEntry entry, long position) throws AshlarException {
    boolean live = state.map.relocatePage(entry.level(), entry.block(), position);
    state.afterChange();
    return live ? entry.count() : 0;
  }
}
