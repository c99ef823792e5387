package dev.ashlar.chunkserver.store;

import dev.ashlar.protocol.BlockKey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.function.LongSupplier;

/**
 * The ranges of blocks that one disk has failed to read. A hard disk tries a bad sector for seconds
 * and serves nothing else meanwhile, so a read that includes such a range fails without an attempt.
 * A smaller read is attempted, because the bad sector may lie outside of it.
 *
 * <p>A range is forgotten when it is read, and when its block is replaced or deleted. Thread-safe.
 */
public final class UnreadableRanges {
  /** The pause before a client's read, or a verification that a reader asks for, is repeated. */
  private static final long PAUSE_NS = Duration.ofMinutes(10).toNanos();

  /** The pause for rebuilds and fsck. It ends before a move's second attempt, which takes 30 s. */
  private static final long BACKGROUND_PAUSE_NS = Duration.ofSeconds(20).toNanos();

  private static final int MAX_BLOCKS = 1_000;
  private static final int MAX_RANGES_PER_BLOCK = 128;

  private record Failure(long from, long to, long atNs) {
    boolean isWithin(long start, long end) {
      return start <= from && to <= end;
    }

    boolean includes(long start, long end) {
      return from <= start && end <= to;
    }
  }

  private static final class Block {
    /** Oldest first. */
    final List<Failure> failures = new ArrayList<>();

    /** Whether a verification has confirmed the damage since the last new failure. */
    boolean confirmed;

    long confirmedNs;
  }

  private final LongSupplier clockNs;
  private final SequencedMap<BlockKey, Block> blocks = new LinkedHashMap<>();

  /** Spares the reads of a sound disk the lock. */
  private volatile boolean empty = true;

  public UnreadableRanges(LongSupplier clockNs) {
    this.clockNs = clockNs;
  }

  /** Whether some range of the block is unreadable. */
  public boolean contains(BlockKey block) {
    if (empty) {
      return false;
    }
    synchronized (this) {
      return blocks.containsKey(block);
    }
  }

  /** Whether a read of these bytes would only repeat a recent failure. */
  public synchronized boolean wouldFail(BlockKey block, long from, long to, boolean background) {
    Block known = blocks.get(block);
    long sinceNs = clockNs.getAsLong() - (background ? BACKGROUND_PAUSE_NS : PAUSE_NS);
    return known != null
        && known.failures.stream().anyMatch(f -> f.isWithin(from, to) && f.atNs - sinceNs > 0);
  }

  /** Whether a verification of the block would only repeat a recent one. */
  public synchronized boolean isConfirmed(BlockKey block) {
    Block known = blocks.get(block);
    return known != null && known.confirmed && clockNs.getAsLong() - known.confirmedNs < PAUSE_NS;
  }

  /** Notes a failed read. */
  public synchronized void failed(BlockKey block, long from, long to) {
    Block known = blocks.computeIfAbsent(block, _ -> new Block());
    known.confirmed &= known.failures.stream().anyMatch(f -> f.from < to && from < f.to);
    known.failures.removeIf(f -> f.includes(from, to));
    known.failures.add(new Failure(from, to, clockNs.getAsLong()));
    if (known.failures.size() > MAX_RANGES_PER_BLOCK) {
      known.failures.removeFirst();
    }
    if (blocks.size() > MAX_BLOCKS) {
      blocks.pollFirstEntry();
    }
    empty = false;
  }

  /** Notes a successful read. */
  public void read(BlockKey block, long from, long to) {
    if (empty) {
      return;
    }
    synchronized (this) {
      Block known = blocks.get(block);
      if (known != null
          && known.failures.removeIf(f -> f.isWithin(from, to))
          && known.failures.isEmpty()) {
        forget(block);
      }
    }
  }

  /** Notes the result of an attempt to read the whole block. */
  public synchronized void verified(BlockKey block, boolean readable) {
    Block known = blocks.get(block);
    if (readable) {
      forget(block);
    } else if (known != null) {
      known.confirmed = true;
      known.confirmedNs = clockNs.getAsLong();
    }
  }

  /** Call this once the block no longer has its old bytes. */
  public synchronized void forget(BlockKey block) {
    blocks.remove(block);
    empty = blocks.isEmpty();
  }
}
