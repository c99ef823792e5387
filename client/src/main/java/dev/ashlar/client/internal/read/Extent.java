package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.buffer.RangeMap;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A file range whose bytes start at {@code chunkOffset} of a chunk, or a hole if there is none. */
public record Extent(long offset, long end, @Nullable StoredChunk stored, long chunkOffset)
    implements RangeMap.Range<Extent> {
  public static Extent hole(long offset, long end) {
    return new Extent(offset, end, null, 0);
  }

  public boolean isHole() {
    return stored == null;
  }

  /** The chunk of an extent that is not a hole. */
  public StoredChunk chunk() {
    return Objects.requireNonNull(stored);
  }

  @Override
  public Extent slice(long from, long to) {
    return new Extent(from, to, stored, chunkOffset + (from - offset));
  }

  /** The part from an offset within this extent up to at most {@code limit}. */
  public Extent clip(long from, long limit) {
    return slice(from, Math.min(end, limit));
  }

  /** The same bytes at another offset. */
  public Extent movedTo(long newOffset) {
    return new Extent(newOffset, newOffset + length(), stored, chunkOffset);
  }
}
