package dev.ashlar.client.internal.stripe;

import dev.ashlar.client.internal.buffer.BufferPool;
import dev.ashlar.client.internal.buffer.PooledBuffer;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The buffers for consecutive stripes of one chunk. Each block has one buffer, so that one request
 * carries several cells. The writer's thread fills and encodes it stripe by stripe; other threads
 * call only {@link #evict}.
 */
final class StripeBatch implements BufferPool.Evictable {
  private enum State {
    /** Being filled or sent. */
    IN_USE,
    /**
     * Received by all remaining servers, and evictable. It is kept in case the chunk must be
     * resent.
     */
    KEPT,
    /** The memory was released. */
    GONE
  }

  private final Policy policy;
  private final BufferPool pool;
  private final int stripes;
  private final int capacity;
  private final long blockOffset;
  private final @Nullable PooledBuffer[] pieces;
  private final int[][] crcs;
  private final AtomicReference<State> state = new AtomicReference<>(State.IN_USE);
  private int bytes;
  private int reserved;
  private long waitingFor;

  /**
   * Creates an empty batch without memory; see {@link #tryReserve}.
   *
   * @param blockOffset the offset of the batch in each block
   * @param stripes its capacity in stripes
   * @param chunkLeft the data bytes that the chunk can still take
   */
  StripeBatch(Policy policy, BufferPool pool, long blockOffset, int stripes, long chunkLeft) {
    this.policy = policy;
    this.pool = pool;
    this.stripes = stripes;
    this.capacity = (int) Math.min((long) stripes * policy.stripeBytes(), chunkLeft);
    this.blockOffset = blockOffset;
    this.pieces = new PooledBuffer[policy.width()];
    this.crcs = new int[policy.width()][];
  }

  /**
   * Reserves all memory that the batch still needs: at first for all blocks, later for parity that
   * must be encoded again. Returns false if there is not enough now.
   *
   * @param urgent see {@link BufferPool#tryReserve}
   */
  boolean tryReserve(boolean urgent) {
    int missing = bytes == 0 ? policy.width() : policy.m();
    if (!pool.tryReserve(missing, pieceBytes(), urgent)) {
      return false;
    }
    reserved = missing;
    return true;
  }

  private int pieceBytes() {
    return stripes * policy.cellBytes();
  }

  /** Cancels the reservation for blocks that turned out to be empty. */
  private void unreserve() {
    if (reserved > 0) {
      pool.unreserve(reserved, pieceBytes());
      reserved = 0;
    }
  }

  long blockOffset() {
    return blockOffset;
  }

  /** The data bytes in the batch. */
  int bytes() {
    return bytes;
  }

  int remaining() {
    return capacity - bytes;
  }

  /** The bytes of block {@code index} in the batch. */
  int length(int index) {
    return (int) BlockLayout.blockLength(policy, bytes, index);
  }

  /** The buffers for the next bytes, one per cell, up to the end of the current stripe. */
  ByteBuffer[] space(int limit) {
    int cell = policy.cellBytes();
    int stripe = bytes / policy.stripeBytes();
    int inStripe = bytes % policy.stripeBytes();
    int end = (int) Math.min(policy.stripeBytes(), (long) inStripe + Math.min(limit, remaining()));
    int first = inStripe / cell;
    int last = (end - 1) / cell;
    ByteBuffer[] views = new ByteBuffer[last - first + 1];
    for (int j = first; j <= last; j++) {
      int from = Math.max(inStripe, j * cell) - j * cell;
      int to = Math.min(end, (j + 1) * cell) - j * cell;
      views[j - first] = piece(j).view(stripe * cell + from, to - from);
    }
    return views;
  }

  /**
   * Accounts for bytes that were put into {@link #space}. Returns whether a stripe is now ready to
   * encode.
   */
  boolean filled(int count) {
    bytes += count;
    return count > 0 && (bytes % policy.stripeBytes() == 0 || remaining() == 0);
  }

  /** The stripe that holds the last byte. */
  int lastStripe() {
    return (bytes - 1) / policy.stripeBytes();
  }

  /** Whether the last stripe is partial and has not been encoded. */
  boolean hasPartialStripe() {
    return bytes % policy.stripeBytes() != 0 && remaining() > 0;
  }

  /** The bytes of the file, in order. The views are valid until the batch is freed. */
  List<ByteBuffer> data() {
    int cell = policy.cellBytes();
    List<ByteBuffer> views = new ArrayList<>();
    for (int at = 0; at < bytes; at += cell) {
      views.add(
          piece(at / cell % policy.k())
              .view(at / policy.stripeBytes() * cell, Math.min(cell, bytes - at)));
    }
    return views;
  }

  /** Removes the bytes after the last whole stripe, and returns a copy of them. */
  ByteBuffer removePartialStripe() {
    ByteBuffer tail = ByteBuffer.allocate(hasPartialStripe() ? bytes % policy.stripeBytes() : 0);
    int kept = bytes - tail.capacity();
    data().stream().skip(Math.ceilDiv(kept, policy.cellBytes())).forEach(tail::put);
    bytes = kept;
    return tail.flip();
  }

  /** The buffer of block {@code index}, borrowed from the reservation on first use. */
  PooledBuffer piece(int index) {
    PooledBuffer piece = pieces[index];
    if (piece == null) {
      if (reserved == 0) {
        throw new IllegalStateException("No memory was reserved for block " + index);
      }
      reserved--;
      piece = pool.borrow(pieceBytes());
      pieces[index] = piece;
      crcs[index] = new int[BlockLayout.slices(pieceBytes())];
    }
    return piece;
  }

  /**
   * Whether the parity is still in memory. After {@link #reclaim} it may have to be encoded again.
   */
  boolean hasParity() {
    return policy.m() == 0 || pieces[policy.k()] != null;
  }

  /** CRCs of all slices of block {@code index} in this batch, to be filled by the coder. */
  int[] crcs(int index) {
    return crcs[index];
  }

  /** CRCs of the slices that block {@code index} has in it. */
  int[] usedCrcs(int index) {
    int length = length(index);
    return length == 0 ? new int[0] : Arrays.copyOf(crcs[index], BlockLayout.slices(length));
  }

  /** The bytes of block {@code index}, to be released by the receiver. */
  ByteBuf toSend(int index) {
    PooledBuffer piece = pieces[index];
    if (piece == null) {
      throw new IllegalStateException(
          "Block " + index + " of the batch has no bytes or they were given back");
    }
    return piece.toSend(length(index));
  }

  /** Sets the blocks whose servers must still receive the batch: bit i for block i. */
  void waitFor(long blockMask) {
    unreserve();
    waitingFor = blockMask;
  }

  /** Records that block {@code index} was received, or will not be sent. */
  void settled(int index) {
    if (waitingFor != 0) {
      waitingFor &= ~(1L << index);
      if (waitingFor == 0) {
        releaseFrom(policy.k());
        state.set(State.KEPT);
        pool.addEvictable(this);
      }
    }
  }

  /** Whether a server has yet to confirm the batch. */
  boolean isInFlight() {
    return waitingFor != 0;
  }

  /** Whether {@link #reclaim} would succeed now. */
  boolean inMemory() {
    return state.get() != State.GONE;
  }

  /**
   * Protects the data from eviction, to resend it. Returns false if it was evicted. The parity must
   * be encoded again.
   */
  boolean reclaim() {
    pool.removeEvictable(this);
    waitingFor = 0;
    return state.compareAndSet(State.KEPT, State.IN_USE) || state.get() == State.IN_USE;
  }

  /** Releases the buffers of this block and all later ones. */
  private void releaseFrom(int first) {
    for (int i = first; i < pieces.length; i++) {
      PooledBuffer piece = pieces[i];
      if (piece != null) {
        pieces[i] = null;
        piece.release();
      }
    }
  }

  @Override
  public boolean evict() {
    if (!state.compareAndSet(State.KEPT, State.GONE)) {
      return false;
    }
    releaseFrom(0);
    return true;
  }

  /** Releases the memory, in any state. Only the owner calls this. */
  void free() {
    pool.removeEvictable(this);
    unreserve();
    if (state.getAndSet(State.GONE) != State.GONE) {
      releaseFrom(0);
    }
  }
}
