package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.LogWriter;
import dev.ashlar.volume.map.Extent;
import java.util.HashMap;
import java.util.Map;

/**
 * Decides which writes to a volume may use the <i>reserve</i> while the cluster is full. The
 * reserve is the space that each disk keeps for work that frees space.
 *
 * <p>Overwrites may, because the {@link Cleaner} reclaims the blocks that they replace. New data
 * has a small allowance, since a file system must write to its journal before it can delete a file.
 * Large writes get only half of it, so that a writer that fills the volume leaves room for the
 * journal. The allowance is renewed once refused writes have stopped coming.
 *
 * <p>A mapping repeats its refused writes until they fit, so its allowance is not renewed. Instead,
 * a <i>credit</i> accrues slowly from the first refusal on, which lets a journal advance. Nothing
 * is admitted into the last part of the reserve, which trims and cleaning need.
 */
final class FullClusterAdmission {
  private static final int SMALL_WRITE_BLOCKS = 32;
  private static final long MAX_ALLOWANCE_BLOCKS = 16_384;
  private static final long RENEWAL_QUIET_NS = 1_000_000_000;

  /** The credit grows by 64 KiB a second. */
  private static final long CREDIT_NS_PER_BLOCK = 62_500_000;

  /** Half a piece, so that the writeback of a large file gets no credit. */
  private static final int MAX_CREDIT_BLOCKS = 128;

  private final VolumeState state;
  private final LogWriter writer;
  private final Cleaner cleaner;

  // Guarded by the volume's lock.
  private long allowance = -1;
  private long spent;
  private boolean refused;
  private long refusedNs;

  /** When the credit was zero. Valid while {@code refused} is set. */
  private long creditSinceNs;

  /** Since when the reserve has been too low for writes that add data, and for the others. */
  private final Map<Boolean, Long> starvedSinceNs = new HashMap<>();

  FullClusterAdmission(VolumeState state, LogWriter writer, Cleaner cleaner) {
    this.state = state;
    this.writer = writer;
    this.cleaner = cleaner;
  }

  /**
   * Returns whether the write may use the reserve. Fails with RETRY if it must wait for space that
   * is being freed, or with NO_SPACE.
   */
  boolean admit(long offset, int length) throws AshlarException {
    long arrivedNs = state.config.clock().getAsLong(); // the check can take seconds
    if (!writer.checkFull()) {
      state.change(() -> {
        allowance = -1;
        starvedSinceNs.clear();
        noteAdmitted();
      });
      return false;
    }
    long first = offset / BLOCK_BYTES;
    long end = Math.ceilDiv(offset + length, BLOCK_BYTES);
    long added = addedBlocks(first, end);
    if (state.locked(() -> tryAdmit(end - first, added, arrivedNs))) {
      return true;
    }
    if (state.locked(() -> isBrieflyStarved(added > 0))
        || cleaner.expectsSpace()
        || state.locked(this::awaitsStore)) {
      var _ = cleaner.step(false);
      throw new AshlarException(
          ErrorCode.RETRY, "The cluster is full and space is being reclaimed; try again");
    }
    state.change(() -> {
      refusedNs = state.config.clock().getAsLong();
      creditSinceNs = refused ? creditSinceNs : refusedNs;
      refused = true;
    });
    throw new AshlarException(
        ErrorCode.NO_SPACE,
        "The cluster is full: delete files in the volume and trim it, or free other space. "
            + writer.refusal());
  }

  /** The blocks whose writing frees nothing: unmapped ones, and those that a snapshot keeps. */
  private long addedBlocks(long first, long end) throws AshlarException {
    long added = 0;
    for (long block = first; block < end; ) {
      Extent extent = state.lookup(block, end - block);
      added += !extent.isMapped() || extent.position() < cleaner.sharedEnd() ? extent.count() : 0;
      block += extent.count();
    }
    return added;
  }

  private boolean tryAdmit(long blocks, long added, long arrivedNs) {
    long now = state.config.clock().getAsLong();
    long available = state.space.remaining();
    long floor = Math.min(state.segmentFill, state.config.reserveBytes() / BLOCK_BYTES / 4);
    if (available - blocks < (added > 0 ? 5 * floor / 2 : 2 * floor)) {
      starvedSinceNs.putIfAbsent(added > 0, now);
      return false;
    }
    starvedSinceNs.keySet().removeIf(adds -> !adds || added > 0);
    if (allowance < 0 || (refused && arrivedNs - refusedNs >= RENEWAL_QUIET_NS)) {
      allowance = Math.min(available / 8, MAX_ALLOWANCE_BLOCKS);
      spent = 0;
      refused = false;
    }
    if (added == 0 || spent + added <= (blocks > SMALL_WRITE_BLOCKS ? allowance / 2 : allowance)) {
      spent += added;
    } else if (!trySpendCredit(added, now)) {
      refusedNs = now; // also if the write is told to wait
      return false;
    }
    noteAdmitted();
    return true;
  }

  private boolean trySpendCredit(long blocks, long now) {
    long creditNs = Math.min(now - creditSinceNs, MAX_CREDIT_BLOCKS * CREDIT_NS_PER_BLOCK);
    long leftNs = creditNs - blocks * CREDIT_NS_PER_BLOCK;
    if (!refused || leftNs < 0) {
      return false;
    }
    creditSinceNs = now - leftNs;
    return true;
  }

  private void noteAdmitted() {
    if (state.tail.base().hasStore()) {
      state.reclaimingNs = state.config.clock().getAsLong();
    }
  }

  /** The blocks that writes replace in a store are freed only after they have been absorbed. */
  private boolean awaitsStore() {
    Long seenNs = state.reclaimingNs;
    return seenNs != null && state.config.clock().getAsLong() - seenNs < LogWriter.RESERVE_WAIT_NS;
  }

  /** Whether the reserve has been low for so short a time that deletions may still refill it. */
  private boolean isBrieflyStarved(boolean adds) {
    Long since = starvedSinceNs.get(adds);
    return since != null && state.config.clock().getAsLong() - since < LogWriter.RESERVE_WAIT_NS;
  }
}
