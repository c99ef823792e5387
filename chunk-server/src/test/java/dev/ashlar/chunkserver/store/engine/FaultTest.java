package dev.ashlar.chunkserver.store.engine;

import static dev.ashlar.chunkserver.store.engine.Bytes.direct;
import static dev.ashlar.chunkserver.store.engine.Bytes.get;
import static dev.ashlar.chunkserver.store.engine.Bytes.put;
import static dev.ashlar.chunkserver.store.engine.Bytes.random;
import static dev.ashlar.chunkserver.store.engine.Bytes.read;
import static dev.ashlar.chunkserver.store.engine.Bytes.write;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.io.LinuxFiles;
import dev.ashlar.chunkserver.store.io.RealDiskIo;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Disks that fail, fill up or are slow, seen through the whole store. */
class FaultTest {
  private static final BlockKey A = new BlockKey(1, 1, 0);
  private static final BlockKey B = new BlockKey(2, 1, 0);
  private static final BlockKey C = new BlockKey(3, 1, 0);

  @TempDir Path dir;
  private final FaultyIo.Faults faults = new FaultyIo.Faults();

  private DiskStore open(DiskOptions options) throws IOException {
    return DiskStore.open(
        dir.resolve("d"), options, path -> new FaultyIo(new RealDiskIo(path), faults));
  }

  private static void refused(ErrorCode code, Executable what) {
    AshlarException e = assertThrows(AshlarException.class, what);
    assertEquals(code, e.code(), e.getMessage());
  }

  @Test
  void failedSyncFailsTheDiskUntilItIsReopened() throws IOException {
    byte[] a = random(1, 50_000);
    byte[] b = random(2, 50_000);
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, a);
      faults.failSync = true;
      refused(ErrorCode.DISK_FAILED, () -> put(store, B, b));
      faults.failSync = false;
      refused(ErrorCode.DISK_FAILED, () -> put(store, C, b));
      refused(ErrorCode.DISK_FAILED, () -> store.locate(A, 0, 1));
      refused(ErrorCode.DISK_FAILED, () -> store.stat(A));
      refused(ErrorCode.DISK_FAILED, () -> store.verify(List.of(A)));
      assertEquals(DiskState.FAILED, store.report().state());
      assertTrue(store.report().error().contains("simulated"), store.report().error());
      assertEquals(1, faults.failedSyncs);
    }
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      assertArrayEquals(a, read(store, A));
      put(store, B, b);
      assertArrayEquals(b, read(store, B));
    }
  }

  /** A replay of the whole log would take hours on a large disk. */
  @Test
  void failedSyncKeepsTheCheckpoint() throws IOException {
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, random(1, 100));
    }
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      faults.failSync = true;
      refused(ErrorCode.DISK_FAILED, () -> put(store, B, random(2, 100)));
    }
    try (DiskHome home = DiskHome.of(dir.resolve("d"))) {
      assertTrue(home.prepareIndex());
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void bugOrLackOfMemoryKeepsTheIndex(boolean bug) throws IOException {
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, random(1, 100));
    }
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      faults.beforeWrite =
          () -> {
            if (bug) {
              throw new IllegalStateException("simulated");
            }
            throw new OutOfMemoryError("simulated");
          };
      refused(ErrorCode.DISK_FAILED, () -> put(store, B, random(2, 100)));
    }
    assertEquals(bug, Files.readString(dir.resolve("d/index/boot")).equals("suspect"));
    try (DiskHome home = DiskHome.of(dir.resolve("d"))) {
      assertTrue(home.prepareIndex());
    }
  }

  /** Cached pages may be those that a failed sync has dropped. */
  @Test
  void indexThatWasNotClosedCleanlyIsReadFromTheDevice() throws IOException {
    open(DiskOptions.DEFAULTS).close();
    Path index = dir.resolve("d/index/data.mdb");
    LinuxFiles.evictFromCache(index, 0, 0);
    assumeFalse(isCached(index), "needs a file system on a device");
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      faults.failSync = true;
      refused(ErrorCode.DISK_FAILED, () -> put(store, B, random(2, 100)));
    }
    try (RandomAccessFile file = new RandomAccessFile(index.toFile(), "rw")) {
      file.read();
      file.setLength(65 << 20); // too long to be read at a start
    }
    assertTrue(isCached(index));
    try (DiskHome home = DiskHome.of(dir.resolve("d"))) {
      assertTrue(home.prepareIndex());
    }
    assertFalse(isCached(index));
  }

  private static boolean isCached(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file);
        Arena arena = Arena.ofConfined()) {
      return channel.map(FileChannel.MapMode.READ_ONLY, 0, 4096, arena).isLoaded();
    }
  }

  /** The file is so long that it would otherwise be verified only in the background. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void unreadableIndexFailsTheDiskAndIsKeptIfItVerifies(boolean returns) throws IOException {
    byte[] a = random(1, 100);
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, a);
      List<CompletableFuture<?>> writes = new ArrayList<>();
      for (int chunk = 10; chunk < 3_000; chunk++) { // more pages than are cached
        writes.add(store.writeAndSeal(write(new BlockKey(chunk, 1, 0), 1, 0, 0, 0, a), direct(a)));
      }
      for (CompletableFuture<?> written : writes) {
        get(written);
      }
    }
    Path index = dir.resolve("d/index/data.mdb");
    byte[] pages;
    DiskHome home = DiskHome.of(dir.resolve("d"));
    try (DiskStore store = DiskStore.open(home, DiskOptions.DEFAULTS, new TurnWorld())) {
      pages = Files.readAllBytes(index);
      Files.write(index, new byte[0]);
      refused(ErrorCode.DISK_FAILED, () -> store.list(null, 10_000));
      assertTrue(store.isFailed());
    }
    try (RandomAccessFile file = new RandomAccessFile(index.toFile(), "rw")) {
      file.write(pages, 0, returns ? pages.length : 2 * 4096);
      file.setLength(65 << 20);
    }
    try (DiskHome again = DiskHome.of(dir.resolve("d"))) {
      assertEquals(returns, again.prepareIndex());
    }
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      assertArrayEquals(a, read(store, A));
    }
  }

  /** Heartbeats call it, and statfs blocks on a disk that hangs. */
  @Test
  void reportDoesNotAskTheFileSystem() throws IOException {
    DiskHome home =
        DiskDirectory.open(dir.resolve("d"), path -> new FaultyIo(new RealDiskIo(path), faults));
    try (DiskStore store = DiskStore.open(home, DiskOptions.DEFAULTS, new TurnWorld())) {
      faults.usable = 0;
      int queries = faults.spaceQueries.get();
      assertEquals(DiskState.UP, store.report().state());
      assertEquals(queries, faults.spaceQueries.get());
      store.check();
      assertEquals(DiskState.FULL, store.report().state());
    }
  }

  @Test
  void failedWriteFailsTheDisk() throws IOException {
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, random(1, 50_000));
      faults.failWrite = true;
      refused(ErrorCode.DISK_FAILED, () -> put(store, B, random(2, 10)));
      faults.failWrite = false;
      refused(ErrorCode.DISK_FAILED, () -> get(store.delete(List.of(A))));
    }
  }

  @Test
  void failedSyncFailsAllWaitingRequests() throws IOException {
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      faults.holdSync();
      List<CompletableFuture<?>> answers = new ArrayList<>();
      byte[] a = random(1, 100);
      for (int i = 0; i < 20; i++) {
        answers.add(store.writeAndSeal(write(new BlockKey(i, 1, 0), 1, 0, 0, 0, a), direct(a)));
      }
      faults.failSync = true;
      faults.letSyncGo();
      for (CompletableFuture<?> answer : answers) {
        refused(ErrorCode.DISK_FAILED, () -> get(answer));
      }
    }
  }

  /** On a hard disk, a sync between two writes of a block would delay its seal. */
  @Test
  void unsealedWritesCauseNoSyncs() throws IOException {
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      byte[] a = random(1, 100);
      put(store, A, a);
      int syncs = faults.syncs;
      for (int chunk = 2; chunk < 200; chunk++) {
        get(store.write(write(new BlockKey(chunk, 1, 0), 1, 0, 0, 0, a), direct(a)));
      }
      assertTrue(faults.syncs - syncs < 4, "Only checkpoints sync: " + (faults.syncs - syncs));
    }
  }

  @Test
  void aSealIsAnsweredOnlyAfterTheSyncAndOneSyncServesMany() throws IOException {
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, random(1, 100));
      faults.holdSync();
      byte[] a = random(1, 100);
      CompletableFuture<?> first = store.writeAndSeal(write(B, 1, 0, 0, 0, a), direct(a));
      Until.holds(faults::syncHeld);
      int syncs = faults.syncs;
      List<CompletableFuture<?>> answers = new ArrayList<>();
      for (int i = 10; i < 60; i++) {
        answers.add(store.writeAndSeal(write(new BlockKey(i, 1, 0), 1, 0, 0, 0, a), direct(a)));
      }
      assertTrue(!first.isDone() && answers.stream().noneMatch(CompletableFuture::isDone));
      refused(ErrorCode.VERSION_GONE, () -> store.locate(B, 0, 1));
      faults.letSyncGo();
      get(first);
      for (CompletableFuture<?> answer : answers) {
        get(answer);
      }
      assertTrue(faults.syncs - syncs <= 3, "syncs for 50 seals: " + (faults.syncs - syncs));
    }
  }

  @Test
  void hungSyncShowsAsBusy() throws IOException {
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      faults.holdSync();
      byte[] a = random(1, 100);
      CompletableFuture<?> first = store.writeAndSeal(write(A, 1, 0, 0, 0, a), direct(a));
      Until.holds(faults::syncHeld);
      long before = store.meter().stalledNs();
      Until.holds(() -> store.meter().stalledNs() > before);
      faults.letSyncGo();
      get(first);
      Until.holds(() -> store.meter().stalledNs() == 0);
    }
  }

  @Test
  void fullQueueAnswersWithRetry() throws IOException {
    DiskOptions options = new DiskOptions(0, 0, 4 << 20, 64 << 10, 1 << 20, 16);
    try (DiskStore store = open(options)) {
      faults.holdSync();
      byte[] a = random(1, 100);
      CompletableFuture<?> first = store.writeAndSeal(write(A, 1, 0, 0, 0, a), direct(a));
      Until.holds(faults::syncHeld);
      byte[] large = random(1, 600 << 10);
      CompletableFuture<?> second = store.writeAndSeal(write(B, 1, 0, 0, 0, large), direct(large));
      refused(
          ErrorCode.RETRY,
          () -> get(store.writeAndSeal(write(C, 1, 0, 0, 0, large), direct(large))));
      faults.letSyncGo();
      get(first);
      get(second);
      put(store, C, large);
    }
  }

  @Test
  void aFullFileSystemRefusesTheWriteAndGoesOn() throws IOException {
    byte[] a = random(1, 300_000);
    try (DiskStore store = open(DiskOptions.DEFAULTS.withReserve(0))) {
      put(store, A, a);
      faults.fullAfter = 120_000;
      refused(ErrorCode.NO_SPACE, () -> put(store, B, a));
      refused(ErrorCode.VERSION_GONE, () -> store.stat(B));
      assertEquals(DiskState.UP, store.report().state());
      assertArrayEquals(a, read(store, A));
      faults.fullAfter = Long.MAX_VALUE;
      put(store, B, a);
      get(store.delete(List.of(A)));
    }
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      assertArrayEquals(a, read(store, B));
      refused(ErrorCode.VERSION_GONE, () -> store.stat(A));
      assertEquals(List.of(), store.takeBad());
    }
  }

  @Test
  void theReserveKeepsDeletionPossible() throws IOException {
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, random(1, 1000));
      faults.usable = DiskOptions.DEFAULTS.reserveBytes() - 1;
      refused(ErrorCode.NO_SPACE, () -> put(store, B, random(1, 1000)));
      assertEquals(DiskState.FULL, store.report().state());
      assertEquals(0, store.report().freeBytes());
      get(store.delete(List.of(A)));
      refused(ErrorCode.VERSION_GONE, () -> store.stat(A));
    }
  }

  @Test
  void readersKeepDeletedBytesUntilTheyAreDone() throws IOException {
    byte[] a = random(1, 2 << 20);
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, a);
      long before = store.report().usedBytes();
      BlockBytes reading = store.locate(A, 0, a.length);
      get(store.delete(List.of(A)));
      put(store, B, random(2, 100));
      put(store, C, random(2, 100));
      ByteBuffer out = ByteBuffer.allocate(a.length);
      for (FileExtent e : reading.extents()) {
        ByteBuffer part = out.slice(out.position(), e.length());
        assertEquals(e.length(), e.channel().read(part, e.position()));
        out.position(out.position() + e.length());
      }
      assertArrayEquals(a, out.array());
      assertEquals(reading.extents().size(), faults.channels);
      reading.close();
      reading.close();
      assertEquals(0, faults.channels);
      Until.holds(() -> store.report().usedBytes() < before - (1 << 20));
    }
  }

  /** The files at its path now belong to another disk. */
  @Test
  void diskStopsWritingAfterItsDirectoryIsReplaced() throws IOException {
    byte[] a = random(1, 2 << 20);
    TurnWorld world = new TurnWorld();
    DiskHome home =
        DiskDirectory.open(dir.resolve("d"), path -> new FaultyIo(new RealDiskIo(path), faults));
    DiskStore store = DiskStore.open(home, DiskOptions.DEFAULTS, world);
    CompletableFuture<?> written = store.writeAndSeal(write(A, 1, 0, 0, 0, a), direct(a));
    world.turn();
    get(written);
    BlockBytes reading = store.locate(A, 0, a.length);
    CompletableFuture<?> deleted = store.delete(List.of(A));
    world.turn();
    get(deleted);
    Files.move(dir.resolve("d"), dir.resolve("away"));
    DiskStore.open(dir.resolve("d"), DiskOptions.DEFAULTS).close();
    store.check();
    assertEquals(DiskState.FAILED, store.report().state());
    int changes = faults.changes.get();
    reading.close(); // would now allow punching the deleted block
    for (int i = 0; i < 5; i++) {
      world.turn();
    }
    store.close();
    assertEquals(changes, faults.changes.get());
  }

  @Test
  void lackOfDescriptorsDoesNotMarkBlocksBad() throws IOException {
    byte[] a = random(1, 200_000);
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, a);
      faults.noDescriptors = true;
      refused(ErrorCode.RETRY, () -> store.locate(A, 0, a.length));
      refused(ErrorCode.RETRY, () -> store.verify(List.of(A)));
      assertEquals(List.of(), store.takeBad());
      faults.noDescriptors = false;
      assertArrayEquals(a, read(store, A));
      assertEquals(List.of(), store.verify(List.of(A)));
    }
  }

  @Test
  void spaceIsGivenBackOnceThereAreDescriptors() throws IOException {
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, random(1, 2 << 20));
      long before = store.report().usedBytes();
      faults.noDescriptors = true;
      get(store.delete(List.of(A)));
      Until.holds(() -> faults.refusedPunches > 0);
      assertEquals(DiskState.UP, store.report().state());
      faults.noDescriptors = false;
      put(store, B, random(2, 100));
      Until.holds(() -> store.report().usedBytes() < before - (1 << 20));
    }
  }

  /** Punching a hole splits an extent, for which the file system may need a free block. */
  @Test
  void lackOfSpaceToPunchDoesNotFailTheDisk() throws IOException {
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, random(1, 2 << 20));
      put(store, C, random(3, 100));
      long before = store.report().usedBytes();
      faults.noRoomToPunch = true;
      get(store.delete(List.of(A)));
      Until.holds(() -> faults.refusedPunches > 0);
      get(store.delete(List.of(C)));
      assertEquals(DiskState.UP, store.report().state());
      faults.noRoomToPunch = false;
      put(store, B, random(2, 100));
      Until.holds(() -> store.report().usedBytes() < before - (1 << 20));
    }
  }

  @Test
  void segmentIsCreatedOnceThereAreDescriptors() throws IOException {
    byte[] a = random(1, 300_000);
    try (DiskStore store = open(DiskOptions.DEFAULTS.withSegment(512 << 10))) {
      put(store, A, a);
      faults.noDescriptors = true;
      refused(ErrorCode.RETRY, () -> put(store, B, a));
      assertEquals(DiskState.UP, store.report().state());
      faults.noDescriptors = false;
      put(store, B, a);
      assertArrayEquals(a, read(store, A));
      assertArrayEquals(a, read(store, B));
    }
  }

  @Test
  void segmentIsCreatedOnceThereIsSpace() throws IOException {
    byte[] a = random(1, 300_000);
    try (DiskStore store = open(DiskOptions.DEFAULTS.withReserve(0).withSegment(512 << 10))) {
      put(store, A, a);
      faults.fullAfter = 0;
      refused(ErrorCode.NO_SPACE, () -> put(store, B, a));
      assertEquals(DiskState.UP, store.report().state());
      faults.fullAfter = Long.MAX_VALUE;
      put(store, B, a);
      assertArrayEquals(a, read(store, A));
      assertArrayEquals(a, read(store, B));
    }
  }

  /** Recovery must not mistake temporarily unreadable data for an unsynced tail. */
  @Test
  void aDiskIsNotOpenedWithoutDescriptors() throws IOException {
    byte[] a = random(1, 50_000);
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      put(store, A, a);
    }
    Files.delete(dir.resolve("d/index/boot"));
    faults.noDescriptors = true;
    refused(ErrorCode.RETRY, () -> open(DiskOptions.DEFAULTS));
    faults.noDescriptors = false;
    try (DiskStore store = open(DiskOptions.DEFAULTS)) {
      assertArrayEquals(a, read(store, A));
      assertEquals(List.of(), store.takeBad());
    }
  }
}
