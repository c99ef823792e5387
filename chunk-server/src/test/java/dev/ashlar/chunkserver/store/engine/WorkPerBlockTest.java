package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.io.DirectAppender;
import dev.ashlar.protocol.rpc.PayloadPool;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Counts the writes, syncs and copied bytes per block, which do not depend on machine speed. */
class WorkPerBlockTest {
  private final CrashScript script =
      new CrashScript(new CrashIo.Kind(true, true, Long.MAX_VALUE >> 1, 64 << 20), 1);
  private final int before;

  WorkPerBlockTest() throws IOException {
    script.put(1, 1, 10, 1); // begins the segment
    script.turn();
    before = script.history().size();
  }

  @AfterEach
  void end() {
    script.end();
  }

  private <T extends CrashOp> List<T> recorded(Class<T> kind) {
    return script.history().stream().skip(before).filter(kind::isInstance).map(kind::cast).toList();
  }

  @Test
  void largePayloadsAreWrittenWithoutCopying() {
    int pieces = 8;
    int bytes = pieces * PayloadPool.SLOT_BYTES;
    script.pieceBytes = PayloadPool.SLOT_BYTES;
    script.put(2, 1, 10, bytes);
    script.turn();
    List<CrashOp.Write> writes = recorded(CrashOp.Write.class);
    assertEquals(pieces + 1, writes.size(), "one for each piece, one for the seal");
    for (CrashOp.Write write : writes.subList(0, pieces)) {
      // The write exceeds the appender's buffer, so the payload was not copied.
      assertEquals(DirectAppender.PAGE + PayloadPool.SLOT_BYTES, write.data().length);
    }
    assertTrue(writes.stream().mapToInt(w -> w.data().length).sum() < bytes * 1.005);
    assertEquals(1, recorded(CrashOp.Sync.class).size());
  }

  @Test
  void queuedSmallBlocksShareOneWriteAndOneSync() {
    for (int chunk = 2; chunk < 42; chunk++) {
      script.put(chunk, 1, 10, CrashScript.SLICE);
    }
    script.turn();
    assertEquals(1, recorded(CrashOp.Write.class).size());
    assertEquals(1, recorded(CrashOp.Sync.class).size());
    assertEquals(0, recorded(CrashOp.Commit.class).size(), "the index waits for its checkpoint");
  }
}
