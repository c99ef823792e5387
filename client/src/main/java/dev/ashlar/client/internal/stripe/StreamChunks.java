package dev.ashlar.client.internal.stripe;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.read.StoredChunk;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.CommittedChunk;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Supplies newly staged chunks for a byte stream, and maps the stream to their slots. */
public final class StreamChunks {

  /** One command allocates chunks for at most this many bytes, because unused chunks expire. */
  private static final long MAX_ALLOCATION_BYTES = 256 << 20;

  private final ChunkAllocator allocator;
  private final Policy policy;
  private final long expectedChunks;

  /** A detour may need another attempt, so the last one leaves a slow disk out instead. */
  private boolean isLastAttempt;

  /** The chunks that are not yet part of a {@link #result}, by their position in the stream. */
  private final Map<Integer, ChunkPlace> places = new TreeMap<>();

  /**
   * @param expectedBytes the length of the stream, or -1 if it is unknown
   */
  public StreamChunks(ChunkAllocator allocator, Policy policy, long expectedBytes) {
    this.allocator = allocator;
    this.policy = policy;
    this.expectedChunks = Math.ceilDiv(expectedBytes, policy.chunkBytes());
  }

  /** Makes {@link #findDetour} find nothing. */
  void markLastAttempt() {
    isLastAttempt = true;
  }

  /** Has all chunks deleted that are not part of a {@link #result}. */
  void discardAll() {
    places.values().forEach(place -> allocator.discard(place.index()));
  }

  /** The chunk at this position of the stream. */
  ChunkPlace take(int index) throws AshlarException {
    // Past the expected end, the allocations grow with the stream.
    long wanted = index < expectedChunks ? expectedChunks - index : index;
    int count = (int) Math.min(wanted, MAX_ALLOCATION_BYTES / policy.chunkBytes());
    return assign(index, allocator.take(policy, count));
  }

  /** A replacement for a chunk whose servers failed. The old chunk is deleted soon. */
  ChunkPlace reallocate(int index, long[] avoidGroups) throws AshlarException {
    return assign(index, allocator.allocate(policy, 1, avoidGroups));
  }

  /**
   * Stages a chunk on disks that can take all of its blocks, for {@link #takeDetour} or {@link
   * #declineDetour}. Returns null if there are none. Fails with CONFLICT if only a narrower code
   * has such disks.
   */
  @Nullable ChunkPlace findDetour(long failedGroup) throws AshlarException {
    return isLastAttempt ? null : allocator.allocateDetour(policy, failedGroup);
  }

  /** Like {@link #reallocate}, with the result of {@link #findDetour}. */
  ChunkPlace takeDetour(int index, ChunkPlace detour) {
    return assign(index, detour);
  }

  void declineDetour(ChunkPlace detour) {
    allocator.discard(detour.index());
  }

  /**
   * Fails as {@link #reallocate} would, such as with NO_SPACE. It keeps the chunk, because a stream
   * that is {@linkplain ContentWriter#handOver handed over} reads that back.
   */
  void requireReplacement(long[] avoidGroups) throws AshlarException {
    allocator.discard(allocator.allocate(policy, 1, avoidGroups).index());
  }

  /** Has the chunk at this position of the stream deleted, if there is one. */
  public void discard(int index) {
    ChunkPlace abandoned = places.remove(index);
    if (abandoned != null) {
      allocator.discard(abandoned.index());
    }
  }

  /** Returns the chunk with its position in the stream as its index, instead of its slot. */
  private ChunkPlace assign(int index, ChunkPlace place) {
    discard(index);
    places.put(index, place);
    return new ChunkPlace(
        index,
        place.chunk(),
        place.version(),
        0,
        0,
        0,
        place.group(),
        place.groupEpoch(),
        place.blocks(),
        place.roots(),
        place.token());
  }

  /** Translates chunks that the writer has sealed. */
  public UploadedChunks result(List<CommittedChunk> sealed) {
    List<CommittedChunk> chunks = new ArrayList<>();
    RangeMap<Extent> extents = new RangeMap<>();
    for (CommittedChunk chunk : sealed) {
      ChunkPlace place = Objects.requireNonNull(places.remove(chunk.index()));
      chunks.add(
          new CommittedChunk(
              place.index(),
              chunk.chunk(),
              chunk.version(),
              chunk.length(),
              chunk.group(),
              chunk.groupEpoch(),
              chunk.onMember(),
              chunk.onReplacement(),
              chunk.roots()));
      long offset = chunk.index() * policy.chunkBytes();
      extents.put(
          new Extent(
              offset,
              offset + chunk.length(),
              new StoredChunk(policy, forReader(place, chunk), false),
              0));
    }
    return new UploadedChunks(chunks, extents);
  }

  static ChunkPlace forReader(ChunkPlace place, CommittedChunk chunk) {
    long durable = chunk.onMember() | chunk.onReplacement();
    List<BlockPlace> blocks =
        IntStream.range(0, place.blocks().size())
            .mapToObj(i -> ((durable >>> i) & 1) == 1 ? place.blocks().get(i) : BlockPlace.NOWHERE)
            .toList();
    return new ChunkPlace(
        place.index(),
        place.chunk(),
        place.version(),
        0,
        chunk.length(),
        chunk.length(),
        place.group(),
        place.groupEpoch(),
        blocks,
        chunk.roots(),
        place.token());
  }
}
