package dev.ashlar.chunkserver.rebuild;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RootSolverTest {
  @Test
  void findsTheChecksumOfAnySlice() {
    Random random = new Random(1);
    for (int i = 0; i < 200; i++) {
      long length = 1 + random.nextLong(BlockLayout.BLOCK_BYTES >> random.nextInt(12));
      int[] crcs = random.ints(BlockLayout.slices(length)).toArray();
      int root = Checksums.root(crcs, crcs.length, length);
      int slice = random.nextInt(crcs.length);
      int expected = crcs[slice];
      crcs[slice] = random.nextInt();
      assertEquals(expected, RootSolver.checksumOf(slice, crcs, length, root));
    }
  }
}
