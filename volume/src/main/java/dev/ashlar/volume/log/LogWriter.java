package dev.ashlar.volume.log;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.protocol.internal.storage.WriteTuning;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Moves batches from the {@link LogTail} to the file, on the threads of its callers. Callers that
 * arrive during a commit share the next one. If that one is large, its upload overlaps the running
 * commit.
 *
 * <p>A batch stays in memory until it is durable, so no failure loses an acknowledged write. No
 * chunk of the file spans segments, so punching a segment frees whole chunks.
 *
 * <p>When the cluster is full, the writer switches to the reserve. Its callers then limit what they
 * append.
 */
public final class LogWriter {
  /** How long an exhausted reserve counts as temporary, because deletions may be under way. */
  public static final long RESERVE_WAIT_NS = 20_000_000_000L;

  private static final long SPACE_PROBE_INTERVAL_NS = 500_000_000;

  /** The smallest early upload. Each becomes a chunk, so less data waits for its commit. */
  public static final long MIN_WRITE_AHEAD_BYTES = 3 << 20;

  private final LogFile file;
  private final LogTail tail;
  private final SegmentTable segments;
  private final Lock tailLock;
  private final LongSupplier bufferLimit;
  private final LongSupplier clock;

  /** Taken before {@code tailLock}. Fair, so that streaming does not starve a flush. */
  private final ReentrantLock ioLock = new ReentrantLock(true);

  /** Held inside {@code ioLock} while a commit hands its batches to the file. */
  private final ReentrantLock handover = new ReentrantLock();

  private long writtenEnd;

  /** The end of the last early upload. */
  private volatile long aheadEnd;

  private volatile long lastRefusalNs;
  private boolean reserveExhausted;
  private long exhaustedSinceNs;
  private boolean usingReserve;
  private volatile boolean syncing;
  private volatile boolean hasCommitted;
  private volatile long durableEnd;
  private volatile boolean full;
  private volatile String refusal = "";
  private volatile boolean expectsDeletions;

  public LogWriter(
      LogFile file,
      LogTail tail,
      SegmentTable segments,
      Lock tailLock,
      LongSupplier bufferLimit,
      LongSupplier clock) {
    this.file = file;
    this.tail = tail;
    this.segments = segments;
    this.tailLock = tailLock;
    this.bufferLimit = bufferLimit;
    this.clock = clock;
    writtenEnd = file.size() / BLOCK_BYTES;
    durableEnd = writtenEnd;
  }

  /** Makes everything durable that was appended before the call. */
  public void flush() throws AshlarException {
    long target = locked(tail::end);
    if (durableEnd >= target) {
      return;
    }
    if (file instanceof PipelinedLogFile pipelined
        && WriteTuning.WRITE_AHEAD.isOn()
        && !isFull()
        && isCommitting()) {
      writeAhead(pipelined);
    }
    ioLock.lock();
    try {
      while (durableEnd < target) {
        commitSome();
      }
    } finally {
      ioLock.unlock();
    }
  }

  /** Whether a commit is in progress. Waits until the file has received all its batches. */
  private boolean isCommitting() {
    handover.lock();
    try {
      return syncing;
    } finally {
      handover.unlock();
    }
  }

  /** Uploads the batches of the next commit, if they are large, during the current one. */
  private void writeAhead(PipelinedLogFile pipelined) {
    long received = pipelined.receivedBytes();
    List<ByteBuffer> upload = new ArrayList<>();
    long start;
    long end;
    tailLock.lock();
    try {
      tail.sealIfFull();
      Batch batch = tail.sealedFrom(received / BLOCK_BYTES);
      start = batch == null ? 0 : batch.start;
      // A punch must be in the commit of its batch, and a chunk must stay within one segment.
      for (end = start;
          batch != null
              && batch.start == end
              && batch.punches.isEmpty()
              && segments.segmentOf(end) == segments.segmentOf(start);
          batch = tail.sealedFrom(end)) {
        upload.add(batch.bytes.slice(0, batch.bytes.position()));
        end = batch.end();
      }
      if ((end - start) * BLOCK_BYTES < MIN_WRITE_AHEAD_BYTES) {
        return;
      }
      tail.commitFormed();
    } finally {
      tailLock.unlock();
    }
    pipelined.writeAhead(received, start * BLOCK_BYTES, upload);
    WriteTuning.WRITE_AHEAD.count((end - start) * BLOCK_BYTES);
    aheadEnd = Math.max(aheadEnd, Math.min(end, pipelined.receivedBytes() / BLOCK_BYTES));
  }

  /** Commits until the tail is within its memory limit. */
  public void makeRoom() throws AshlarException {
    if (!isOverLimit()) {
      return;
    }
    ioLock.lock();
    try {
      while (isOverLimit()) {
        commitSome();
      }
    } finally {
      ioLock.unlock();
    }
  }

  /**
   * Hands one sealed batch to the file ahead of a flush. Returns false if there was none, or a
   * flush is waiting to do so.
   */
  public boolean writeBehind() throws AshlarException {
    ioLock.lock();
    try {
      Batch batch = nextBatch();
      if (batch == null || ioLock.hasQueuedThreads()) {
        return false;
      }
      if (needsOwnCommit(batch)) {
        sync();
      } else {
        write(batch);
      }
      return true;
    } catch (AshlarException e) {
      rewind(e);
      return true;
    } finally {
      ioLock.unlock();
    }
  }

  /** From now on an exhausted reserve fails with RETRY at first, so the callers must retry. */
  public void expectDeletions() {
    expectsDeletions = true;
  }

  public boolean isFull() {
    return full;
  }

  /** The cluster's reason for refusing the last write, which names the holders of its space. */
  public String refusal() {
    return refusal;
  }

  /**
   * Like {@link #isFull}, but up to date. An empty batch tests for space periodically, and before
   * the first write, or a client could drain the reserve by reconnecting.
   */
  public boolean checkFull() throws AshlarException {
    if (needsProbe()) {
      ioLock.lock();
      try {
        if (needsProbe()) {
          flush();
          usingReserve = false;
          file.useReserve(false);
          var _ = locked(() -> tail.batchWithRoom(0).start);
          flush();
        }
      } finally {
        ioLock.unlock();
      }
    }
    return full;
  }

  private boolean needsProbe() {
    return full ? clock.getAsLong() - lastRefusalNs >= SPACE_PROBE_INTERVAL_NS : !hasCommitted;
  }

  /** Whether the tail exceeds its memory limit. */
  public boolean isOverLimit() {
    return locked(tail::bufferedBytes) > bufferLimit.getAsLong();
  }

  /**
   * Commits the tail up to the next segment boundary. An early upload is committed by itself: what
   * followed it would become another small chunk, and joins the next commit instead.
   */
  private void commitSome() throws AshlarException {
    try {
      handOver();
      sync();
    } catch (AshlarException e) {
      rewind(e);
    }
  }

  private void handOver() throws AshlarException {
    handover.lock();
    try {
      long end = aheadEnd > writtenEnd ? aheadEnd : locked(this::formCommit);
      for (Batch batch = nextBatch();
          batch != null && batch.start < end && !needsOwnCommit(batch);
          batch = nextBatch()) {
        write(batch);
      }
      syncing = true;
    } finally {
      handover.unlock();
    }
  }

  private long formCommit() {
    tail.seal();
    tail.commitFormed();
    return tail.end();
  }

  private boolean needsOwnCommit(Batch batch) {
    return writtenEnd > durableEnd && startsSegment(batch);
  }

  private boolean startsSegment(Batch batch) {
    return segments.segmentOf(batch.start) != segments.segmentOf(writtenEnd - 1);
  }

  private void write(Batch batch) throws AshlarException {
    for (long segment : batch.punches) {
      Invariant.check(
          segment + segments.segmentBlocks() <= batch.start,
          () ->
              "The checkpoint at %d of a volume's log is to free the segment at %d, which does not lie before it"
                  .formatted(batch.start, segment));
    }
    // A segment must begin a new chunk. An early upload of this batch has already begun one. If
    // that upload was lost with the lease, the new lease has no open chunk or journal to end.
    if (writtenEnd > 0 && startsSegment(batch) && batch.start >= aheadEnd) {
      file.endChunk();
    }
    file.write(batch.start * BLOCK_BYTES, batch.bytes.slice(0, batch.bytes.position()));
    for (long segment : batch.punches) {
      file.punch(segment * BLOCK_BYTES, (long) segments.segmentBlocks() * BLOCK_BYTES);
    }
    writtenEnd = batch.end();
  }

  private void sync() throws AshlarException {
    syncing = true;
    try {
      file.sync();
    } finally {
      syncing = false;
    }
    if (!usingReserve) {
      full = false;
    }
    reserveExhausted = false;
    hasCommitted = true;
    durableEnd =
        locked(() -> {
          tail.dropBefore(writtenEnd, bufferLimit.getAsLong());
          return writtenEnd;
        });
  }

  /**
   * Rewinds to the last commit. Throws unless the cluster is full and the reserve has not been
   * tried yet; in that case it switches to the reserve.
   */
  private void rewind(AshlarException failure) throws AshlarException {
    writtenEnd = durableEnd;
    if (failure.code() != ErrorCode.NO_SPACE) {
      throw failure;
    }
    long now = clock.getAsLong();
    if (usingReserve) {
      exhaustedSinceNs = reserveExhausted ? exhaustedSinceNs : now;
      reserveExhausted = true;
      throw expectsDeletions && now - exhaustedSinceNs < RESERVE_WAIT_NS
          ? new AshlarException(ErrorCode.RETRY, failure.getMessage(), failure)
          : failure;
    }
    lastRefusalNs = now;
    refusal = String.valueOf(failure.getMessage());
    full = true;
    usingReserve = true;
    file.useReserve(true);
  }

  private @Nullable Batch nextBatch() {
    tailLock.lock();
    try {
      return tail.sealedFrom(writtenEnd);
    } finally {
      tailLock.unlock();
    }
  }

  private long locked(LongSupplier action) {
    tailLock.lock();
    try {
      return action.getAsLong();
    } finally {
      tailLock.unlock();
    }
  }
}
