package dev.ashlar.client.internal.stripe;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.read.ExtentSource;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.CommittedChunk;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Durable, uncommitted chunks. The index of each is its slot.
 *
 * @param extents where the bytes are, by their offset in the stream
 */
public record UploadedChunks(List<CommittedChunk> chunks, RangeMap<Extent> extents)
    implements ExtentSource {
  @Override
  public Extent at(long offset) {
    return Objects.requireNonNull(extents.at(offset));
  }

  /** The extent of the chunk that a commit has rejected, if that is one of these chunks. */
  public Optional<Extent> rejectedBy(AshlarException failure) {
    if (failure.reason() != ErrorReason.CHUNK_REJECTED) {
      return Optional.empty();
    }
    long slot = Long.parseLong(failure.argument());
    return extents.toList().stream().filter(extent -> slotOf(extent) == slot).findFirst();
  }

  /** These chunks, with a copy in place of the one that holds {@code old}. */
  public UploadedChunks replacing(Extent old, UploadedChunks copy) {
    RangeMap<Extent> merged = new RangeMap<>();
    extents.toList().forEach(merged::put);
    copy.extents.toList().forEach(part -> merged.put(part.movedTo(old.offset() + part.offset())));
    Stream<CommittedChunk> kept = chunks.stream().filter(chunk -> chunk.index() != slotOf(old));
    return new UploadedChunks(Stream.concat(kept, copy.chunks.stream()).toList(), merged);
  }

  static int slotOf(Extent extent) {
    return extent.chunk().place().index();
  }
}
