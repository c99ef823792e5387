package dev.ashlar.client.internal.stripe;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.client.internal.read.ContentStream;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.read.ExtentSource;
import dev.ashlar.client.internal.read.StoredChunk;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.CommittedChunk;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Supplies newly staged chunks for a byte stream, and maps the stream to their slots. */
public final class ChunkUpload {
  /** How often data is written again after commits have rejected its chunks. */
  public static final int MAX_REWRITES = 3;

  private static final int MAX_ATTEMPTS = 3;

  /** One command allocates chunks for at most this many bytes, because unused chunks expire. */
  private static final long MAX_ALLOCATION_BYTES = 256 << 20;

  /** Produces the stream; called again if the upload starts over. */
  @FunctionalInterface
  public interface Source {
    void writeTo(ContentWriter writer) throws AshlarException;
  }

  /**
   * Durable, uncommitted chunks. The index of each is its slot.
   *
   * @param extents where the bytes are, by their offset in the stream
   */
  public record Result(List<CommittedChunk> chunks, RangeMap<Extent> extents)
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

    /** Reads a range of the stream back from the blocks that are left. */
    public Source readBack(ClientServices services, String name, long from, long end) {
      return writer -> {
        try (ContentStream stream =
            new ContentStream(services, this, name, from, end, end - from)) {
          while (stream.position() < end) {
            writer.write(stream.next(Long.MAX_VALUE));
          }
        }
      };
    }

    /** These chunks, with a copy in place of the one that holds {@code old}. */
    public Result replacing(Extent old, Result copy) {
      RangeMap<Extent> merged = new RangeMap<>();
      extents.toList().forEach(merged::put);
      copy.extents.toList().forEach(part -> merged.put(part.movedTo(old.offset() + part.offset())));
      Stream<CommittedChunk> kept = chunks.stream().filter(chunk -> chunk.index() != slotOf(old));
      return new Result(Stream.concat(kept, copy.chunks.stream()).toList(), merged);
    }
  }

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
  public ChunkUpload(ChunkAllocator allocator, Policy policy, long expectedBytes) {
    this.allocator = allocator;
    this.policy = policy;
    this.expectedChunks = Math.ceilDiv(expectedBytes, policy.chunkBytes());
  }

  /**
   * Uploads {@code length} bytes, under a narrower policy while disks are absent. A failure leaves
   * nothing staged.
   */
  public static Result run(
      ClientServices services,
      String name,
      ChunkAllocator allocator,
      Policy policy,
      long length,
      Source source)
      throws AshlarException {
    Policy code = allocator.effective(policy);
    for (int attempt = 1; ; ) {
      ChunkUpload upload = new ChunkUpload(allocator, code, length);
      upload.isLastAttempt = attempt == MAX_ATTEMPTS;
      try (ContentWriter writer = new ContentWriter(name, services, code, upload)) {
        writer.expect(length);
        source.writeTo(writer);
        writer.seal();
        services.stats().uploads.increment();
        return upload.result(writer.takeSealed());
      } catch (AshlarException e) {
        upload.places.values().forEach(place -> allocator.discard(place.index()));
        Optional<Policy> narrower = allocator.narrow(policy, e);
        if (narrower.isPresent()) {
          code = narrower.get(); // each offer needs less than the last, and one may be declined
        } else if (e.code() != ErrorCode.CONFLICT || attempt++ == MAX_ATTEMPTS) {
          throw WriteErrors.finalError(e);
        }
      }
    }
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

  static int slotOf(Extent extent) {
    return extent.chunk().place().index();
  }

  /** Translates chunks that the writer has sealed. */
  public Result result(List<CommittedChunk> sealed) {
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
    return new Result(chunks, extents);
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
