package dev.ashlar.client.internal.write;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.internal.buffer.PiecePool;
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
    return new ChunkWrite(policy, place, 0, null);
  }

  /** All servers of an rs-4-2 chunk got a write; those in {@code answer} have received it. */
  private static ChunkWrite written(PiecePool pool, Policy policy, int answered) throws Exception {
    ChunkWrite chunk = chunk(policy);
    Batch batch = new Batch(policy, pool, 0, 1, policy.chunkBytes());
    assertTrue(batch.tryReserve(false));
    for (var space : batch.space(policy.stripeBytes())) {
      var _ = batch.filled(space.remaining());
    }
    for (int i = 0; i < policy.width(); i++) {
      var _ = batch.piece(i);
    }
    chunk.add(batch, false);
    for (Lane lane : chunk.lanes()) {
      Lane.Send send = java.util.Objects.requireNonNull(lane.next(0));
      if (lane.index() < answered) {
        assertNull(lane.answered(send, new ChunkReply.Written(batch.length(0)), 10 * MS));
      }
    }
    return chunk;
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2, 3, 4, 5})
  void aServerIsGivenUpOnlyWhenMostSistersAreDone(int answered) throws Exception {
    Policy policy = Policy.parse("rs-4-2-16k");
    PiecePool pool = new PiecePool(16 << 20);
    ChunkWrite chunk = written(pool, policy, answered);
    assertNull(chunk.late(ChunkWrite.PATIENCE_NS), "nobody is late so early");
    Lane late = chunk.late(ChunkWrite.PATIENCE_NS + 1);
    if (answered < 3) {
      assertNull(late, "all are slow");
    } else {
      assertSame(chunk.lanes().get(answered), late);
      chunk.fail(java.util.Objects.requireNonNull(late), "was late");
      assertNull(chunk.late(2 * ChunkWrite.PATIENCE_NS), "no more can be spared");
      Lane next = chunk.late(2 * ChunkWrite.PATIENCE_NS + 1);
      assertSame(
          answered == 5 ? null : chunk.lanes().get(answered + 1),
          next,
          "then the chunk has to move");
    }
    chunk.free();
    assertEquals(0, pool.held());
  }

  @Test
  void aChunkIsHopelessWithoutOneMoreThanTheData() {
    Policy policy = Policy.parse("rs-4-2-16k");
    ChunkWrite chunk = chunk(policy);
    assertFalse(chunk.hopeless());
    chunk.fail(chunk.lanes().get(0), "gone");
    assertFalse(chunk.hopeless());
    chunk.fail(chunk.lanes().get(5), "gone");
    assertTrue(chunk.hopeless());
    assertTrue(chunk.troubles().contains("block 5 on s5 gone"));
  }
}
