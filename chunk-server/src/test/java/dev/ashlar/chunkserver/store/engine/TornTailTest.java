package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.protocol.BlockKey;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Recovery tells the lost writes of a power cut from damage. */
@ExtendWith(QuietLog.class)
class TornTailTest {
  private static final DiskOptions OPTIONS = DiskOptions.DEFAULTS.withReserve(0);
  private static final String SEGMENT = SegmentName.of(1);

  private final SimDisk disk = new SimDisk(new Random(1));
  private int segmentBytes = OPTIONS.segmentBytes();
  private StoreState state;
  private StoreWriter writer;

  /** Where the records of block 2 start. */
  private int second;

  /** Writes block 1, and then blocks 2 and 3 with one sync that no later record proves. */
  @BeforeEach
  void write() throws IOException {
    open();
    put(1);
    writer.sync();
    second = (int) LogAddress.position(state.log.tail());
    put(2);
    put(3);
    writer.sync();
  }

  private void open() throws IOException {
    state = new StoreState(new BlockLog(disk, 99, segmentBytes), new BlockIndex(new MemoryStore()));
    writer = StoreWriter.recover(state, disk, OPTIONS);
  }

  private void put(long chunk) throws IOException {
    BlockKey key = new BlockKey(chunk, 1, 0);
    byte[] bytes = Bytes.random(chunk, 3_000);
    writer.write(Bytes.write(key, 1, 0, 0, 0, bytes), Bytes.direct(bytes));
    writer.seal(key, Bytes.GROUP, 1, 0, 0, bytes.length);
  }

  private void reopenWithoutRestOfSector(int position) throws IOException {
    byte[] content = disk.content(SEGMENT);
    Arrays.fill(content, position, (position / 512 + 1) * 512, (byte) 0);
    disk.set(SEGMENT, content);
    open();
  }

  private List<Long> chunks() throws IOException {
    return StoreChecks.rows(state).stream().map(row -> row.key().chunk()).toList();
  }

  @Test
  void logEndsAtTheFirstLostSector() throws IOException {
    reopenWithoutRestOfSector(second);
    assertEquals(List.of(1L), chunks());
    assertEquals(second, disk.content(SEGMENT).length);
    StoreChecks.noDamage(state);
  }

  @Test
  void lostSectorThatWasSyncedIsDamage() throws IOException {
    writer.mark();
    reopenWithoutRestOfSector(second);
    assertTrue(chunks().contains(3L));
    assertTrue(state.log.segment(1).damaged());
  }

  @Test
  void flippedBitBeforeOtherRecordsIsDamage() throws IOException {
    byte[] content = disk.content(SEGMENT);
    content[second + 20] ^= 1;
    disk.set(SEGMENT, Arrays.copyOf(content, 1 << 20));
    open();
    assertEquals(List.of(1L, 2L, 3L), chunks());
    assertEquals(
        content.length, ((SimDisk.File) disk.open(SEGMENT)).media.length, "zeros are left");
    assertTrue(state.log.segment(1).damaged());
  }

  @Test
  void tornBlockInAFullSegmentStaysDroppedAfterASecondPowerCut() throws IOException {
    segmentBytes = disk.content(SEGMENT).length;
    reopenWithoutRestOfSector(second + 1_500);
    assertEquals(List.of(1L, 3L), chunks());
    for (String name : disk.list()) {
      if (!name.equals(SEGMENT)) { // the cut has kept only its header
        disk.set(name, Arrays.copyOf(disk.content(name), BlockLog.FILE_HEADER));
      }
    }
    open();
    assertEquals(List.of(1L, 3L), chunks());
  }

  @Test
  void lostHeaderOfASyncedSegmentIsDamage() throws IOException {
    reopenWithoutRestOfSector(0);
    assertTrue(chunks().containsAll(List.of(2L, 3L)));
    assertTrue(state.log.segment(1).damaged());
  }

  @Test
  void zerosOfASpareAreReadOnce() throws IOException {
    int spareBytes = 4 << 20;
    disk.set(SEGMENT, Arrays.copyOf(disk.content(SEGMENT), spareBytes));
    open();
    assertEquals(List.of(1L, 2L, 3L), chunks());
    assertTrue(disk.readBytes < 1.1 * spareBytes, disk.readBytes + " bytes were read");
  }
}
