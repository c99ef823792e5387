package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.Retry;
import dev.ashlar.protocol.message.ChunkReply.Sealed;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Writes a rebuilt block to the disk range by range, with one write in flight while the next range
 * is decoded. Seals the block only if its checksum root equals the committed root. Not thread-safe.
 */
final class BlockOutput implements AutoCloseable {
  /** How long one write is retried while client writes fill the disk's queue. */
  private static final Duration BUSY_WAIT = Duration.ofSeconds(10);

  private final RebuildPlan plan;
  private final BlockStore disk;
  private final BoundedWait wait;
  private final int[] crcs;
  private long length;

  /** The range whose write is in flight. */
  private @Nullable Range pending;

  /** The range that {@link #add} owns but has not made pending, so that close releases it. */
  private @Nullable Range last;

  private final List<ByteBuf> replacementRanges = new ArrayList<>();
  private CompletableFuture<?> lastOperation = CompletableFuture.completedFuture(null);

  /** A range of the block, the means to retry its write, and the result of the first attempt. */
  private record Range(
      ByteBuf bytes, Supplier<CompletableFuture<Long>> write, CompletableFuture<Long> done) {}

  BlockOutput(RebuildPlan plan, BlockStore disk, BoundedWait wait) {
    this.wait = wait;
    this.plan = plan;
    this.disk = disk;
    crcs = new int[BlockLayout.slices(plan.length())];
  }

  /**
   * Writes the next range, and seals the block after the last one.
   *
   * @param range ownership passes to this object, even on failure
   * @throws AshlarException CORRUPT if the block's root differs from the committed root; nothing is
   *     sealed then
   */
  void add(ByteBuf range) throws AshlarException {
    int[] rangeCrcs = Checksums.slices(range.nioBuffer());
    // A rebuild holds no lease and uses epoch 0. Any other epoch could fence out a live writer of
    // the next version.
    BlockWrite write =
        new BlockWrite(plan.task().block(), plan.task().group(), 0, 0, 0, length, rangeCrcs);
    Supplier<CompletableFuture<Long>> attempt = () -> track(disk.write(write, range.nioBuffer()));
    last = new Range(range, attempt, CompletableFuture.completedFuture(length));
    finishPending();
    System.arraycopy(
        rangeCrcs, 0, crcs, (int) (length / BlockLayout.SLICE_BYTES), rangeCrcs.length);
    length += range.readableBytes();
    if (length == plan.length()) {
      requireCommittedRoot(plan, Checksums.root(crcs, crcs.length, length), "would be");
      Sealed sealed = retryWhileBusy(() -> track(disk.writeAndSeal(write, range.nioBuffer())));
      requireCommittedRoot(plan, sealed.root(), "is");
    } else {
      last = null;
      pending = new Range(range, attempt, attempt.get());
    }
  }

  /** Throws CORRUPT unless the root equals the committed root. */
  private static void requireCommittedRoot(RebuildPlan plan, int root, String verb)
      throws AshlarException {
    if (root != plan.root()) {
      throw new AshlarException(
          ErrorCode.CORRUPT,
          plan.task().block()
              + " rebuilt from verified sources "
              + verb
              + " different from what was committed (root "
              + Integer.toHexString(root)
              + ", not "
              + Integer.toHexString(plan.root())
              + "); it was discarded");
    }
  }

  /**
   * Replaces a damaged block. The old copy stays until the new one is durable.
   *
   * @param ranges the whole block, in order; the deque is drained and this object owns the buffers,
   *     even on failure
   * @throws AshlarException CORRUPT if the bytes differ from the committed ones; nothing changes
   *     then
   */
  void replace(Deque<ByteBuf> ranges) throws AshlarException {
    while (!ranges.isEmpty()) {
      replacementRanges.add(ranges.remove());
    }
    int slices = 0;
    for (ByteBuf range : replacementRanges) {
      int[] rangeCrcs = Checksums.slices(range.nioBuffer());
      System.arraycopy(rangeCrcs, 0, crcs, slices, rangeCrcs.length);
      slices += rangeCrcs.length;
    }
    requireCommittedRoot(plan, Checksums.root(crcs, crcs.length, plan.length()), "would be");
    BlockWrite write = new BlockWrite(plan.task().block(), plan.task().group(), 0, 0, 0, 0, crcs);
    Sealed sealed =
        retryWhileBusy(() ->
            track(
                disk.replace(
                    write,
                    replacementRanges.stream()
                        .map(ByteBuf::nioBuffer)
                        .toArray(ByteBuffer[]::new))));
    requireCommittedRoot(plan, sealed.root(), "is");
  }

  private <T> CompletableFuture<T> track(CompletableFuture<T> future) {
    lastOperation = future;
    return future;
  }

  private void finishPending() throws AshlarException {
    Range p = pending;
    if (p == null) {
      return;
    }
    if (!Calls.attempt(() -> wait.await(p.done()), ErrorCode.RETRY)) {
      retryWhileBusy(p.write());
    }
    pending = null;
    p.bytes().release();
  }

  /** Retries an operation that the disk rejected because its queue was full. */
  private <T> T retryWhileBusy(Supplier<CompletableFuture<T>> attempt) throws AshlarException {
    return new Retry(wait.world(), BUSY_WAIT, e -> e.code() == ErrorCode.RETRY)
        .call(() -> wait.await(attempt.get()));
  }

  /** Releases the buffers as soon as the disk no longer reads them. */
  @Override
  public void close() {
    for (ByteBuf range : replacementRanges) {
      var _ = lastOperation.whenComplete((_, _) -> range.release());
    }
    replacementRanges.clear();
    for (Range r : new @Nullable Range[] {pending, last}) {
      if (r != null) {
        var _ = lastOperation.whenComplete((_, _) -> r.bytes().release());
      }
    }
    pending = null;
    last = null;
  }
}
