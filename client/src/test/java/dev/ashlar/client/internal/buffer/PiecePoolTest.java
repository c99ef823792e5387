package dev.ashlar.client.internal.buffer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.buffer.ByteBuf;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the bound, eviction and reservations of {@link BufferPool}. */
class PiecePoolTest {
  @Test
  void poolStaysWithinItsBoundByEvictingRetainedPieces() {
    BufferPool pool = new BufferPool(256 << 10);
    List<PooledBuffer> pieces = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      assertTrue(pool.tryReserve(1, 64 << 10, false));
      pieces.add(pool.borrow(64 << 10));
    }
    assertFalse(pool.tryReserve(1, 1, false));
    boolean[] dropped = new boolean[2];
    BufferPool.Evictable needed = () -> false;
    BufferPool.Evictable kept =
        () -> {
          dropped[0] = true;
          pieces.get(0).release();
          return true;
        };
    BufferPool.Evictable removed =
        () -> {
          dropped[1] = true;
          return true;
        };
    pool.addEvictable(removed);
    pool.addEvictable(needed);
    pool.addEvictable(kept);
    pool.removeEvictable(removed);
    assertTrue(pool.tryReserve(1, 50_000, false));
    PooledBuffer again = pool.borrow(50_000);
    assertTrue(dropped[0]);
    assertFalse(dropped[1]);
    ByteBuf sending = again.toSend(50_000);
    again.release();
    assertEquals(256 << 10, pool.held(), "the network still reads it");
    sending.release();
    pieces.subList(1, 4).forEach(PooledBuffer::release);
    assertEquals(0, pool.held());
    assertThrows(io.netty.util.IllegalReferenceCountException.class, () -> pieces.get(1).release());
  }

  @Test
  void reservationIsAllOrNothing() {
    BufferPool pool = new BufferPool(256 << 10);
    assertTrue(pool.tryReserve(3, 64 << 10, false));
    assertFalse(pool.tryReserve(2, 64 << 10, false));
    assertEquals(192 << 10, pool.held());
    pool.setAside(32 << 10);
    assertFalse(pool.tryReserve(3, 16 << 10, false), "memory is set aside for urgent reservations");
    assertTrue(pool.tryReserve(3, 16 << 10, true));
    pool.borrow(64 << 10).release();
    pool.unreserve(2, 64 << 10);
    pool.unreserve(3, 16 << 10);
    assertEquals(0, pool.held());
    assertTrue(pool.tryReserve(4, 64 << 10, false), "an empty pool sets nothing aside");
  }
}
