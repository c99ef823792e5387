package dev.ashlar.client.internal.stripe;

import dev.ashlar.client.internal.buffer.PooledBuffer;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.Policy;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * Computes the parity and slice checksums of one stripe of a batch, while its data is still in the
 * CPU cache. Not thread-safe.
 */
final class StripeCoder {
  private final Policy policy;
  private final ErasureCode code;
  private final @Nullable MemorySegment[] data;
  private final @Nullable MemorySegment[] parity;

  StripeCoder(Policy policy, ErasureCode code) {
    this.policy = policy;
    this.code = code;
    this.data = new MemorySegment[policy.k()];
    this.parity = new MemorySegment[policy.m()];
  }

  /** Encodes one non-empty stripe of the batch. The last stripe may be partial. */
  void code(StripeBatch batch, int stripe) {
    int cell = policy.cellBytes();
    int bytes = Math.min(policy.stripeBytes(), batch.bytes() - stripe * policy.stripeBytes());
    int length = Math.min(cell, bytes);
    int at = stripe * cell;
    for (int j = 0; j < policy.k(); j++) {
      int own = Math.max(0, Math.min(cell, bytes - j * cell));
      data[j] = null;
      if (own > 0) {
        PooledBuffer piece = batch.piece(j);
        piece.zero(at + own, at + length);
        data[j] = piece.segment().asSlice(at, length);
        checksum(piece, at, own, batch.crcs(j));
      }
    }
    for (int p = 0; p < policy.m(); p++) {
      parity[p] = batch.piece(policy.k() + p).segment().asSlice(at, length);
    }
    code.encode(data, parity, length);
    for (int p = 0; p < policy.m(); p++) {
      int i = policy.k() + p;
      checksum(batch.piece(i), at, length, batch.crcs(i));
    }
  }

  /** Encodes all stripes again, for a batch whose parity was released. */
  void encodeAll(StripeBatch batch) {
    for (int s = 0; (long) s * policy.stripeBytes() < batch.bytes(); s++) {
      code(batch, s);
    }
  }

  private static void checksum(PooledBuffer piece, int at, int length, int[] crcs) {
    int[] slices = Checksums.slices(piece.view(at, length));
    System.arraycopy(slices, 0, crcs, at / BlockLayout.SLICE_BYTES, slices.length);
  }
}
