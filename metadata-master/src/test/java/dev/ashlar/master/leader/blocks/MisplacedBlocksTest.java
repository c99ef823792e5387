package dev.ashlar.master.leader.blocks;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.query.BlockQueries.ReportDiff;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.util.List;
import org.junit.jupiter.api.Test;

class MisplacedBlocksTest {
  private static final BlockKey BLOCK = new BlockKey(1, 1, 0);

  private final MisplacedBlocks misplaced = new MisplacedBlocks();

  private List<BlockKey> report(long disk, List<BlockKey> kept) {
    return misplaced.update(
        disk,
        List.of(new BlockEntry(BLOCK, 1, 1, 1, 1, true)),
        new ReportDiff(List.of(), List.of(), List.of(), List.of(), kept));
  }

  /** Each new copy starts a salvage, so two old copies must not take turns in being new. */
  @Test
  void eachCopyOfABlockIsNewOnlyOnce() {
    List<BlockKey> block = List.of(BLOCK);
    assertEquals(List.of(block, block), List.of(report(1, block), report(2, block)));
    assertEquals(List.of(List.of(), List.of()), List.of(report(1, block), report(2, block)));
    assertEquals(List.of(2L, 1L), misplaced.addTo(_ -> DiskView.UNKNOWN).misplacedCopies(BLOCK));
    assertEquals(List.of(), report(2, List.of()));
    assertEquals(List.of(1L), misplaced.remove(BLOCK));
  }
}
