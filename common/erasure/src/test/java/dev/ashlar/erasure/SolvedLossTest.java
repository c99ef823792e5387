package dev.ashlar.erasure;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** A cached decoding plan is not reused after the caller changes its arrays in place. */
class SolvedLossTest {
  private final ErasureCode code = ErasureCode.reedSolomon(2, 2);

  /** The rows of parity are 03 02 and 02 03. */
  private final @Nullable MemorySegment[] shards = {of(1), of(3), of(5), of(7)};

  private final boolean[] present = {false, true, true, false};
  private final int[] wanted = {0};

  private static MemorySegment of(int value) {
    return MemorySegment.ofArray(new byte[] {(byte) value});
  }

  private int rebuiltByte() {
    MemorySegment target = of(99);
    shards[wanted[0]] = target;
    code.reconstruct(shards, present, wanted, 1);
    return target.get(ValueLayout.JAVA_BYTE, 0);
  }

  @Test
  void planFollowsAChangeOfThePresentShards() {
    assertEquals(1, rebuiltByte());
    shards[2] = of(99);
    present[2] = false;
    present[3] = true;
    assertEquals(1, rebuiltByte());
  }

  @Test
  void planFollowsAChangeOfTheWantedShard() {
    assertEquals(1, rebuiltByte());
    wanted[0] = 3;
    assertEquals(7, rebuiltByte());
  }

  @Test
  void planFollowsAShardThatIsNoLongerNull() {
    shards[1] = null;
    assertEquals(3, rebuiltByte());
    shards[1] = of(3);
    assertEquals(1, rebuiltByte());
  }
}
