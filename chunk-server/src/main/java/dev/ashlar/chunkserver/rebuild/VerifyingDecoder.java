package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Decodes a block range by range. It verifies each source against its committed root, and replaces
 * those that fail. If too few are intact, it decodes slice by slice from the intact slices of all
 * sources, including the block's own old copy. Not thread-safe.
 */
final class VerifyingDecoder {
  private final RebuildPlan plan;
  private final RangeDecoder decoder;
  private final SourceSet sources;

  /** Null until too few sources are intact; then all sources that may have intact slices. */
  private @Nullable List<Source> damaged;

  /** Opens the sources. If too few are usable, falls back to the block's old copy. */
  VerifyingDecoder(RangeDecoder decoder, SourceSet sources) throws AshlarException {
    this.decoder = decoder;
    this.sources = sources;
    plan = decoder.plan();
    try {
      sources.open();
    } catch (AshlarException e) {
      List<Source> verifiedSources = sources.verified();
      if (verifiedSources.isEmpty()
          || verifiedSources.getFirst().index() != plan.task().block().index()) {
        throw e;
      }
      damaged = verifiedSources;
    }
  }

  /** Starts the reads that {@link #decode} will probably need. */
  void start(RangeRead range) {
    for (int slot = 0; damaged == null && slot < plan.needed(); slot++) {
      range.start(sources.get(slot).index());
    }
  }

  /** Decodes one range of the block into a buffer that the caller owns. */
  ByteBuf decode(RangeRead range) throws AshlarException {
    List<Source> verifiedSources = damaged;
    if (verifiedSources == null) {
      try {
        start(range); // some sources may have been replaced
        Map<Integer, ByteBuffer> bytes = new HashMap<>();
        for (int slot = 0; slot < plan.needed(); slot++) {
          ByteBuffer taken = take(range, slot);
          bytes.put(sources.get(slot).index(), taken);
        }
        return decoder.decode(bytes, range.length);
      } catch (AshlarException e) {
        if (!sources.exhausted()) {
          throw e;
        }
        verifiedSources = sources.verified();
        damaged = verifiedSources;
      }
    }
    return decodeBySlice(range, verifiedSources);
  }

  /**
   * Decodes a range slice by slice. Damage rarely spans slices, and rarely hits the same slice of
   * several blocks.
   */
  private ByteBuf decodeBySlice(RangeRead range, List<Source> from) throws AshlarException {
    ByteBuf output = PooledByteBufAllocator.DEFAULT.directBuffer(range.length, range.length);
    try {
      while (output.isWritable()) {
        long offset = range.offset + output.writerIndex();
        int length = Math.min(BlockLayout.SLICE_BYTES, output.writableBytes());
        try (RangeRead slice = range.part(offset, length)) {
          decodeBySlice(slice, from, output);
        }
      }
      return output.retain();
    } finally {
      output.release();
    }
  }

  private void decodeBySlice(RangeRead slice, List<Source> from, ByteBuf output)
      throws AshlarException {
    Map<Integer, ByteBuffer> bytes = new HashMap<>();
    List<String> failures = new ArrayList<>();
    for (Source s : List.copyOf(from)) {
      try {
        ByteBuffer taken = slice.take(s);
        if (s.index() == plan.task().block().index()) {
          output.writeBytes(taken);
          return;
        }
        bytes.put(s.index(), taken);
      } catch (AshlarException e) {
        failures.add(String.valueOf(e.getMessage()));
        if (e.code() != ErrorCode.CORRUPT) {
          from.remove(s); // unreachable: do not wait for it again for every slice
        }
      }
      if (bytes.size() == plan.needed()) {
        ByteBuf decoded = decoder.decode(bytes, slice.length);
        output.writeBytes(decoded);
        decoded.release();
        return;
      }
    }
    throw new AshlarException(
        ErrorCode.UNAVAILABLE,
        plan.task().block()
            + " cannot be rebuilt now: too few blocks have good bytes at "
            + slice.offset
            + ": "
            + String.join("; ", failures));
  }

  private ByteBuffer take(RangeRead range, int slot) throws AshlarException {
    while (true) {
      try {
        return range.take(sources.get(slot));
      } catch (AshlarException e) {
        sources.replace(slot, e);
      }
    }
  }
}
