package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd.LogCondition;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Recovers a journal from the crash image of its only replica, as the leader would. */
final class CrashJournalCheck {
  static final long JOURNAL = 700_000;
  static final long EPOCH = 10;

  private CrashJournalCheck() {}

  static CompletableFuture<?> append(BlockStore store, long journal, int record, byte[] bytes) {
    return store
        .journals()
        .append(
            journal, record, EPOCH, Checksums.slices(ByteBuffer.wrap(bytes)), Bytes.direct(bytes));
  }

  static void assertRefused(ErrorCode expected, CrashLife life, int record) {
    CompletableFuture<?> late = append(life.store, JOURNAL, record, new byte[8]);
    life.world.turn();
    assertEquals(expected, assertInstanceOf(AshlarException.class, CrashLife.failure(late)).code());
  }

  static void run(
      CrashDisk.Image image, CrashIo.Kind kind, Map<BlockKey, CrashModel.Allowed> allowed)
      throws IOException {
    List<Integer> promised =
        allowed.keySet().stream()
            .filter(key -> key.chunk() == JOURNAL && allowed.get(key).required() != null)
            .map(BlockKey::index)
            .toList();
    if (promised.isEmpty()) {
      return;
    }
    int acknowledged = Collections.max(promised);
    CrashLife life = CrashLife.begin(image, kind);
    try {
      if (promised.contains(0)) {
        assertRefused(ErrorCode.STALE_EPOCH, life, acknowledged + 1);
      }
      CompletableFuture<ChunkReply.JournalEnd> fenced = life.store.journals().fence(JOURNAL);
      life.world.turn();
      int last = fenced.resultNow().lastRecord();
      assertNotEquals(LogCondition.DAMAGED, fenced.resultNow().log(), "a crash is not damage");
      assertTrue(last == acknowledged || last == acknowledged + 1, "the journal ends at " + last);
      for (int record = 1; record <= last; record++) {
        BlockKey key = JournalFormat.block(JOURNAL, record);
        assertTrue(allowed.get(key).allows(life.store.stat(key).root()), key::toString);
        assertEquals(List.of(), life.store.verify(List.of(key)));
      }
      assertRefused(ErrorCode.STALE_EPOCH, life, last + 1);
      life.store.journals().delete(JOURNAL);
      life.world.turn();
      assertRefused(ErrorCode.VERSION_GONE, life, last + 1);
    } finally {
      life.end();
    }
  }
}
