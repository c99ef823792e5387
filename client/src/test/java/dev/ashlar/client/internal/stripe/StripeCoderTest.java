package dev.ashlar.client.internal.stripe;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.internal.buffer.BufferPool;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.protocol.Policy;
import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.api.Test;

class StripeCoderTest {
  private static final Policy POLICY = Policy.parse("rs-2-1-16k");

  /** Encodes a stripe that ends in its second cell, in buffers that hold this byte at first. */
  private static ByteBuffer parity(byte leftover) {
    StripeBatch batch = new StripeBatch(POLICY, new BufferPool(1 << 20), 0, 1, POLICY.chunkBytes());
    assertTrue(batch.tryReserve(false));
    for (int block = 0; block < POLICY.width(); block++) {
      batch.piece(block).segment().fill(leftover);
    }
    Random random = new Random(1);
    for (ByteBuffer space : batch.space(POLICY.cellBytes() + 100)) {
      byte[] data = new byte[space.remaining()];
      random.nextBytes(data);
      space.put(data);
      var _ = batch.filled(data.length);
    }
    new StripeCoder(POLICY, new CodeCache().of(POLICY)).encodeAll(batch);
    ByteBuffer parity = ByteBuffer.allocate(POLICY.cellBytes());
    parity.put(batch.piece(POLICY.k()).view(0, POLICY.cellBytes()));
    batch.free();
    return parity.flip();
  }

  @Test
  void parityOfAPartialStripeIgnoresTheEarlierContentOfItsBuffers() {
    assertEquals(parity((byte) 0), parity((byte) 0x5a));
  }
}
