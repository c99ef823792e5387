package dev.ashlar.chunkserver.requests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.message.ChunkRequest;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Which reads bypass the page cache. */
final class DirectReadsTest {
  private static final int MIB = 1 << 20;
  private final DirectReads reads = new DirectReads();

  private boolean isDirect(long chunk, int index, long offset, int length) {
    BlockToken token = new BlockToken(1, 1, 1, 1, 1, 0, 0, new byte[0]);
    return reads.isFirstLargeRead(
        new ChunkRequest.ReadBlock(new BlockKey(chunk, 1, index), 1, token, offset, length));
  }

  @Test
  void onlyTheFirstReadOfALargeRangeBypassesThePageCache() {
    assertFalse(isDirect(1, 0, 0, 64 << 10));
    assertTrue(isDirect(1, 0, 0, MIB));
    assertTrue(isDirect(1, 0, MIB, MIB));
    assertTrue(isDirect(1, 1, 0, MIB));
    assertFalse(isDirect(1, 0, 0, MIB));
  }

  @Test
  void aRepeatedScanOf64GibibytesGoesThroughThePageCache() {
    assertTrue(directReads(0, 65_536) > 64_000);
    assertEquals(0, directReads(0, 65_536));
  }

  @Test
  void firstReadsStayDirectAfterTerabytes() {
    var _ = directReads(0, 4_000_000);
    assertTrue(directReads(4_000_000, 4_010_000) > 9_500);
  }

  private long directReads(int firstChunk, int endChunk) {
    return IntStream.range(firstChunk, endChunk).filter(i -> isDirect(i, 0, 0, MIB)).count();
  }
}
