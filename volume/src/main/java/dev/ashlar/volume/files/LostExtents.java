package dev.ashlar.volume.files;

import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.message.ExtentReply;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.LongFunction;

/** The lost bytes of one version of a file. Not thread-safe. */
public final class LostExtents {

  private final LongFunction<List<ExtentReply.Range>> lostRanges;

  /** The extents in damaged chunks, by their offset. */
  private final NavigableMap<Long, LostPiece> extents = new TreeMap<>();

  LostExtents(LongFunction<List<ExtentReply.Range>> lostRanges) {
    this.lostRanges = lostRanges;
  }

  /** Adds an extent in a damaged chunk. */
  void add(LostPiece extent) {
    extents.put(extent.offset(), extent);
  }

  /** The lost bytes between two offsets of the file, in order. */
  public List<LostPiece> within(long from, long to) {
    return extents
        .subMap(Objects.requireNonNullElse(extents.floorKey(from), from), to)
        .values()
        .stream()
        .filter(extent -> extent.end() > from)
        .flatMap(extent -> extent.clip(from, to).within(lostRanges.apply(extent.chunk())).stream())
        .toList();
  }

  /** Whether both of these copies of an index have lost bytes that one page may need. */
  public static boolean overlap(List<LostExtents> copies) {
    return copies.getFirst().within(0, Long.MAX_VALUE).stream()
        .anyMatch(piece -> !copies.getLast().within(piece.offset(), piece.end()).isEmpty());
  }
}
