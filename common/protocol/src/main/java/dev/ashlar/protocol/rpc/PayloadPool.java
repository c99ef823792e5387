package dev.ashlar.protocol.rpc;

import io.netty.buffer.AbstractByteBufAllocator;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A buffer pool for large payloads: 64 slots of 1 MiB on {@link HugePages}. Direct I/O can write
 * such a buffer as one contiguous range instead of 256 pages. Slots also stay resident during a
 * transfer, whereas Netty's pool frees and zeroes megabytes whenever demand fluctuates. Other
 * sizes, and requests that find no free slot, use Netty's pool. Thread-safe.
 */
public final class PayloadPool {
  /** The unit of allocation. */
  public static final int SLOT_BYTES = 1 << 20;

  /** The share of one server when a mount reads 1 MiB of a file with four data blocks. */
  private static final int MIN_BYTES = SLOT_BYTES / 4;

  /** The largest piece, which takes both slots of a huge page. */
  public static final int MAX_PIECE_BYTES = HugePages.BYTES;

  /** The smallest size that {@link #alignedBuffer} provides. */
  public static final int MIN_ALIGNED_BYTES = SLOT_BYTES / 2;

  static final int SLOTS = Long.SIZE;
  private static final int SLOTS_PER_PAGE = HugePages.BYTES / SLOT_BYTES;
  private static final long EVEN_SLOTS = 0x5555_5555_5555_5555L;
  private static final long TRIM_SECONDS = 3;

  /** Trimmed by the JDK's daemon timer, because Netty's timer would keep the JVM from exiting. */
  private static final PayloadPool SHARED =
      new PayloadPool(
          CompletableFuture.delayedExecutor(TRIM_SECONDS, TimeUnit.SECONDS, Runnable::run));

  private final Executor trimExecutor;
  private @Nullable HugePages pages;

  // One bit for each slot.
  private long slotsInUse;
  private long usedSinceTrim;
  private long resident;

  /**
   * @param trimExecutor runs a task after the delay for which unused memory is kept
   */
  PayloadPool(Executor trimExecutor) {
    this.trimExecutor = trimExecutor;
  }

  /** Returns an empty direct buffer of exactly this capacity, which the caller releases. */
  public static ByteBuf buffer(int bytes) {
    return SHARED.take(bytes);
  }

  /** As {@link #buffer}, but page-aligned; null if the size needs no slot or none is free. */
  public static @Nullable ByteBuf alignedBuffer(int bytes) {
    ByteBuf slot =
        bytes >= MIN_ALIGNED_BYTES && bytes <= MAX_PIECE_BYTES ? SHARED.lend(bytes) : null;
    return slot == null ? null : Leaks.watched(slot);
  }

  ByteBuf take(int bytes) {
    ByteBuf slot = bytes >= MIN_BYTES && bytes <= MAX_PIECE_BYTES ? lend(bytes) : null;
    return slot == null
        ? PooledByteBufAllocator.DEFAULT.directBuffer(bytes, bytes)
        : Leaks.watched(slot);
  }

  private synchronized @Nullable ByteBuf lend(int bytes) {
    if (pages == null) {
      pages = HugePages.map(SLOTS / SLOTS_PER_PAGE);
    }
    boolean pair = bytes > SLOT_BYTES;
    long free = pair ? ~(slotsInUse | slotsInUse >>> 1) & EVEN_SLOTS : ~slotsInUse;
    int slot = Long.numberOfTrailingZeros(free); // the lowest, so that few pages are in use
    if (pages == null || slot == SLOTS) {
      return null;
    }
    long bits = (pair ? 3L : 1L) << slot;
    ByteBuf buffer = new LentBuffer(pages.slice(slot * SLOT_BYTES, bytes), () -> returned(bits));
    if (resident == 0) {
      trimExecutor.execute(this::trim);
    }
    slotsInUse |= bits;
    usedSinceTrim |= bits;
    resident |= bits;
    return buffer.clear();
  }

  private synchronized void returned(long bits) {
    slotsInUse &= ~bits;
  }

  /** Releases the pages that have not been used since the last trim. */
  private synchronized void trim() {
    for (int page = 0; pages != null && page < SLOTS / SLOTS_PER_PAGE; page++) {
      long slots = ((1L << SLOTS_PER_PAGE) - 1) << (page * SLOTS_PER_PAGE);
      if ((resident & slots) != 0 && (usedSinceTrim & slots) == 0) {
        pages.release(page);
        resident &= ~slots;
      }
    }
    usedSinceTrim = slotsInUse;
    if (resident != 0) {
      trimExecutor.execute(this::trim);
    }
  }

  /** Netty exposes its leak detector only to allocators. */
  private abstract static class Leaks extends AbstractByteBufAllocator {
    static ByteBuf watched(ByteBuf buffer) {
      return toLeakAwareBuffer(buffer);
    }
  }
}
