package dev.ashlar.master.raft.snapshot;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.RaftSetup;
import dev.ashlar.master.raft.log.StartCheck;
import dev.ashlar.master.raft.replication.TestGroup;
import dev.ashlar.master.raft.snapshot.SnapshotPolicy.Closed;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.master.store.WriteTxn;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** When the store is copied, and how much of the log is kept. */
final class SnapshotManagerTest {
  private static final SnapshotPolicy POLICY = new SnapshotPolicy(RaftSettings.DEFAULT);

  @Test
  void aCopyThatWouldFillTheDiskIsNotBegun(@TempDir Path dir) throws Exception {
    AtomicLong free = new AtomicLong(10 << 20);
    RaftSetup setup =
        new RaftSetup("n1", new UUID(0, 0), dir, "", List.of(), Map.of(), TestGroup.SETTINGS, null);
    Files.createDirectories(StartCheck.current(setup));
    SnapshotStorage files = new SnapshotStorage(Files.createDirectory(dir.resolve("sm")));
    try (LmdbStore store = new LmdbStore(dir.resolve("live"), 1 << 30)) {
      try (WriteTxn txn = store.write()) {
        txn.put("a".getBytes(UTF_8), new byte[1 << 20]);
        txn.setApplied(new Applied(1, 5));
        txn.commit();
      }
      SnapshotManager snapshots =
          new SnapshotManager(setup, files, store, (_, _, c) -> c, _ -> free.get());
      snapshots.request(5);
      snapshots.maintain();
      assertNotNull(snapshots.failure());
      assertFalse(Files.exists(dir.resolve(SnapshotManager.WORK)));

      free.set(1L << 30);
      snapshots.maintain();
      assertEquals(-1, snapshots.finished(), "it waits a while");

      snapshots.request(5);
      snapshots.maintain();
      assertEquals(5, snapshots.finished());
      assertNull(snapshots.failure());
    }
  }

  @Test
  void theBytesCopiedPerByteOfLogDoNotGrowWithTheStore() {
    for (long store = 1 << 20; store <= 1L << 40; store *= 4) {
      for (int entryBytes : new int[] {50, 500, 200_000}) {
        long entries = 1;
        while (!POLICY.copyDue(entries, entries * entryBytes, store, true)) {
          entries += 1 + entries / 100;
        }
        long logged = entries * entryBytes;
        assertTrue(store <= 4 * logged, store + " bytes copied after " + logged);
        assertTrue(logged <= Math.max(store / 2, 2L << 30), logged + " bytes wait for a copy");
      }
    }
  }

  @Test
  void withoutIncrementsOnlyTheEntriesCount() {
    assertFalse(POLICY.copyDue(499_999, 1L << 40, 1, false));
    assertTrue(POLICY.copyDue(500_000, 1, 1L << 40, false));
  }

  /** Ratis caches the open segment and the closed ones that it keeps. */
  @Test
  void aLogOfTicksTakesUnderAThirdOfAMastersMemory() {
    int tickBytesOnDisk = 52;
    int tickBytesOnHeap = 580;
    long perSegment = RaftSettings.DEFAULT.segmentBytes() / tickBytesOnDisk;
    List<Closed> log = List.of(new Closed(perSegment, RaftSettings.DEFAULT.segmentBytes()));
    long cached = perSegment;
    while (POLICY.expendable(log, cached) < 0) {
      cached += 1_000;
    }
    assertTrue(cached * tickBytesOnHeap < (512 << 20) / 3, cached + " entries");
  }

  @Test
  void theLogIsBoundedInEntriesAndInBytes() {
    List<Closed> large = new ArrayList<>();
    List<Closed> small = new ArrayList<>();
    for (long i = 1; i <= 10; i++) {
      large.add(new Closed(i * 100, 32 << 20));
      small.add(new Closed(i * 40_000, 1 << 20));
    }
    assertEquals(700, POLICY.expendable(large, 1000));
    assertEquals(200, POLICY.expendable(large, 250), "the store has no later segment yet");
    assertEquals(280_000, POLICY.expendable(small, 400_000));
    assertEquals(-1, POLICY.expendable(small, 130_000));
  }
}
