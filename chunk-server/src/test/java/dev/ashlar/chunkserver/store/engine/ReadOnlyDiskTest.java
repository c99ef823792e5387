package dev.ashlar.chunkserver.store.engine;

import static dev.ashlar.chunkserver.store.engine.Bytes.get;
import static dev.ashlar.chunkserver.store.engine.Bytes.put;
import static dev.ashlar.chunkserver.store.engine.Bytes.random;
import static dev.ashlar.chunkserver.store.engine.Bytes.read;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.index.LmdbStore;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.EnvironmentException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd.LogCondition;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A disk that is opened for reading only. */
@ExtendWith(QuietLog.class)
class ReadOnlyDiskTest {
  private static final BlockKey DELETED = new BlockKey(1, 1, 0);
  private static final BlockKey OLD = new BlockKey(2, 1, 0);
  private static final BlockKey NEW = new BlockKey(3, 1, 0);
  private static final long JOURNAL = 9;

  @TempDir Path dir;

  enum Index {
    CURRENT,
    BEHIND,
    INVALID,
    DAMAGED,
    MISSING
  }

  private DiskStore writable() throws IOException {
    return DiskStore.open(dir, DiskOptions.DEFAULTS);
  }

  private DiskStore readOnly() throws IOException {
    return DiskStore.open(DiskHome.readOnly(dir, false), DiskOptions.DEFAULTS, RealWorld.INSTANCE);
  }

  @Test
  void temporaryIndexLeavesSpaceToOthers() throws IOException {
    try (LmdbStore index = LmdbStore.temporary(dir, Long.MAX_VALUE)) {
      index.put(new byte[1], new byte[1]);
      assertThrows(EnvironmentException.class, index::commit);
    }
  }

  private Map<Path, Integer> contents() throws IOException {
    Map<Path, Integer> hashes = new TreeMap<>();
    try (Stream<Path> files = Files.walk(dir)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        hashes.put(file, Arrays.hashCode(Files.readAllBytes(file)));
      }
    }
    return hashes;
  }

  private static void refused(ErrorCode code, Executable what) {
    assertEquals(code, assertThrows(AshlarException.class, what).code());
  }

  @ParameterizedTest
  @EnumSource
  void servesAllBlocksAndChangesNothing(Index index) throws IOException {
    Path data = dir.resolve("index/data.mdb");
    try (DiskStore store = writable()) {
      put(store, DELETED, random(1, 1_000));
      put(store, OLD, random(2, 1_000));
    }
    byte[] earlier = Files.readAllBytes(data);
    Set<?> digests;
    try (DiskStore store = writable()) {
      put(store, NEW, random(3, 1_000));
      get(store.delete(List.of(DELETED)));
      digests = Set.copyOf(store.digests());
    }
    // A crash has left a torn tail, and a segment that was never synced.
    Path log = dir.resolve("log");
    Files.write(log.resolve(SegmentName.of(1)), random(4, 500), StandardOpenOption.APPEND);
    Files.createFile(log.resolve(SegmentName.of(2)));
    switch (index) {
      case CURRENT -> {}
      case BEHIND -> Files.write(data, earlier);
      case INVALID -> Files.delete(dir.resolve("index/boot"));
      case DAMAGED -> Files.write(data, Arrays.copyOf(earlier, 3 * 4096));
      case MISSING -> Files.delete(data);
    }
    Map<Path, Integer> before = contents();
    try (DiskStore store = readOnly()) {
      assertArrayEquals(random(2, 1_000), read(store, OLD));
      assertArrayEquals(random(3, 1_000), read(store, NEW));
      refused(ErrorCode.VERSION_GONE, () -> store.stat(DELETED));
      assertEquals(digests, Set.copyOf(store.digests()));
      assertEquals(List.of(), store.verify(List.of(OLD, NEW)));
      refused(ErrorCode.DISK_FAILED, () -> put(store, DELETED, random(1, 1_000)));
      refused(ErrorCode.DISK_FAILED, () -> get(store.delete(List.of(OLD))));
      refused(ErrorCode.DISK_FAILED, () -> store.storeStamp(new byte[1]));
      store.probe();
      store.check();
      DiskReport report = store.report();
      assertEquals(DiskState.UP, report.state());
      assertEquals(0, report.freeBytes());
      assertTrue(report.measured().readOnly());
      assertTrue(store.canWrite());
      assertThrows(IOException.class, this::writable);
    }
    assertEquals(before, contents());
  }

  @Test
  void fenceHoldsAfterTheDiskIsWritableAgain() throws IOException {
    try (DiskStore store = writable()) {
      get(CrashJournalCheck.append(store, JOURNAL, 1, new byte[64]));
    }
    try (DiskStore store = readOnly()) {
      assertEquals(
          new JournalEnd(1, false, LogCondition.CLEAN), get(store.journals().fence(JOURNAL)));
      JournalEnd empty = get(store.journals().fence(JOURNAL + 1));
      assertFalse(empty.intact() || empty.log() == LogCondition.CLEAN);
      store.journals().noteFailure();
      assertEquals(LogCondition.TAIL_DROPPED, get(store.journals().fence(JOURNAL)).log());
    }
    try (DiskStore store = writable()) {
      for (int record : new int[] {2, 1, 2}) {
        refused(
            ErrorCode.STALE_EPOCH,
            () -> get(CrashJournalCheck.append(store, JOURNAL, record, new byte[64])));
      }
    }
  }
}
