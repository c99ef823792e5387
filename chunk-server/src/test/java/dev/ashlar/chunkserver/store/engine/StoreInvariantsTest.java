package dev.ashlar.chunkserver.store.engine;

import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.ExtentLists;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Invariant;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Each test plays a bug that would free or overwrite data, and the store must refuse the step. */
@ExtendWith(QuietLog.class)
class StoreInvariantsTest {
  private static final DiskOptions OPTIONS =
      DiskOptions.DEFAULTS.withSegment(128 << 10).withReserve(0).withPunch(4096);
  private static final BlockKey BLOCK = new BlockKey(1, 1, 0);
  private static final byte[] CONTENT = Bytes.random(1, 10_000);

  private final SimDisk disk = new SimDisk(new Random(1));
  private final StoreState state =
      new StoreState(
          new BlockLog(disk, 99, OPTIONS.segmentBytes()), new BlockIndex(new MemoryStore()));
  private final StoreWriter writer = StoreWriter.recover(state, disk, OPTIONS);

  StoreInvariantsTest() throws IOException {}

  @Test
  void segmentWithLiveBytesIsNotDeleted() throws IOException {
    write(BLOCK, CONTENT);
    state.log.roll();
    state.epochs.retire(new StoreState.Retired.File(requireNonNull(state.log.segment(1))));
    assertRefused("10000 live bytes", writer::reclaim);
  }

  @Test
  void segmentWithTheNewestSealOfABlockIsNotDeleted() throws IOException {
    write(BLOCK, CONTENT);
    state.log.roll();
    seal(BLOCK, CONTENT);
    state.log.roll();
    state.epochs.retire(new StoreState.Retired.File(requireNonNull(state.log.segment(2))));
    assertRefused("0 live bytes", writer::reclaim);
  }

  @Test
  void activeSegmentIsNotDeleted() throws IOException {
    state.log.roll();
    state.epochs.retire(new StoreState.Retired.File(requireNonNull(state.log.segment(1))));
    assertRefused("still being written", writer::reclaim);
  }

  @Test
  void idOfADeletedSegmentIsNotReused() throws IOException {
    state.log.roll();
    writer.sync();
    SimDisk restarted = disk.afterKill();
    BlockLog log = new BlockLog(restarted, 99, OPTIONS.segmentBytes());
    log.adopt(new BlockLog.Segment(1, restarted.open(SegmentName.of(1)), false));
    log.drop(requireNonNull(log.segment(1)));
    log.roll();
    assertEquals(List.of(SegmentName.of(2)), restarted.list());
  }

  /** This is damage and no bug, so the disk stays in service. */
  @Test
  void compactorKeepsASegmentThatHasLostASealAtItsEnd() throws IOException {
    write(BLOCK, CONTENT);
    state.log.roll();
    for (int chunk = 10; chunk < 20; chunk++) {
      BlockKey garbage = new BlockKey(chunk, 1, 0);
      write(garbage, new byte[3_000]);
      writer.unstage(garbage);
    }
    long beforeSeal = LogAddress.position(state.log.tail());
    seal(BLOCK, CONTENT);
    state.log.roll();
    requireNonNull(state.log.segment(2)).file().truncate(beforeSeal);
    Compactor compactor = new Compactor(state, writer, new TurnWorld());
    while (compactor.step(false)) {
      writer.sync();
      writer.reclaim();
    }
    assertTrue(disk.list().contains(SegmentName.of(2)));
  }

  @Test
  void bytesAreNotFreedTwice() throws IOException {
    BlockRow row = put();
    writer.transaction.free(row.extents());
    assertRefused("counts 0 live bytes", () -> writer.transaction.free(row.extents()));
  }

  @Test
  void blockIsNotRemovedByAnOutdatedRow() throws IOException {
    BlockRow row = put();
    writer.replace(Bytes.write(BLOCK, 1, 0, 0, 0, CONTENT), Bytes.direct(CONTENT));
    assertRefused("has moved", () -> writer.transaction.remove(row));
  }

  @Test
  void holeIsNotPunchedIntoTheUnsyncedLog() throws IOException {
    put();
    long start = state.log.tail();
    write(new BlockKey(2, 1, 0), CONTENT);
    state.epochs.retire(new StoreState.Retired.Bytes(List.of(new Extent(start, CONTENT.length))));
    assertRefused("A hole", writer::reclaim);
  }

  @Test
  void holeIsNotPunchedIntoTheHeaderOfASegment() throws IOException {
    put();
    state.epochs.retire(
        new StoreState.Retired.Bytes(List.of(new Extent(LogAddress.of(1, 0), 8192))));
    assertRefused("A hole", writer::reclaim);
  }

  @Test
  void blockIsNotSealedWithFewerBytesThanItHas() throws IOException {
    BlockRow row = put();
    BlockRow shortened = row.at(ExtentLists.prefix(row.extents(), 4096));
    assertRefused("4096 bytes", () -> writer.appender.appendSeal(shortened));
  }

  @Test
  void syncedLogIsNotOverwritten() throws IOException {
    put();
    state.log.advanceSynced(state.log.tail() + 4096);
    assertRefused("is synced up to", () -> write(new BlockKey(2, 1, 0), CONTENT));
  }

  @Test
  void syncedLogIsNotCutOff() throws IOException {
    put();
    assertRefused("is synced up to", () -> state.log.truncate(state.log.synced() - 8));
    state.log.roll();
    assertRefused(
        "is synced up to", () -> state.log.dropUnsynced(requireNonNull(state.log.segment(1))));
  }

  @Test
  void checkpointNeitherPassesTheSyncedLogNorGoesBack() throws IOException {
    put();
    state.checkpointer.checkpoint();
    for (long offset : new long[] {8, -8}) {
      state.index.position(state.log.synced() + offset);
      state.index.commit();
      assertRefused("A checkpoint", state.checkpointer::checkpoint);
    }
  }

  @Test
  void violationStopsTheDiskAndKeepsTheBlock(@TempDir Path dir) throws IOException {
    try (DiskStore store = DiskStore.open(dir, OPTIONS)) {
      Bytes.put(store, BLOCK, CONTENT);
      store.state().space.restore(1, 10, 0);
      AshlarException failure =
          assertThrows(AshlarException.class, () -> Bytes.get(store.delete(List.of(BLOCK))));
      assertEquals(ErrorCode.DISK_FAILED, failure.code());
      assertTrue(failure.getMessage().contains("That is a bug in Ashlar"), failure.getMessage());
      assertTrue(store.isFailed());
    }
    try (DiskStore store = DiskStore.open(dir, OPTIONS)) {
      assertArrayEquals(CONTENT, Bytes.read(store, BLOCK));
      Bytes.get(store.delete(List.of(BLOCK)));
    }
  }

  /** The step must fail with this finding, and change no segment. */
  private void assertRefused(String finding, Executable step) {
    Map<String, ByteBuffer> before = segments();
    String message = assertThrows(Invariant.Violation.class, step).getMessage();
    assertTrue(message.contains(finding), message);
    assertEquals(before, segments());
  }

  private Map<String, ByteBuffer> segments() {
    return disk.list().stream()
        .collect(
            Collectors.toMap(name -> name, name -> ByteBuffer.wrap(disk.content(name).clone())));
  }

  private BlockRow put() throws IOException {
    write(BLOCK, CONTENT);
    seal(BLOCK, CONTENT);
    return requireNonNull(state.index.row(state.index.committed(), BLOCK));
  }

  private void write(BlockKey key, byte[] content) throws IOException {
    writer.write(Bytes.write(key, 1, 0, 0, 0, content), Bytes.direct(content));
  }

  private void seal(BlockKey key, byte[] content) throws IOException {
    writer.seal(key, Bytes.GROUP, 1, 0, 0, content.length);
    writer.sync();
  }
}
