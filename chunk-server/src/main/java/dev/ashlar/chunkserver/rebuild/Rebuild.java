package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.rpc.PayloadPool;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Rebuilds one block onto a local disk. A batch of adjacent ranges is requested from all sources at
 * once, so that a hard disk seeks once for the batch.
 *
 * <p>Wrong bytes cannot become a block: source bytes are verified against slice checksums, which
 * are verified against the committed root, and the result is sealed only if its own root matches
 * too. If too few sources are intact, the block is decoded slice by slice from the intact slices of
 * all sources, including its own old copy.
 *
 * <p>Not thread-safe. Memory is bounded by one batch per source in use plus two ranges of output,
 * or the whole block (8 MiB) when a damaged copy is replaced.
 */
public final class Rebuild {

  private final RebuildPlan plan;
  private final BlockStore disk;
  private final Peers peers;
  private final BoundedWait wait;
  private final ErasureCode code;
  private final int rangeBytes;
  private final BatchSize batchSize;
  private final RateLimiter rateLimiter;
  private final SourceSet sources;

  /** Null until too few sources are intact; then all sources that may have intact slices. */
  private @Nullable List<Source> damaged;

  /** Blocks until the rate limit allows this many more bytes. */
  public interface RateLimiter {
    void take(long bytes) throws AshlarException;
  }

  /**
   * @param code the erasure code of the plan's policy
   * @param rangeBytes the size of each read from a source, a multiple of the slice size
   * @param bad receives the sources that are damaged or missing from their recorded location
   */
  public Rebuild(
      RebuildPlan plan,
      BlockStore disk,
      Peers peers,
      ErasureCode code,
      int rangeBytes,
      BatchSize batchSize,
      Consumer<BadBlock> bad,
      RateLimiter pause,
      World world) {
    this.wait = new BoundedWait(world);
    this.plan = plan;
    this.disk = disk;
    this.peers = peers;
    this.code = code;
    this.rangeBytes = rangeBytes;
    this.batchSize = batchSize;
    this.rateLimiter = pause;
    sources = new SourceSet(plan, peers, wait, bad);
  }

  /**
   * Rebuilds the block unless an intact copy is already here. Blocks.
   *
   * @return the bytes written; 0 if the block was here already, or is empty and therefore never
   *     stored
   */
  public long run() throws AshlarException {
    if (plan.length() == 0) {
      return 0;
    }
    LocalCopy found = inspectLocalCopy();
    if (found == LocalCopy.GOOD) {
      return 0;
    }
    if (found == LocalCopy.NOTHING && copyOriginal()) {
      return plan.length();
    }
    open();
    if (found == LocalCopy.WRONG) {
      return replace();
    }
    dropStaged();
    try (BlockOutput out = new BlockOutput(plan, disk, wait)) {
      decodeAll(out::add);
      return plan.length();
    } catch (AshlarException e) {
      dropStaged(e);
      throw e;
    }
  }

  /**
   * Copies a block that is only being moved, which reads one block instead of k. Returns false if
   * it has to be decoded.
   */
  private boolean copyOriginal() throws AshlarException {
    BlockPlace place = plan.place(plan.task().block().index());
    if (!place.exists() || place.disk() == plan.task().disk()) {
      return false;
    }
    dropStaged();
    try (BlockOutput out = new BlockOutput(plan, disk, wait)) {
      Source original = sources.original();
      forEachRange(
          1,
          range -> range.start(original),
          range -> {
            ByteBuffer bytes = range.take(original);
            out.add(PayloadPool.buffer(range.length).writeBytes(bytes));
          });
      return true;
    } catch (AshlarException e) {
      dropStaged(e);
      return false; // decoding reports the error if it is not the original's
    }
  }

  /**
   * Opens the sources. If too few are usable, falls back to the block's old copy on another disk.
   */
  private void open() throws AshlarException {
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

  /** The state of the block on the target disk. */
  private enum LocalCopy {
    /** Sealed and intact. */
    GOOD,
    /** Sealed, but damaged or with a different root. */
    WRONG,
    /** Absent, or left unsealed by an abandoned write or rebuild. */
    NOTHING
  }

  private LocalCopy inspectLocalCopy() throws AshlarException {
    BlockInfo info = sealed();
    if (info == null) {
      return LocalCopy.NOTHING;
    }
    boolean good =
        info.root() == plan.root()
            && info.length() == plan.length()
            && disk.verify(List.of(plan.task().block())).isEmpty();
    if (!good) {
      return LocalCopy.WRONG;
    }
    // A deletion that timed out on a hung disk may still be queued. The disk works in order, so an
    // empty deletion is a barrier: a block that exists after it will stay.
    wait.await(disk.delete(List.of()));
    return sealed() == null ? LocalCopy.NOTHING : LocalCopy.GOOD;
  }

  private @Nullable BlockInfo sealed() throws AshlarException {
    BlockInfo info = Calls.orNull(() -> disk.stat(plan.task().block()), ErrorCode.VERSION_GONE);
    return info != null && info.sealed() ? info : null;
  }

  /**
   * Decodes the whole block before replacing the damaged copy. Most slices of that copy are intact,
   * and may be needed to rebuild other blocks, or this one in a later attempt.
   */
  private long replace() throws AshlarException {
    Deque<ByteBuf> decodedRanges = new ArrayDeque<>();
    try {
      decodeAll(decodedRanges::add);
      if (inspectLocalCopy() == LocalCopy.GOOD) {
        return 0; // the first check was a transient read error
      }
      try (BlockOutput out = new BlockOutput(plan, disk, wait)) {
        out.replace(decodedRanges);
        return plan.length();
      }
    } finally {
      decodedRanges.forEach(ByteBuf::release);
    }
  }

  /**
   * Drops an unfinished write of the block. A block that its writer has sealed meanwhile is kept,
   * since that is the desired result.
   */
  private void dropStaged() throws AshlarException {
    wait.await(disk.unstage(plan.task().block()));
  }

  /** Receives the ranges of the block in order and takes ownership of them. */
  private interface Sink {
    void add(ByteBuf range) throws AshlarException;
  }

  private void decodeAll(Sink out) throws AshlarException {
    forEachRange(
        plan.needed(),
        range -> {
          for (int slot = 0; slot < plan.needed() && damaged == null; slot++) {
            range.start(sources.get(slot));
          }
        },
        range -> out.add(decodeRange(range)));
  }

  private interface RangeAction {
    void run(RangeRead range) throws AshlarException;
  }

  /** Starts all ranges of a batch, and then finishes them in order. */
  private void forEachRange(int sourceCount, RangeAction start, RangeAction finish)
      throws AshlarException {

    List<RangeRead> batch = new ArrayList<>();
    for (long from = 0, to; from < plan.length(); from = to) {
      to = Math.min(plan.length(), from + (long) rangeBytes * batchSize.ranges(sourceCount));
      rateLimiter.take((to - from) * (sourceCount + 1));
      long startNs = wait.world().nanoTime();
      try {
        for (long offset = from; offset < to; offset += rangeBytes) {
          batch.add(
              new RangeRead(plan, peers, wait, offset, (int) Math.min(rangeBytes, to - offset)));
        }
        synchronized (batchSize) { // interleaved batches would cost a seek for each range
          for (RangeRead range : batch) {
            start.run(range);
          }
        }
        for (RangeRead range : batch) {
          finish.run(range);
          range.close();
        }
      } finally {
        batch.forEach(RangeRead::close);
        batch.clear();
        batchSize.record(wait.world().nanoTime() - startNs);
      }
    }
  }

  /** Decodes one range of the block into a buffer that the caller owns. */
  private ByteBuf decodeRange(RangeRead range) throws AshlarException {
    List<Source> verifiedSources = damaged;
    if (verifiedSources == null) {
      try {
        Map<Integer, ByteBuffer> bytes = new HashMap<>();
        for (int slot = 0; slot < plan.needed(); slot++) {
          ByteBuffer taken = take(range, slot);
          bytes.put(sources.get(slot).index(), taken);
        }
        return decode(bytes, range.length);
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
        try (RangeRead slice = new RangeRead(plan, peers, wait, offset, length)) {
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
        ByteBuf decoded = decode(bytes, slice.length);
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

  /**
   * @param bytes the source bytes by block index
   */
  private ByteBuf decode(Map<Integer, ByteBuffer> bytes, int length) {
    int width = plan.policy().width();
    @Nullable MemorySegment[] shards = new @Nullable MemorySegment[width];
    boolean[] present = new boolean[width];
    for (int i = 0; i < plan.policy().k(); i++) {
      present[i] = plan.lengths()[i] == 0;
    }
    List<ByteBuf> padded = new ArrayList<>();
    ByteBuf output = PayloadPool.buffer(length);
    try {
      bytes.forEach((index, taken) -> {
        present[index] = true;
        shards[index] = shard(taken, length, padded);
      });
      int wanted = plan.task().block().index();
      shards[wanted] = MemorySegment.ofBuffer(output.nioBuffer(0, length));
      code.reconstruct(shards, present, new int[] {wanted}, length);
      output.writerIndex(length);
      return output.retain();
    } finally {
      padded.forEach(ByteBuf::release);
      output.release();
    }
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

  /**
   * Returns the bytes as a shard of the given length: a view if they are long enough, a zero-padded
   * copy if they are short, and null if they are empty.
   */
  private static @Nullable MemorySegment shard(ByteBuffer bytes, int length, List<ByteBuf> padded) {
    if (!bytes.hasRemaining()) {
      return null;
    }
    if (bytes.remaining() >= length) {
      return MemorySegment.ofBuffer(bytes);
    }
    ByteBuf copy = PooledByteBufAllocator.DEFAULT.directBuffer(length, length);
    padded.add(copy);
    copy.writeBytes(bytes.duplicate());
    copy.writeZero(length - copy.writerIndex());
    return MemorySegment.ofBuffer(copy.nioBuffer());
  }

  private void dropStaged(AshlarException cause) {
    try {
      dropStaged();
    } catch (AshlarException e) {
      cause.addSuppressed(e);
    }
  }
}
