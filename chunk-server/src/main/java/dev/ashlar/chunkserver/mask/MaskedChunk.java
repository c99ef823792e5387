package dev.ashlar.chunkserver.mask;

import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.access.RangeGrant;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ExtentReply.Range;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * Presents a chunk to a reader whose token permits only some byte ranges ({@link RangeGrant}): all
 * other bytes are masked, that is, read as zeros. Offsets are within a block.
 */
public final class MaskedChunk {
  private static final int SLICE = BlockLayout.SLICE_BYTES;

  /** Applies {@link dev.ashlar.protocol.TokenSigner#blind} to the root of a block. */
  public interface Blinding {
    int blind(int block, int root);
  }

  private final RangeGrant grant;
  private final Policy policy;
  private final Blinding blinding;

  public MaskedChunk(RangeGrant grant, Blinding blinding) {
    this.grant = grant;
    this.blinding = blinding;
    policy = Policy.parse(grant.policy());
  }

  public Policy policy() {
    return policy;
  }

  BlockPlace place(int block) {
    return grant.blocks().get(block);
  }

  public long blockLength(int block) {
    return BlockLayout.blockLength(policy, grant.storedLength(), block);
  }

  /** Whether the block holds file bytes, so that it can be masked without the other blocks. */
  public boolean isData(int block) {
    return block < policy.k() || policy.kind() == Policy.Kind.MIRROR;
  }

  /** Whether stored slices of a block contain, or were computed from, a hidden byte. */
  public boolean reveals(int block, long from, long to) {
    if (!isData(block)) {
      return IntStream.range(0, policy.k()).anyMatch(data -> reveals(data, from, to));
    }
    for (long at = from; at < to; at += SLICE) {
      long start = chunkOffset(block, at);
      if (!grant.hidden(start, start + SLICE).isEmpty()) {
        return true;
      }
    }
    return false;
  }

  /** Zeroes the hidden bytes in whole slices of a data block that start at {@code from}. */
  public void mask(int block, long from, MemorySegment slices) {
    for (long at = 0; at < slices.byteSize(); at += SLICE) {
      long start = chunkOffset(block, from + at);
      for (Range hidden : grant.hidden(start, start + Math.min(SLICE, slices.byteSize() - at))) {
        slices.asSlice(at + hidden.offset() - start, hidden.length()).fill((byte) 0);
      }
    }
  }

  /** Verifies slices as a reader would: against their CRCs, and a whole block against its root. */
  public boolean isIntact(int block, long from, long to, ByteBuffer stored, int[] crcs) {
    return stored.remaining() == to - from
        && Arrays.equals(Checksums.slices(stored), crcs)
        && (to - from < blockLength(block)
            || blinding.blind(block, Checksums.root(crcs, crcs.length, to))
                == grant.roots()[block]);
  }

  private long chunkOffset(int block, long offset) {
    long cell = policy.cellBytes();
    return offset / cell * policy.stripeBytes() + (block % policy.k()) * cell + offset % cell;
  }
}
