package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.protocol.BlockKey;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Concurrent writers on a hard disk. */
class WriteCoalescerTest {
  private static final int MIB = 1 << 20;
  private static final int PIECES = 8;

  private final CrashScript script =
      new CrashScript(new CrashIo.Kind(true, true, Long.MAX_VALUE >> 1, 64 * MIB, true), 1);

  WriteCoalescerTest() throws IOException {}

  @AfterEach
  void end() {
    script.end();
  }

  private static byte[] piece(int chunk, int index, int bytes) {
    byte[] piece = new byte[bytes];
    new Random(100L * chunk + index).nextBytes(piece);
    return piece;
  }

  private void write(int chunk, int index, int bytes) {
    byte[] piece = piece(chunk, index, bytes);
    var written =
        script
            .store()
            .write(
                Bytes.write(CrashScript.key(chunk, 1), 1, 0, 0, index * bytes, piece),
                Bytes.direct(piece));
    script.turn();
    assertEquals((index + 1L) * bytes, written.resultNow());
  }

  /** Seals a block, checks its bytes, and returns the number of seeks to read it. */
  private int seal(int chunk, int length) throws IOException {
    BlockKey key = CrashScript.key(chunk, 1);
    var sealed = script.store().seal(key, Bytes.GROUP, 1, 0, 0, length);
    script.turn();
    assertEquals(length, sealed.resultNow().length());
    assertEquals(List.of(), script.store().verify(List.of(key)));
    StoreState state = script.store().state();
    int seeks = 0;
    long head = -MIB;
    for (Extent extent : state.index.row(state.index.committed(), key).extents()) {
      seeks += extent.address() - head < MIB ? 0 : 1;
      head = extent.end();
    }
    return seeks;
  }

  @Test
  void interleavedWritesAreStoredInOneRunEach() throws IOException {
    for (int index = 0; index < PIECES; index++) {
      for (int chunk = 1; chunk <= 4; chunk++) {
        write(chunk, index, MIB);
      }
    }
    for (int chunk = 1; chunk <= 4; chunk++) {
      assertEquals(1, seal(chunk, PIECES * MIB));
    }
  }

  @Test
  void anAbandonedBlockDoesNotDelayALaterWriterForLong() throws IOException {
    write(1, 0, MIB);
    for (int chunk = 2; chunk <= 3; chunk++) {
      for (int index = 0; index < PIECES; index++) {
        write(chunk, index, MIB);
      }
      assertEquals(1, seal(chunk, PIECES * MIB));
    }
    long before = script.store().state().space.allocated();
    write(4, 0, MIB);
    assertTrue(script.store().state().space.allocated() - before >= MIB);
  }

  @Test
  void bufferedWritesAreLimitedAndDeletionFreesThem() throws IOException {
    int writers = WriteCoalescer.MAX_BYTES / MIB + 5;
    StoreState state = script.store().state();
    for (int round = 0; round < 2; round++) {
      long before = state.space.allocated();
      for (int chunk = 1; chunk <= writers; chunk++) {
        write(chunk, 0, MIB);
      }
      assertEquals(5, Math.round((state.space.allocated() - before) / (double) MIB));
      assertEquals(1, seal(2, MIB));
      for (int chunk = 1; chunk <= writers; chunk++) {
        script.delete(CrashScript.key(chunk, 1));
      }
      script.rest();
    }
  }

  @Test
  void otherDisksOfTheProcessShareTheLimit() throws IOException {
    int taken = WriteCoalescer.PROCESS_BYTES.drainPermits() - 2 * MIB;
    WriteCoalescer.PROCESS_BYTES.release(2 * MIB);
    try {
      long before = script.store().state().space.allocated();
      for (int chunk = 1; chunk <= 6; chunk++) {
        write(chunk, 0, MIB);
      }
      long logged = script.store().state().space.allocated() - before;
      assertEquals(4, Math.round(logged / (double) MIB));
      for (int chunk = 1; chunk <= 6; chunk++) {
        assertEquals(1, seal(chunk, MIB));
      }
      assertEquals(2 * MIB, WriteCoalescer.PROCESS_BYTES.availablePermits());
    } finally {
      WriteCoalescer.PROCESS_BYTES.release(taken);
    }
  }
}
