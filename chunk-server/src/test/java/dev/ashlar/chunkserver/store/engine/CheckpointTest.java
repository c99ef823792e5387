package dev.ashlar.chunkserver.store.engine;

import static dev.ashlar.chunkserver.store.engine.CrashScript.key;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.index.Checkpointer;
import dev.ashlar.chunkserver.store.index.IndexKeys;
import dev.ashlar.chunkserver.store.index.LmdbStore;
import dev.ashlar.chunkserver.store.io.NoSpaceException;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Index checkpoints, and how much of the log is replayed after a power cut. */
@ExtendWith(QuietLog.class)
class CheckpointTest {
  private static final int SEGMENT = 64 << 10;
  private static final DiskOptions OPTIONS = CrashLife.OPTIONS.withSegment(SEGMENT);

  @TempDir Path dir;

  @Test
  void continuousLoadLeavesAtMostFourSegmentsToReplay() throws IOException {
    CrashScript script =
        new CrashScript(new CrashIo.Kind(false, true, Long.MAX_VALUE >> 1, SEGMENT), 1);
    try {
      for (int chunk = 1; chunk <= 60; chunk++) {
        script.put(chunk, 1, 10, 10_000);
        script.turn();
      }
      CrashOp.Commit last =
          (CrashOp.Commit)
              script.history().stream().filter(CrashOp.Commit.class::isInstance).toList().getLast();
      BlockIndex index = new BlockIndex(new MemoryStore(last.index()));
      int checkpointed = LogAddress.segment(index.position(index.committed()));
      int active = LogAddress.segment(script.store().state().log.tail());
      assertTrue(active >= 10 && checkpointed >= active - 4, checkpointed + " of " + active);
    } finally {
      script.end();
    }
  }

  @Test
  void oldRecordsAreReadAfterAPowerCutOnlyIfAnEarlierReleaseChangedTheIndex() throws IOException {
    try (DiskStore store = DiskStore.open(dir, OPTIONS)) {
      for (int chunk = 1; chunk <= 20; chunk++) {
        Bytes.put(store, key(chunk, 1), Bytes.random(chunk, 10_000));
      }
    }
    Path first = dir.resolve("log").resolve(SegmentName.of(1));
    byte[] bytes = Files.readAllBytes(first);
    bytes[BlockLog.FILE_HEADER] ^= 1; // only a full scan notices this
    Files.write(first, bytes);
    assertFalse(scansAfterPowerCut());
    assertFalse(scansAfterPowerCut());
    try (LmdbStore index = LmdbStore.open(dir.resolve("index"))) {
      index.delete(IndexKeys.fence(1));
      index.commit();
    }
    assertTrue(scansAfterPowerCut());
  }

  /** The disk has 20 blocks and a damaged first record, which only a full scan would notice. */
  @Test
  void storedCheckpointIsUsedAfterAPowerCut() throws IOException {
    try (ZipInputStream zip =
        new ZipInputStream(getClass().getResourceAsStream("/disk-with-checkpoint.zip"))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        Path file = dir.resolve(entry.getName());
        Files.createDirectories(file.getParent());
        Files.copy(zip, file);
      }
    }
    assertFalse(scansAfterPowerCut());
    try (DiskStore store = DiskStore.open(dir, OPTIONS)) {
      for (int chunk = 2; chunk <= 20; chunk++) {
        assertArrayEquals(Bytes.random(chunk, 1_000), Bytes.read(store, key(chunk, 1)));
      }
    }
  }

  @Test
  @Tag("extended")
  void damageInALargeIndexAsksForTheDiskToBeOpenedAgain() throws Exception {
    try (DiskStore store = DiskStore.open(dir, OPTIONS)) {
      for (int chunk = 1; chunk <= 20; chunk++) {
        Bytes.put(store, key(chunk, 1), Bytes.random(chunk, 1_000));
      }
    }
    try (LmdbStore index = LmdbStore.open(dir.resolve("index"))) {
      index.delete(IndexKeys.fence(1)); // as after a lost write: only the digest shows it
      index.commit();
    }
    try (RandomAccessFile file =
        new RandomAccessFile(dir.resolve("index/data.mdb").toFile(), "rw")) {
      file.setLength(65 << 20);
    }
    try (DiskStore store = DiskStore.open(dir, OPTIONS)) {
      assertEquals(20, store.report().blocks());
      Until.holds(() -> store.report().state() == DiskState.OPENING);
    }
    try (DiskStore store = DiskStore.open(dir, OPTIONS)) {
      assertEquals(1, store.state().index.fence(store.state().index.committed(), 1));
      StoreChecks.counters(store.state());
    }
  }

  private boolean scansAfterPowerCut() throws IOException {
    Files.writeString(dir.resolve("index/boot"), "an earlier boot");
    try (DiskStore store = DiskStore.open(dir, OPTIONS)) {
      assertEquals(20, store.report().blocks());
      return store.state().damagedUpTo > 0;
    }
  }

  @Test
  void busyDiskCheckpointsAfterFourSegments() throws IOException {
    SimDisk disk = new SimDisk(new Random(1));
    StoreState state =
        new StoreState(new BlockLog(disk, 99, SEGMENT), new BlockIndex(new MemoryStore()));
    StoreWriter.recover(state, disk, OPTIONS).sync();
    state.checkpointer.checkpoint();
    for (int segments = 1; segments <= 5; segments++) {
      state.log.roll();
      if (segments == 3 || segments == 5) {
        assertTrue(state.checkpointer.due(0, false));
        assertEquals(segments == 5, state.checkpointer.due(0, true));
      }
    }
  }

  @Test
  void aCheckpointWithoutSpaceIsPostponedAndDeletionsContinue() throws IOException {
    SimDisk disk = new SimDisk(new Random(1));
    MemoryStore durable = new MemoryStore();
    StoreState state = new StoreState(new BlockLog(disk, 99, SEGMENT), new BlockIndex(durable));
    StoreWriter writer = StoreWriter.recover(state, disk, OPTIONS);
    byte[] bytes = new byte[100];
    writer.write(Bytes.write(key(1, 1), 1, 0, 0, 0, bytes), Bytes.direct(bytes));
    writer.seal(key(1, 1), Bytes.GROUP, 1, 0, 0, bytes.length);
    writer.sync();
    state.checkpointer.checkpoint();

    durable.afterCommit(_ -> {
      throw new NoSpaceException("full");
    });
    writer.delete(List.of(key(1, 1)));
    writer.sync();
    assertFalse(state.checkpointer.due(0, false));
    assertTrue(state.checkpointer.due(Checkpointer.INTERVAL_NS, false));
    assertFalse(state.checkpointer.due(Checkpointer.INTERVAL_NS, true));
    assertTrue(state.checkpointer.due(Checkpointer.BUSY_INTERVAL_NS, true));
    state.checkpointer.checkpoint();
    assertNull(state.index.row(state.index.committed(), key(1, 1)));
    assertNotNull(durable.committed().get(IndexKeys.block(key(1, 1))));

    durable.afterCommit(_ -> {});
    assertFalse(state.checkpointer.due(0, false));
    assertTrue(state.checkpointer.due(Checkpointer.INTERVAL_NS, true));
    state.checkpointer.checkpoint();
    assertNull(durable.committed().get(IndexKeys.block(key(1, 1))));
    assertTrue(new BlockIndex(durable).digestMatches());
  }

  @Test
  @Tag("extended")
  void postponedCheckpointsDoNotLetTheBufferGrowWithoutLimit() throws IOException {
    SimDisk disk = new SimDisk(new Random(1));
    MemoryStore durable = new MemoryStore();
    StoreState state = new StoreState(new BlockLog(disk, 99, SEGMENT), new BlockIndex(durable));
    StoreWriter writer = StoreWriter.recover(state, disk, OPTIONS);
    for (int chunk = 1; chunk <= 170_000; chunk++) {
      state.index.fence(chunk, 1);
    }
    state.index.commit();
    durable.afterCommit(_ -> {
      throw new NoSpaceException("full");
    });
    state.checkpointer.checkpoint();

    assertEquals(
        ErrorCode.NO_SPACE,
        assertThrows(AshlarException.class, () -> writer.delete(List.of(key(1, 1)))).code());

    durable.afterCommit(_ -> {});
    state.checkpointer.checkpoint();
    writer.delete(List.of(key(1, 1)));
  }

  @Test
  void aFenceFromARepeatedSealIsReplayed() throws IOException {
    SimDisk disk = new SimDisk(new Random(1));
    StoreWriter writer =
        StoreWriter.recover(
            new StoreState(new BlockLog(disk, 99, SEGMENT), new BlockIndex(new MemoryStore())),
            disk,
            OPTIONS);
    byte[] bytes = new byte[100];
    writer.write(Bytes.write(key(1, 1), 1, 0, 0, 0, bytes), Bytes.direct(bytes));
    writer.seal(key(1, 1), Bytes.GROUP, 1, 0, 0, bytes.length);
    writer.seal(key(1, 1), Bytes.GROUP, 5, 0, 0, bytes.length);
    writer.sync();

    StoreState restarted =
        new StoreState(new BlockLog(disk, 99, SEGMENT), new BlockIndex(new MemoryStore()));
    StoreWriter.recover(restarted, disk, OPTIONS);

    assertEquals(5, restarted.index.fence(restarted.index.committed(), 1));
  }
}
