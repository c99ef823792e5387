package dev.ashlar.protocol.rpc;

import static dev.ashlar.protocol.rpc.PayloadPool.SLOT_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.JavaProcess;
import io.netty.buffer.ByteBuf;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.ExtendWith;

/** A pooled buffer keeps its bytes while it is held, and idle memory is freed. */
@EnabledOnOs(OS.LINUX)
@ExtendWith(LeakCheck.class)
class PayloadPoolTest {
  private final Queue<Runnable> later = new ArrayDeque<>();
  private final PayloadPool pool = new PayloadPool(later::add);

  @Test
  void bufferIsPageAlignedAndHasItsExactSize() {
    ByteBuf piece = pool.take(SLOT_BYTES - 3);
    assertEquals(0, piece.readableBytes());
    assertEquals(SLOT_BYTES - 3, piece.maxWritableBytes());
    assertEquals(0, piece.nioBuffer(0, 1).alignmentOffset(0, HugePages.BYTES));
    piece.release();
  }

  @Test
  void heldBuffersKeepTheirBytes() {
    List<ByteBuf> held = new ArrayList<>();
    for (int i = 0; i < PayloadPool.SLOTS + 3; i++) {
      held.add(pool.take(SLOT_BYTES).setInt(0, ~i).setInt(SLOT_BYTES - 4, ~i));
    }
    for (int i = 0; i < held.size(); i++) {
      later.remove().run();
      later.remove().run();
      ByteBuf piece = held.get(i);
      assertEquals(~i, piece.getInt(0));
      assertEquals(~i, piece.getInt(SLOT_BYTES - 4));
      if (i > 0) {
        piece.release();
      }
    }
    assertEquals(~0, held.getFirst().getInt(0), "Its neighbour on the page went long ago");
    held.getFirst().release();
  }

  private static long address(ByteBuf piece) {
    return MemorySegment.ofBuffer(piece.nioBuffer(0, 1)).address();
  }

  @Test
  void largePieceTakesAWholeFreePage() {
    ByteBuf first = pool.take(SLOT_BYTES);
    ByteBuf second = pool.take(SLOT_BYTES);
    long base = address(first);
    first.release();
    List<ByteBuf> held =
        List.of(
            second,
            pool.take(SLOT_BYTES + 1),
            pool.take(SLOT_BYTES),
            pool.take(SLOT_BYTES),
            pool.take(PayloadPool.MAX_PIECE_BYTES));
    assertEquals(
        List.of(1L, 2L, 0L, 4L, 6L),
        held.stream().map(piece -> (address(piece) - base) / SLOT_BYTES).toList());
    held.forEach(ByteBuf::release);
  }

  @Test
  void memoryIsReusedUntilItHasBeenIdle() {
    pool.take(SLOT_BYTES).setInt(0, 7).release();
    later.remove().run();
    assertEquals(7, leftInASlot());
    later.remove().run();
    later.remove().run();
    assertTrue(later.isEmpty(), "Nothing is left to look after");
    assertEquals(0, leftInASlot());
    assertEquals(1, later.size());
  }

  /** A program that exits without releasing its buffer, as if it had left a reader open. */
  static final class Careless {
    public static void main(String[] arguments) {
      var _ = PayloadPool.buffer(SLOT_BYTES);
    }
  }

  @Test
  void unreleasedBufferDoesNotPreventExit() throws Exception {
    Process program = new ProcessBuilder(JavaProcess.command(Careless.class.getName())).start();
    try {
      assertTrue(program.waitFor(30, TimeUnit.SECONDS));
      assertEquals(0, program.exitValue());
    } finally {
      program.destroyForcibly();
    }
  }

  private int leftInASlot() {
    ByteBuf piece = pool.take(SLOT_BYTES);
    int left = piece.getInt(0);
    piece.release();
    return left;
  }
}
