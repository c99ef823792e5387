package dev.ashlar.client.internal.stripe;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.internal.buffer.BufferPool;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ChunkWriteTest {
  private static final long MS = 1_000_000;

  private static ChunkWrite chunk(Policy policy) {
    List<BlockPlace> places = new ArrayList<>();
    for (int i = 0; i < policy.width(); i++) {
      places.add(new BlockPlace("s" + i, i + 1, false));
    }
    BlockToken token = new BlockToken(1, 1, 3, 1, 1, 0, 0, new byte[0]);
    ChunkPlace place = new ChunkPlace(0, 1, 1, 0, 0, 0, 1, 1, places, new int[0], token);
    return new ChunkWrite(policy, place);
  }

  /**
   * Sends one stripe to all servers of a chunk. The first {@code answered} servers have replied.
   */
  private static ChunkWrite written(BufferPool pool, Policy policy, int answered) throws Exception {
    ChunkWrite chunk = chunk(policy);
    StripeBatch batch = new StripeBatch(policy, pool, 0, 1, policy.chunkBytes());
    assertTrue(batch.tryReserve(false));
    for (var space : batch.space(policy.stripeBytes())) {
      var _ = batch.filled(space.remaining());
    }
    for (int i = 0; i < policy.width(); i++) {
      var _ = batch.piece(i);
    }
    chunk.add(batch, false);
    for (BlockStream stream : chunk.streams()) {
      BlockStream.Send send = java.util.Objects.requireNonNull(stream.next(0));
      if (stream.index() < answered) {
        assertNull(stream.onReply(send, new ChunkReply.Written(batch.length(0)), 10 * MS));
      }
    }
    return chunk;
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2, 3, 4, 5})
  void slowServerIsDroppedOnlyWhenMostOtherBlocksAreDone(int answered) throws Exception {
    Policy policy = Policy.parse("rs-4-2-16k");
    BufferPool pool = new BufferPool(16 << 20);
    ChunkWrite chunk = written(pool, policy, answered);
    assertNull(chunk.laggingStream(600 * MS, _ -> 600 * MS), "no server is late yet");
    BlockStream late = chunk.laggingStream(600 * MS + 1, _ -> 600 * MS);
    if (answered < 3) {
      assertNull(late, "all are slow");
      assertSame(
          answered == 0 ? null : chunk.streams().get(answered),
          chunk.laggingStream(ChunkWrite.RELOCATION_LAG_NS + 1, _ -> 600 * MS),
          "unless some are far ahead");
    } else {
      assertSame(chunk.streams().get(answered), late);
      chunk.fail(java.util.Objects.requireNonNull(late), "was late");
      assertNull(
          chunk.laggingStream(ChunkWrite.RELOCATION_LAG_NS, _ -> 600 * MS),
          "no further block can be dropped");
      BlockStream next = chunk.laggingStream(ChunkWrite.RELOCATION_LAG_NS + 1, _ -> 600 * MS);
      assertSame(
          answered == 5 ? null : chunk.streams().get(answered + 1),
          next,
          "then the chunk has to move");
    }
    chunk.free();
    assertEquals(0, pool.held());
  }

  @Test
  void serverThatAChunkNeedsIsDroppedLaterIfTheDataMustBeReadBack() throws Exception {
    BufferPool pool = new BufferPool(16 << 20);
    ChunkWrite chunk = written(pool, Policy.parse("rs-2-1-16k"), 2);
    StripeBatch batch = chunk.batches().getFirst();
    chunk.streams().forEach(stream -> batch.settled(stream.index()));
    assertTrue(batch.evict());
    long limitNs = 2 * ChunkWrite.RELOCATION_LAG_NS;
    assertNull(chunk.laggingStream(limitNs, _ -> MS));
    assertSame(chunk.streams().get(2), chunk.laggingStream(limitNs + 1, _ -> MS));
    chunk.free();
  }

  @Test
  void chunkNeedsOneBlockMoreThanItsDataBlocks() {
    Policy policy = Policy.parse("rs-4-2-16k");
    ChunkWrite chunk = chunk(policy);
    assertFalse(chunk.hasTooFewBlocks());
    chunk.fail(chunk.streams().get(0), "gone");
    assertFalse(chunk.hasTooFewBlocks());
    chunk.fail(chunk.streams().get(5), "gone");
    assertTrue(chunk.hasTooFewBlocks());
    assertTrue(chunk.describeFailures().contains("block 5 on s5 gone"));
  }
}
