package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.index.OrderedStore;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.protocol.BlockKey;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A deleted block stays deleted, even if the log still has one of its seals. */
@ExtendWith(QuietLog.class)
class TombstoneTest {
  private static final DiskOptions OPTIONS =
      DiskOptions.DEFAULTS.withSegment(128 << 10).withReserve(0).withPunch(4096);
  private static final BlockKey SMALL = new BlockKey(1, 1, 0);
  private static final BlockKey BIG = new BlockKey(2, 1, 0);
  private static final BlockKey SECOND = new BlockKey(3, 1, 0);
  private static final BlockKey THIRD = new BlockKey(4, 1, 0);

  private SimDisk disk = new SimDisk(new Random(1));
  private StoreState state;
  private StoreWriter writer;
  private Compactor compactor;

  TombstoneTest() throws IOException {
    start(new MemoryStore());
  }

  private void start(OrderedStore index) throws IOException {
    state = new StoreState(new BlockLog(disk, 99, OPTIONS.segmentBytes()), new BlockIndex(index));
    writer = StoreWriter.recover(state, disk, OPTIONS);
    compactor = new Compactor(state, writer, new TurnWorld());
  }

  /**
   * The process dies after compacting a segment, but before deleting its file. A moved block then
   * has two seals, and its tombstone must void both.
   */
  @Test
  void aSealLeftInAnEmptiedSegmentStaysVoid() throws IOException {
    put(SMALL, 100);
    put(BIG, 90_000);
    put(SECOND, 115_000);
    writer.delete(List.of(BIG));
    writer.sync();
    do {
      compactor.step(false);
      writer.sync();
    } while (segmentOf(SMALL) == 1);
    assertEquals(2, segmentOf(SMALL));

    disk = disk.afterKill();
    start(new MemoryStore());
    assertEquals(2, segmentOf(SMALL));
    put(THIRD, 100_000);
    writer.delete(List.of(SMALL, SECOND));
    writer.sync();
    while (disk.list().contains(SegmentName.of(2))) {
      assertTrue(compactor.step(false));
      writer.sync();
      writer.reclaim();
    }
    assertTrue(disk.list().contains(SegmentName.of(1)));

    disk = disk.afterKill();
    start(new MemoryStore());
    assertEquals(List.of(THIRD), StoreChecks.rows(state).stream().map(BlockRow::key).toList());
  }

  @Test
  void slowDiskCompactsInShortStepsAndLeavesMostOfItsTimeToClients() throws IOException {
    List<BlockKey> blocks =
        LongStream.rangeClosed(10, 40).mapToObj(id -> new BlockKey(id, 1, 0)).toList();
    for (BlockKey block : blocks) {
      put(block, 3_000);
    }
    put(BIG, 90_000);
    writer.delete(blocks);
    writer.sync();
    while (writer.reclaim()) {}
    TurnWorld world = new TurnWorld();
    world.tickNs = 8_000_000;
    compactor = new Compactor(state, writer, world);
    int steps = 0;
    int pauses = 0;
    while (disk.list().contains(SegmentName.of(1))) {
      boolean worked = compactor.step(true);
      steps += worked ? 1 : 0;
      pauses += worked ? 0 : 1;
      writer.sync();
      writer.reclaim();
    }
    assertTrue(
        steps > blocks.size() / 2 && pauses > steps, steps + " steps, " + pauses + " pauses");
  }

  private int segmentOf(BlockKey key) throws IOException {
    BlockRow row = state.index.row(state.index.committed(), key);
    return row == null ? -1 : row.sealTo();
  }

  private void put(BlockKey key, int length) throws IOException {
    byte[] whole = Bytes.random(key.chunk(), length);
    writer.write(Bytes.write(key, 1, 0, 0, 0, whole), Bytes.direct(whole));
    writer.seal(key, Bytes.GROUP, 1, 0, 0, length);
    writer.sync();
  }
}
