package dev.ashlar.client.internal.read;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** Validates file ranges and lists the parts that hold data. */
public final class Ranges {
  /** Up to {@code end}, a file is all data or all hole. */
  public record Stretch(long end, boolean data) {
    public static Stretch of(Extent extent) {
      return new Stretch(extent.end(), !extent.isHole());
    }
  }

  /** Finds the stretch that contains an offset. */
  @FunctionalInterface
  public interface Probe {
    Stretch at(long offset) throws AshlarException;
  }

  private Ranges() {}

  /** The end of a range, clipped to {@code size}. Fails with INVALID for negative arguments. */
  public static long end(long offset, long length, long size) throws AshlarException {
    if (offset < 0 || length < 0) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "File offsets and lengths must not be negative, but got offset "
              + offset
              + " and length "
              + length);
    }
    return Math.min(size, offset + Math.min(length, Long.MAX_VALUE - offset));
  }

  /** At most {@code limit} data ranges between two offsets, with adjacent ones merged. */
  public static List<ByteRange> data(Probe probe, long from, long to, int limit)
      throws AshlarException {
    if (limit < 1) {
      throw new AshlarException(
          ErrorCode.INVALID, "The limit on data ranges must be at least 1, but is " + limit);
    }
    List<ByteRange> found = new ArrayList<>();
    for (long at = from; at < to; ) {
      Stretch stretch = probe.at(at);
      long end = Math.min(to, stretch.end());
      if (stretch.data()) {
        long start =
            !found.isEmpty() && found.getLast().end() == at ? found.removeLast().offset() : at;
        found.add(new ByteRange(start, end - start));
      } else if (found.size() == limit) {
        break;
      }
      at = end;
    }
    return found;
  }

  /** Fails unless each offset has its target. */
  public static void requirePairs(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    if (offsets.length != targets.length) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "A read has " + offsets.length + " offsets, but " + targets.length + " buffers");
    }
  }
}
