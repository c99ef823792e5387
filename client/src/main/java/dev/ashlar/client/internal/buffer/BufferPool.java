package dev.ashlar.client.internal.buffer;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.nio.ByteBuffer;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * A bounded pool of off-heap buffers, in sizes that are powers of two, shared by the writers of a
 * client. Buffers are reused without being cleared. Thread-safe.
 */
public final class BufferPool {
  private static final int SMALLEST = 16 << 10;

  /** Holds buffers only in case they must be sent again, so the pool may evict it. */
  public interface Evictable {
    /** Releases the buffers, on any thread. Returns false if they are in use again. */
    boolean evict();
  }

  private final long limit;
  private final IdleBuffers idle;
  private final Set<Evictable> evictables = new LinkedHashSet<>();
  private long borrowed;
  private long reserved;
  private long setAsideBytes;

  /** Creates a pool for encoding. */
  public BufferPool(long limit) {
    this(limit, IdleBuffers.shared(IdleBuffers.Use.ENCODING));
  }

  BufferPool(long limit, IdleBuffers idle) {
    this.limit = limit;
    this.idle = idle;
    idle.raiseLimit(limit);
  }

  /** Sets aside memory that only urgent reservations may use. The largest request applies. */
  public synchronized void setAside(long bytes) {
    setAsideBytes = Math.max(setAsideBytes, bytes);
  }

  /**
   * Reserves {@code count} buffers of at least {@code bytes}, evicting if necessary. It reserves
   * all or none, because writers that hold some buffers while waiting for more could deadlock.
   *
   * @param urgent whether the memory that was set aside may be used; only for data that is sent at
   *     once
   */
  public boolean tryReserve(int count, int bytes, boolean urgent) {
    long size = (long) count * sizeFor(bytes);
    while (true) {
      Evictable victim;
      synchronized (this) {
        long held = borrowed + reserved;
        if (held + size + (urgent || held == 0 ? 0 : setAsideBytes) <= limit) {
          reserved += size;
          return true;
        }
        Iterator<Evictable> oldest = evictables.iterator();
        if (!oldest.hasNext()) {
          return false;
        }
        victim = oldest.next();
        oldest.remove();
      }
      var _ = victim.evict();
    }
  }

  /** Cancels the reservation of {@code count} buffers. */
  public synchronized void unreserve(int count, int bytes) {
    reserved -= (long) count * sizeFor(bytes);
  }

  /** Turns one reservation into a buffer of at least {@code bytes}, with arbitrary content. */
  public synchronized PooledBuffer borrow(int bytes) {
    int size = sizeFor(bytes);
    reserved -= size;
    ByteBuffer memory = idle.take(size, borrowed);
    borrowed += size;
    return new PooledBuffer(memory, () -> recycle(memory));
  }

  private synchronized void recycle(ByteBuffer memory) {
    borrowed -= memory.capacity();
    idle.add(memory);
  }

  /** Makes the holder evictable. The oldest is evicted first when memory is short. */
  public synchronized void addEvictable(Evictable evictable) {
    evictables.add(evictable);
  }

  /** Stops treating the holder as evictable. */
  public synchronized void removeEvictable(Evictable evictable) {
    evictables.remove(evictable);
  }

  /** The bytes that are borrowed or reserved now. */
  public synchronized long held() {
    return borrowed + reserved;
  }

  public AshlarException exhausted() {
    return new AshlarException(
        ErrorCode.RETRY,
        "The "
            + (limit >> 20)
            + " MiB for transfers are all in use by other files open for writing: close some, or give the client more memory");
  }

  /** The size class for {@code bytes}. */
  public static int sizeFor(int bytes) {
    return Math.max(SMALLEST, Integer.highestOneBit(Math.max(1, bytes - 1)) << 1);
  }
}
