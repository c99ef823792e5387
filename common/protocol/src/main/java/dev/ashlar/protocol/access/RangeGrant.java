package dev.ashlar.protocol.access;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.TokenSigner;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ExtentReply.Range;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;

/**
 * The signed part of a {@link BlockToken} that allows reading only some ranges of a chunk. With
 * such a token, chunk servers present the chunk as if all other bytes were zero, with parity to
 * match. Reading, hedging and decoding therefore work as for any chunk.
 *
 * @param ranges sorted, and neither overlapping nor adjacent
 * @param blocks where a server finds the data that it needs to compute such parity
 * @param roots see {@link TokenSigner#blind}
 */
public record RangeGrant(
    String policy, long storedLength, List<Range> ranges, List<BlockPlace> blocks, int[] roots) {
  /** The grant of a token with {@link BlockToken#READ_RANGES}. Does not verify the signature. */
  public static RangeGrant of(BlockToken token) throws AshlarException {
    try {
      return RecordCodec.decode(RangeGrant.class, TokenSigner.attachment(token));
    } catch (DecodeException e) {
      throw new AshlarException(ErrorCode.BAD_TOKEN, "The token's ranges cannot be decoded", e);
    }
  }

  /** Sorts ranges and joins those that touch. */
  public static List<Range> merge(List<Range> ranges) {
    List<Range> merged = new ArrayList<>();
    for (Range next : ranges.stream().sorted(Comparator.comparingLong(Range::offset)).toList()) {
      if (merged.isEmpty() || end(merged.getLast()) < next.offset()) {
        merged.add(next);
      } else {
        Range last = merged.removeLast();
        merged.add(new Range(last.offset(), Math.max(end(last), end(next)) - last.offset()));
      }
    }
    return merged;
  }

  /** The stored bytes between two chunk offsets that are not granted. */
  public List<Range> hidden(long from, long to) {
    List<Range> hidden = new ArrayList<>();
    long limit = Math.min(to, storedLength);
    int found =
        Collections.binarySearch(
            ranges, new Range(from, 0), Comparator.comparingLong(RangeGrant::end));
    long at = from;
    for (int i = found < 0 ? -found - 1 : found; at < limit; i++) {
      Range granted = i < ranges.size() ? ranges.get(i) : new Range(limit, 0);
      if (granted.offset() > at) {
        hidden.add(new Range(at, Math.min(limit, granted.offset()) - at));
      }
      at = end(granted);
    }
    return hidden;
  }

  private static long end(Range range) {
    return range.offset() + range.length();
  }
}
