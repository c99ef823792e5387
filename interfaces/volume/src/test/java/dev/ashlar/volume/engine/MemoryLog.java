package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.LogFile;
import dev.ashlar.volume.log.RangeSet;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;

/** A log file in memory that can fail, fill up and crash. */
public final class MemoryLog implements LogFile {
  static final String FULL = "Snapshots hold the space";

  /** Runs inside each operation, to throw or to interleave other work. */
  public interface Hook {
    void run(String operation) throws AshlarException;
  }

  private static final long RESERVE_BLOCKS = 64;

  public volatile Hook hook = _ -> {};
  public volatile long capacityBlocks = Integer.MAX_VALUE;

  /** Positions that can no longer be read. */
  RangeSet lost = new RangeSet();

  public long reserveBlocks = RESERVE_BLOCKS;
  long blocksWritten;

  /** The size of the pieces that {@link #alignedLength} reports, or 0 for no limit. */
  int pieceBytes;

  /** The number of reads that crossed the end of such a piece. */
  int straddlingReads;

  /** The number of calls to {@link #alignedLength}. */
  int alignments;

  int syncs;

  /** The reads that did not continue the previous one, or skip just a footer. */
  int seeks;

  private long head;

  private final TreeMap<Long, byte[]> blocks = new TreeMap<>();
  private final List<Runnable> pending = new ArrayList<>();
  private int pendingBlocks;
  private boolean reserveAllowed;

  /** A small geometry that reaches deep trees, eviction and cleaning within a few operations. */
  public static VolumeConfig tinyConfig(long memoryBytes) {
    AtomicLong clock = new AtomicLong();
    return new VolumeConfig(
        64,
        12,
        16,
        20,
        () -> memoryBytes,
        RESERVE_BLOCKS * BLOCK_BYTES,
        () -> clock.addAndGet(1_000_000_000),
        Runnable::run,
        () -> {});
  }

  /** The committed content: what a snapshot contains, and what survives a crash. */
  public synchronized MemoryLog committed() {
    MemoryLog copy = new MemoryLog();
    copy.blocks.putAll(blocks);
    copy.lost = lost;
    return copy;
  }

  synchronized int allocatedBlocks() {
    return blocks.size();
  }

  @Override
  public synchronized long size() {
    return blocks.isEmpty() ? 0 : (blocks.lastKey() + 1) * BLOCK_BYTES;
  }

  @Override
  public synchronized List<RangeSet.Range> storedRanges() {
    RangeSet stored = new RangeSet();
    blocks.keySet().forEach(at -> stored.add(at * BLOCK_BYTES, (at + 1) * BLOCK_BYTES));
    return stored.ranges();
  }

  @Override
  public int alignedLength(long offset, int maxLength) {
    alignments++;
    return pieceLength(offset, maxLength);
  }

  private int pieceLength(long offset, int maxLength) {
    return pieceBytes == 0
        ? maxLength
        : (int) Math.min(maxLength, pieceBytes - offset % pieceBytes);
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    hook.run("read");
    synchronized (this) {
      seeks += offset < head || offset > head + BLOCK_BYTES ? 1 : 0;
      head = offset + target.remaining();
      straddlingReads += pieceLength(offset, target.remaining()) < target.remaining() ? 1 : 0;
      assertTrue(offset + target.remaining() <= size(), "read of uncommitted bytes");
      if (lost.overlaps(
          offset / BLOCK_BYTES, Math.ceilDiv(offset + target.remaining(), BLOCK_BYTES))) {
        throw new AshlarException(ErrorCode.DATA_LOST, "lost");
      }
      for (long at = offset; target.hasRemaining(); ) {
        byte[] block = blocks.get(at / BLOCK_BYTES);
        int skipped = (int) (at % BLOCK_BYTES);
        int length = Math.min(target.remaining(), BLOCK_BYTES - skipped);
        target.put(block == null ? new byte[BLOCK_BYTES] : block, skipped, length);
        at += length;
      }
    }
  }

  @Override
  public void write(long offset, ByteBuffer source) throws AshlarException {
    mayFail("write");
    for (long at = offset; source.hasRemaining(); at += BLOCK_BYTES) {
      long position = at / BLOCK_BYTES;
      byte[] block = new byte[BLOCK_BYTES];
      source.get(block);
      pending.add(() -> blocks.put(position, block));
      pendingBlocks++;
      blocksWritten++;
    }
  }

  @Override
  public void punch(long offset, long length) throws AshlarException {
    mayFail("punch");
    pending.add(() -> blocks.subMap(offset / BLOCK_BYTES, (offset + length) / BLOCK_BYTES).clear());
  }

  @Override
  public void sync() throws AshlarException {
    mayFail("sync");
    synchronized (this) {
      if (blocks.size() + pendingBlocks > capacityBlocks + (reserveAllowed ? reserveBlocks : 0)) {
        dropPending();
        throw new AshlarException(ErrorCode.NO_SPACE, FULL);
      }
      pending.forEach(Runnable::run);
      dropPending();
      syncs++;
    }
    mayFail("synced");
  }

  @Override
  public void useReserve(boolean allowed) {
    reserveAllowed = allowed;
  }

  private void mayFail(String operation) throws AshlarException {
    try {
      hook.run(operation);
    } catch (AshlarException e) {
      dropPending();
      throw e;
    }
  }

  private void dropPending() {
    pending.clear();
    pendingBlocks = 0;
  }
}
