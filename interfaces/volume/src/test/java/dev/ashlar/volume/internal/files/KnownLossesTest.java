package dev.ashlar.volume.internal.files;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.volume.log.RangeSet;
import java.util.List;
import org.junit.jupiter.api.Test;

final class KnownLossesTest {
  private static final int KIB = 1 << 10;

  /** The lost ranges of an rs-3-1 chunk without its second and third block. */
  private static List<RangeSet.Range> lost(long length) {
    BlockPlace intact = new BlockPlace("server", 1, false);
    List<BlockPlace> blocks = List.of(intact, BlockPlace.NOWHERE, BlockPlace.NOWHERE, intact);
    ChunkPlace place = new ChunkPlace(0, 1, 1, 0, length, length, 1, 1, blocks, new int[0], null);
    RangeSet found = new RangeSet();
    KnownLosses.addLostCells(
        new ExtentReply.Extent(0, length, 0, 0),
        new ExtentReply.Chunk("rs-3-1-64k", place, false),
        found);
    return found.ranges();
  }

  @Test
  void lastStripeLosesOnlyTheSlicesWhereBothMissingBlocksHaveData() {
    assertEquals(
        List.of(new RangeSet.Range(64 * KIB, 96 * KIB), new RangeSet.Range(128 * KIB, 148 * KIB)),
        lost(148 * KIB));
  }

  @Test
  void emptyBlockDoesNotCountAsLost() {
    assertEquals(List.of(), lost(128 * KIB));
  }
}
