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
import java.util.ArrayDeque;
import java.util.Deque;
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

  /** The ranges that the disk may still read, oldest first. */
  private final Deque<ByteBuf> owned = new ArrayDeque<>();

  /** Repeats the write that is in flight, which is {@link #lastOperation}. */
  private @Nullable Supplier<CompletableFuture<Long>> pending;

  private CompletableFuture<?> lastOperation = CompletableFuture.completedFuture(null);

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
    owned.add(range);
    long offset = length;
    BlockWrite write = writeAt(offset, checksum(range));
    finishPending();
    if (length == plan.length()) {
      requireCommittedRoot(plan, Checksums.root(crcs, crcs.length, length), "would be");
      Sealed sealed = retryWhileBusy(() -> track(disk.writeAndSeal(write, range.nioBuffer())));
      requireCommittedRoot(plan, sealed.root(), "is");
    } else {
      pending = () -> track(disk.write(write, range.nioBuffer()));
      var _ = pending.get();
    }
  }

  /** Adds a range to the checksums and the length of the block, and returns its own checksums. */
  private int[] checksum(ByteBuf range) {
    int[] slices = Checksums.slices(range.nioBuffer());
    System.arraycopy(slices, 0, crcs, BlockLayout.slices(length), slices.length);
    length += range.readableBytes();
    return slices;
  }

  private BlockWrite writeAt(long offset, int[] slices) {
    // A rebuild holds no lease and uses epoch 0. Any other epoch could fence out a live writer of
    // the next version.
    return new BlockWrite(plan.task().block(), plan.task().group(), 0, 0, 0, offset, slices);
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
    owned.addAll(ranges);
    ranges.clear();
    owned.forEach(this::checksum);
    requireCommittedRoot(plan, Checksums.root(crcs, crcs.length, plan.length()), "would be");
    Supplier<ByteBuffer[]> parts =
        () -> owned.stream().map(ByteBuf::nioBuffer).toArray(ByteBuffer[]::new);
    Sealed sealed = retryWhileBusy(() -> track(disk.replace(writeAt(0, crcs), parts.get())));
    requireCommittedRoot(plan, sealed.root(), "is");
  }

  private <T> CompletableFuture<T> track(CompletableFuture<T> future) {
    lastOperation = future;
    return future;
  }

  private void finishPending() throws AshlarException {
    if (pending == null) {
      return;
    }
    if (!Calls.attempt(() -> wait.await(lastOperation), ErrorCode.RETRY)) {
      retryWhileBusy(pending);
    }
    pending = null;
    owned.remove().release();
  }

  /** Retries an operation that the disk rejected because its queue was full. */
  private <T> T retryWhileBusy(Supplier<CompletableFuture<T>> attempt) throws AshlarException {
    return new Retry(wait.world(), BUSY_WAIT, e -> e.code() == ErrorCode.RETRY)
        .call(() -> wait.await(attempt.get()));
  }

  /** Releases the buffers as soon as the disk no longer reads them. */
  @Override
  public void close() {
    var _ = lastOperation.whenComplete((_, _) -> owned.forEach(ByteBuf::release));
  }
}
