package dev.ashlar.client.internal.compact;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.client.internal.read.ContentStream;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.read.ExtentSource;
import dev.ashlar.client.internal.read.StoredChunk;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.client.internal.stripe.ChunkAllocator;
import dev.ashlar.client.internal.stripe.ChunkUpload;
import dev.ashlar.client.internal.stripe.ContentWriter;
import dev.ashlar.client.internal.stripe.StagingFile;
import dev.ashlar.client.internal.stripe.UploadedChunks;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Copies committed bytes into new chunks of one policy, a chunk at a time, and has the masters
 * repoint every extent that still refers to them. It leases none of the affected files: bytes that
 * are overwritten meanwhile simply do not move. For one thread.
 */
final class Relocator {
  /** Bounds the size of one command. */
  static final int MAX_MOVES = 4_096;

  /** Each unreadable chunk costs seconds, so a relocator gives up after this many. */
  private static final int MAX_UNREADABLE = 16;

  private static final int MAX_ATTEMPTS = 3;
  private static final String NAME = "the data being relocated";

  private final ClientServices services;
  private final Policy policy;
  private final boolean useReserve;
  private final LongConsumer onCopied;
  private final List<Extent> batch = new ArrayList<>();
  private final Set<Long> unreadable = new HashSet<>();

  /** By chunk id: the ranges of that chunk in the batch. */
  private final Map<Long, RangeMap<Extent>> queued = new HashMap<>();

  private boolean mayNarrow;
  private long batchBytes;
  private long movedBytes;
  private int stalls;
  private @Nullable AshlarException readFailure;

  /**
   * A relocator with an empty batch.
   *
   * @param useReserve whether the copy frees more space than it takes
   * @param onCopied receives the size of each finished batch
   */
  Relocator(ClientServices services, Policy policy, boolean useReserve, LongConsumer onCopied) {
    this.services = services;
    this.policy = policy;
    this.useReserve = useReserve;
    this.onCopied = onCopied;
  }

  /** For work that cannot wait for absent disks: the copy may get a narrower code. */
  Relocator allowNarrow() {
    mayNarrow = true;
    return this;
  }

  Policy policy() {
    return policy;
  }

  long movedBytes() {
    return movedBytes;
  }

  /** The copies that moved nothing: their bytes were gone, or only a master may move them. */
  int stalls() {
    return stalls;
  }

  /** Queues extents that fit into one chunk and are to be adjacent in it. */
  void add(List<Extent> extents) throws AshlarException {
    List<Extent> run = extents.stream().flatMap(extent -> notQueued(extent).stream()).toList();
    long bytes = run.stream().mapToLong(Extent::length).sum();
    if (batchBytes + bytes > policy.chunkBytes() || batch.size() + run.size() > MAX_MOVES) {
      flush();
    }
    for (Extent extent : run) {
      for (Extent part : notQueued(extent)) {
        batch.add(part);
        batchBytes += part.length();
        queued.computeIfAbsent(part.chunk().id(), _ -> new RangeMap<>()).put(part);
      }
    }
  }

  /**
   * Clones refer to the same bytes, which are copied once. The parts are at their chunk offsets.
   */
  private List<Extent> notQueued(Extent extent) {
    Extent whole = extent.movedTo(extent.chunkOffset());
    RangeMap<Extent> parts = new RangeMap<>();
    parts.put(whole);
    RangeMap<Extent> known = queued.get(extent.chunk().id());
    if (known != null) {
      known
          .within(whole.offset(), whole.end())
          .forEach(part -> parts.remove(part.offset(), part.end()));
    }
    return parts.toList();
  }

  /** Moves the rest. Fails afterwards if any chunk had to be skipped as unreadable. */
  void finish() throws AshlarException {
    flush();
    if (readFailure != null) {
      throw readFailure;
    }
  }

  private void flush() throws AshlarException {
    int attempts = 0;
    while (true) {
      batch.removeIf(extent -> unreadable.contains(extent.chunk().id()));
      if (batch.isEmpty()) {
        break;
      }
      try {
        move(new Copy(batch));
        break;
      } catch (AshlarException e) {
        boolean retry =
            switch (e.code()) {
              case DATA_LOST, DATA_AWAY ->
                  e.equals(readFailure) && unreadable.size() < MAX_UNREADABLE;
              case CONFLICT, LEASE_LOST ->
                  NarrowPolicy.offeredBy(e).isEmpty() && ++attempts < MAX_ATTEMPTS;
              default -> false;
            };
        if (!retry) {
          throw e;
        }
      }
    }
    batch.clear();
    queued.clear();
    batchBytes = 0;
  }

  private void move(Copy copy) throws AshlarException {
    try (StagingFile staging = StagingFile.create(services, 0, 0, policy.toString(), false);
        Lease scratch = staging.lease()) {
      ChunkAllocator allocator = staging.allocator();
      allocator.useReserve(useReserve);
      if (mayNarrow) {
        // A short chunk may have spare blocks only because the absent disks held none of its data.
        allocator.keepParity(
            mostSpares(_ -> true),
            mostSpares(c -> c.place().storedLength() >= c.policy().stripeBytes()));
      } else {
        allocator.requireExactPolicy();
        if (parityToKeep() > 0) {
          requireParity(allocator.reachableBlocks(policy) - policy.k());
        }
      }
      UploadedChunks target =
          ChunkUpload.run(services, NAME, allocator, policy, copy.length, copy::writeTo);
      Policy code = target.at(0).chunk().policy();
      if (!NarrowPolicy.isNarrow(code)) { // the leader offers the best narrow code that fits
        for (CommittedChunk written : target.chunks()) {
          requireParity(Long.bitCount(written.onMember() | written.onReplacement()) - code.k());
        }
      }
      Command relocate =
          new ExtentCommand.Relocate(
              scratch.inode(), scratch.epoch(), target.chunks(), copy.moves(target.extents()));
      long moved = services.masters().submit(relocate, ExtentReply.Relocated.class).bytes();
      movedBytes += moved;
      if (moved == 0) {
        stalls++;
        return;
      }
    }
    onCopied.accept(copy.length);
  }

  /** A narrow chunk has all its parity, so it is better than a wide one that lacks blocks. */
  private void requireParity(long parityBlocks) throws AshlarException {
    if (parityBlocks < parityToKeep()) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE, "Too few disks are back to re-encode data as " + policy);
    }
  }

  private int parityToKeep() {
    return batch.stream()
        .map(source -> source.chunk().policy())
        .filter(NarrowPolicy::isNarrow)
        .mapToInt(narrow -> Math.min(narrow.m(), policy.m()))
        .max()
        .orElse(0);
  }

  /** The most spare blocks that any of these sources has now. Compaction should keep them. */
  private int mostSpares(Predicate<StoredChunk> sources) {
    int most =
        batch.stream()
            .map(Extent::chunk)
            .filter(sources)
            .mapToInt(StoredChunk::spareBlocks)
            .max()
            .orElse(0);
    return Math.min(most, policy.m());
  }

  /** The referenced ranges of a chunk, or null if it no longer exists. */
  static ExtentReply.@Nullable LiveRanges liveRanges(MasterClient masters, long group, long chunk)
      throws AshlarException {
    var query = new ExtentRequest.GetLiveRanges(group, chunk);
    return Calls.orNull(
        () -> masters.query(query, ExtentReply.LiveRanges.class), ErrorCode.NOT_FOUND);
  }

  /** The content of one new chunk. A source that is deleted meanwhile becomes unused padding. */
  private final class Copy implements ExtentSource {
    /**
     * What to read. A refresh replaces or drops whole chunks, as {@link GatheringReader} requires.
     */
    private final RangeMap<Extent> sources = new RangeMap<>();

    /** The parts of the sources that every refresh found live. Only these are repointed. */
    private final RangeMap<Extent> movable = new RangeMap<>();

    private long length;

    Copy(List<Extent> extents) {
      for (Extent extent : extents) {
        // Its reads span the gaps between extents, and ranges that are no longer live.
        StoredChunk chunk = extent.chunk().withZerosForHiddenBytes();
        sources.put(new Extent(length, length + extent.length(), chunk, extent.chunkOffset()));
        movable.put(extent.movedTo(length));
        length += extent.length();
      }
    }

    void writeTo(ContentWriter writer) throws AshlarException {
      GatheringReader reader = new GatheringReader(this, length);
      long fetched = reader.streamLength();
      ContentStream stream = new ContentStream(services, reader, NAME, 0, fetched, fetched);
      try (stream) {
        reader.copy(stream, writer);
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.DATA_LOST || e.code() == ErrorCode.DATA_AWAY) {
          unreadable.add(reader.at(stream.position()).chunk().id());
          readFailure = e;
        }
        throw e;
      }
    }

    @Override
    public Extent at(long offset) {
      return Objects.requireNonNull(sources.at(offset));
    }

    @Override
    public Extent refresh(long offset) throws AshlarException {
      ChunkPlace old = at(offset).chunk().place();
      ExtentReply.LiveRanges live = liveRanges(services.masters(), old.group(), old.chunk());
      StoredChunk fresh =
          live == null || live.chunk().place().version() != old.version()
              ? null
              : StoredChunk.of(live.chunk()).withZerosForHiddenBytes();
      for (Extent source : sources.toList()) {
        if (!source.isHole() && source.chunk().id() == old.chunk()) {
          sources.put(new Extent(source.offset(), source.end(), fresh, source.chunkOffset()));
        }
      }
      for (Extent source : movable.toList()) {
        if (source.chunk().id() == old.chunk()) {
          movable.remove(source.offset(), source.end());
          if (live != null && fresh != null) {
            keepLiveParts(source, live.ranges());
          }
        }
      }
      return at(offset);
    }

    /** The new token may open only the live ranges, and show the rest as zeros. */
    private void keepLiveParts(Extent source, List<ExtentReply.Range> live) {
      long shift = source.offset() - source.chunkOffset();
      for (ExtentReply.Range range : live) {
        long from = Math.max(source.offset(), range.offset() + shift);
        long to = Math.min(source.end(), range.offset() + range.length() + shift);
        if (from < to) {
          movable.put(source.slice(from, to));
        }
      }
    }

    /** A narrower code may have spread the copy over several chunks. */
    List<ExtentCommand.Move> moves(RangeMap<Extent> copy) {
      List<ExtentCommand.Move> moves = new ArrayList<>();
      for (Extent source : movable.toList()) {
        ChunkPlace from = source.chunk().place();
        for (Extent part : copy.within(source.offset(), source.end())) {
          moves.add(
              new ExtentCommand.Move(
                  from.group(),
                  from.chunk(),
                  from.version(),
                  source.chunkOffset() + part.offset() - source.offset(),
                  part.length(),
                  part.chunk().place().index(),
                  part.chunkOffset()));
        }
      }
      return moves;
    }
  }
}
