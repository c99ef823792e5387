package dev.ashlar.master.query;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What a reader learns about a mirror on the disks 1 and 2. */
final class LostBlocksTest {
  private static ChunkPlace locate(long missing, Health first, Health second) {
    return ChunkLocator.forReading(
        0,
        new ChunkRow(7, 1, 1, 1, 1, 100, 100, missing, 0, new int[2]),
        LossRow.NONE,
        new GroupRow(
            1, "mirror-2", 1, new long[] {1, 2}, new long[2], 0, 0, new long[2], new long[2]),
        disk ->
            new DiskView(
                disk == 1 ? first : disk == 2 ? second : Health.LOST, "host:" + disk, 1, 1),
        (chunk, version, rights, epoch, group) ->
            new BlockToken(chunk, version, rights, epoch, group, 0, 1, new byte[0]),
        true);
  }

  @Test
  void lossIsAnnouncedOnlyBeyondThePolicy() {
    assertEquals(0, locate(0b01, Health.UP, Health.UP).lostBlocks());
    assertEquals(0, locate(0b01, Health.UP, Health.DOWN).lostBlocks());
    assertEquals(0b11, locate(0b01, Health.UP, Health.LOST).lostBlocks());
  }

  @Test
  void damagedBlockOnASilentDiskKeepsItsPlace() {
    assertEquals(
        List.of(new BlockPlace("host:1", 1, false), BlockPlace.NOWHERE),
        locate(0b01, Health.SUSPECT, Health.LOST).blocks());
  }
}
