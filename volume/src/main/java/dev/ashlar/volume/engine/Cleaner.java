package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.LogWriter;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reclaims the space of overwritten and trimmed blocks in a volume's log, which is divided into
 * <i>segments</i>. It copies the live blocks of the emptiest segment to the end of the log. The
 * next <i>checkpoint</i>, which saves the block map, then punches the segment out of the file.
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
  private @Nullable SegmentCopy copy;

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
      return copy != null;
    } finally {
      stepLock.unlock();
    }
  }

  /** The segments before this position are shared with other files. */
  long sharedEnd() {
    return Math.max(sharedEnd, state.keptEnd());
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
      if (copy != null) {
        advance(copy);
        return true;
      }
      return chooseWork(idle);
    } finally {
      stepLock.unlock();
    }
  }

  /** Starts to copy the emptiest unshared segment, unless a copy is under way. */
  void startEmptiest() throws AshlarException {
    stepLock.lock();
    try {
      long victim =
          state
              .locked(
                  () -> CleaningPolicy.ofUnshared(state, writer.isFull(), sharedEnd, unreadable))
              .victim();
      if (copy == null && victim >= 0) {
        startVictim(victim);
      }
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
    copy =
        end > victim ? new SegmentCopy(state, writer, victim, end, ByteBuffer.allocate(0)) : null;
  }

  private void advance(SegmentCopy current) throws AshlarException {
    try {
      freed += current.step(() -> true);
      long earned = freed / FREED_PER_CREDIT;
      freed %= FREED_PER_CREDIT;
      credit.updateAndGet(now -> now > state.config.batchBlocks() ? now : now + earned);
      copy = current.isDone() ? null : current;
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.DATA_LOST && e.code() != ErrorCode.CORRUPT) {
        throw e;
      }
      LOG.error(
          "Cannot clean the segment at byte {}, keeping it: {}",
          current.segment() * BLOCK_BYTES,
          e.getMessage());
      unreadable.add(current.segment());
      copy = null;
    }
  }
}
