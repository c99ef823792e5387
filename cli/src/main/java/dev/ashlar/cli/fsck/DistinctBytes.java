package dev.ashlar.cli.fsck;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.protocol.internal.damage.LostPiece;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/** Counts lost bytes once, however many snapshots and clones share them. */
public final class DistinctBytes {
  /** Bounds the memory. More chunks are split by their id, and take further passes. */
  private static final int CHUNKS_PER_PASS = 100_000;

  /** Visits lost pieces. */
  @FunctionalInterface
  public interface Pieces {
    void forEach(Consumer<LostPiece> visitor) throws IOException;
  }

  private record Span(long offset, long end) implements RangeMap.Range<Span> {
    @Override
    public Span slice(long from, long to) {
      return new Span(from, to);
    }
  }

  private DistinctBytes() {}

  /**
   * @param chunks an upper bound of the number of chunks that the pieces are in
   */
  static long of(Pieces pieces, int chunks) throws IOException {
    int passes = Math.ceilDiv(chunks, CHUNKS_PER_PASS);
    long total = 0;
    for (int pass = 0; pass < passes; pass++) {
      int part = pass;
      Map<Long, RangeMap<Span>> byChunk = new HashMap<>();
      pieces.forEach(piece -> {
        if (Math.floorMod(piece.chunk(), passes) == part) {
          byChunk
              .computeIfAbsent(piece.chunk(), _ -> new RangeMap<>())
              .put(new Span(piece.chunkOffset(), piece.chunkOffset() + piece.length()));
        }
      });
      total +=
          byChunk.values().stream()
              .flatMap(spans -> spans.toList().stream())
              .mapToLong(Span::length)
              .sum();
    }
    return total;
  }
}
