package dev.ashlar.chunkserver.store.engine;

import static dev.ashlar.chunkserver.store.engine.Bytes.direct;
import static dev.ashlar.chunkserver.store.engine.Bytes.get;
import static dev.ashlar.chunkserver.store.engine.Bytes.put;
import static dev.ashlar.chunkserver.store.engine.Bytes.random;
import static dev.ashlar.chunkserver.store.engine.Bytes.read;
import static dev.ashlar.chunkserver.store.engine.Bytes.write;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.io.LinuxFiles;
import dev.ashlar.chunkserver.store.io.RealDiskIo;
import dev.ashlar.chunkserver.store.io.RealSegmentFile;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Space reclamation by hole punching and compaction, also after crashes. Usage is measured by the
 * file system's allocated bytes.
 */
@Tag("extended")
class SpaceTest {
  private static final int BLOCK = 512 << 10;

  @TempDir Path dir;
  private final FaultyIo.Faults faults = new FaultyIo.Faults();

  private DiskStore open() throws IOException {
    return DiskStore.open(
        dir.resolve("d"),
        DiskOptions.DEFAULTS.withSegment(2 << 20),
        path -> new FaultyIo(new RealDiskIo(path), faults));
  }

  /** Opens a store whose thread runs only when the test gives it a turn. */
  private DiskStore open(TurnWorld world, int segmentBytes) throws IOException {
    DiskHome home =
        DiskDirectory.open(dir.resolve("d"), path -> new FaultyIo(new RealDiskIo(path), faults));
    return DiskStore.open(home, DiskOptions.DEFAULTS.withSegment(segmentBytes), world);
  }

  private static void turn(TurnWorld world, int times) {
    for (int i = 0; i < times; i++) {
      world.turn();
    }
  }

  /** The bytes allocated to the log, without the active segment's preallocation. */
  private long onDisk() throws IOException {
    long sum = 0;
    try (Stream<Path> files = Files.list(dir.resolve("d/log"))) {
      List<Path> segments = files.sorted().toList();
      for (Path file : segments) {
        long size = Files.size(file);
        sum += LinuxFiles.allocated(file, size);
        if (file.equals(segments.getLast())) {
          sum -= roundUp(size, RealSegmentFile.RESERVE) - roundUp(size, 4096);
        }
      }
    }
    return sum;
  }

  private static long roundUp(long bytes, long unit) {
    return (bytes + unit - 1) / unit * unit;
  }

  private boolean onDiskBelow(long bytes) {
    try {
      return onDisk() < bytes;
    } catch (IOException e) {
      return false;
    }
  }

  private static BlockKey key(int i) {
    return new BlockKey(i, 1, 0);
  }

  @Test
  void deletionGivesSpaceBackByPunching() throws IOException {
    try (DiskStore store = open()) {
      for (int i = 0; i < 16; i++) {
        put(store, key(i), random(i, BLOCK));
      }
      assertTrue(onDisk() >= 16 * BLOCK);
      get(store.delete(List.of(key(0), key(1), key(2), key(15))));
      Until.holds(() -> onDiskBelow(12L * BLOCK + (200 << 10)));
      for (int i = 3; i < 15; i++) {
        assertArrayEquals(random(i, BLOCK), read(store, key(i)));
      }
    }
  }

  /** Otherwise, deletions could never free space on a disk that is full of small blocks. */
  @Test
  void aFullDiskHasRoomToEmptyASegment() {
    for (long total = 256L << 20; total < 1L << 44; total *= 2) {
      DiskOptions o = DiskOptions.of(total);
      assertTrue(o.reserveBytes() >= o.segmentBytes() + (12 << 20), o::toString);
      assertTrue(o.reserveBytes() <= total / 8, o::toString);
    }
    assertEquals(DiskOptions.DEFAULTS, DiskOptions.of(1L << 40));
  }

  @Test
  void withoutPunchingTheActiveSegmentIsCompactedToo() throws IOException {
    faults.punching = false;
    try (DiskStore store =
        DiskStore.open(
            dir.resolve("d"),
            DiskOptions.DEFAULTS,
            path -> new FaultyIo(new RealDiskIo(path), faults))) {
      for (int i = 0; i < 16; i++) {
        put(store, key(i), random(i, BLOCK));
      }
      get(store.delete(IntStream.range(1, 16).mapToObj(SpaceTest::key).toList()));
      Until.holds(() -> onDiskBelow(2L * BLOCK));
      assertArrayEquals(random(0, BLOCK), read(store, key(0)));
    }
  }

  @Test
  void compactionFreesSpaceWherePunchingIsUnsupported() throws IOException {
    faults.punching = false;
    List<BlockKey> gone = new ArrayList<>();
    try (DiskStore store = open()) {
      for (int i = 0; i < 40; i++) {
        put(store, key(i), random(i, BLOCK));
        if (i % 4 != 0) {
          gone.add(key(i));
        }
      }
      get(store.delete(gone));
      Until.holds(() -> onDiskBelow(16L * BLOCK));
    }
    for (boolean rebuild : new boolean[] {false, true}) {
      if (rebuild) {
        Files.delete(dir.resolve("d/index/boot"));
      }
      try (DiskStore store = open()) {
        assertEquals(10, store.report().blocks());
        for (int i = 0; i < 40; i += 4) {
          assertArrayEquals(random(i, BLOCK), read(store, key(i)));
        }
        assertEquals(List.of(), store.takeBad());
      }
    }
  }

  @Test
  void compactionKeepsExtentsSharedByVersions() throws IOException {
    faults.punching = false;
    byte[] one = random(1, BLOCK);
    byte[] two = Arrays.copyOf(one, BLOCK + 100_000);
    System.arraycopy(random(2, 200_000), 0, two, two.length - 200_000, 200_000);
    int keep = (two.length - 200_000) / (16 << 10) * (16 << 10);
    BlockKey a1 = new BlockKey(1000, 1, 0);
    BlockKey a2 = new BlockKey(1000, 2, 0);
    try (DiskStore store = open()) {
      put(store, a1, one);
      put(store, a2, 2, 1, keep, two, 64 << 10);
      List<BlockKey> gone = new ArrayList<>(List.of(a1));
      for (int i = 0; i < 12; i++) {
        put(store, key(i), random(i, BLOCK));
        gone.add(key(i));
      }
      get(store.delete(gone));
      Until.holds(() -> onDiskBelow(3L << 20));
      assertArrayEquals(two, read(store, a2));
      assertEquals(List.of(), store.verify(List.of(a2)));
    }
    Files.delete(dir.resolve("d/index/boot"));
    try (DiskStore store = open()) {
      assertArrayEquals(two, read(store, a2));
      assertEquals(1, store.report().blocks());
    }
  }

  @Test
  void unsealedDataIsFreedAfterARestart() throws IOException {
    byte[] part = random(5, 1 << 20);
    try (DiskStore store = open()) {
      for (int i = 0; i < 12; i++) {
        get(store.write(write(key(i), 1, 0, 0, 0, part), direct(part)));
      }
      put(store, key(50), random(50, BLOCK));
      for (int i = 60; i < 62; i++) {
        byte[] some = random(6, 300_000);
        get(store.write(write(key(i), 1, 0, 0, 0, some), direct(some)));
      }
      assertTrue(onDisk() > 12 << 20);
    }
    try (DiskStore store = open()) {
      Until.holds(() -> onDiskBelow(BLOCK + (100 << 10)));
      assertArrayEquals(random(50, BLOCK), read(store, key(50)));
      Until.holds(() -> store.report().usedBytes() < 4 << 20);
    }
  }

  /** The active segment's file has padding after its tail, which may be cut off during a sweep. */
  @Test
  void activeSegmentIsSweptUpToItsTail() throws IOException {
    byte[] part = random(5, 1 << 20);
    try (DiskStore store = open()) {
      put(store, key(1), random(1, 1000));
      get(store.write(write(key(2), 1, 0, 0, 0, part), direct(part)));
    }
    TurnWorld world = new TurnWorld();
    try (DiskStore store = open(world, 4 << 20)) {
      faults.padding = 3_000;
      turn(world, 5);
      assertEquals(DiskState.UP, store.report().state(), store.report().error());
      assertTrue(onDiskBelow(200_000));
      assertArrayEquals(random(1, 1000), read(store, key(1)));
    }
  }

  @Test
  void aSegmentThatCannotBeReadIsLeftAsItIs() throws IOException {
    faults.punching = false;
    try (DiskStore store = open()) {
      List<BlockKey> gone = new ArrayList<>();
      for (int i = 0; i < 8; i++) {
        put(store, key(i), random(i, BLOCK));
        gone.add(key(i));
      }
      faults.failRead = true;
      get(store.delete(gone));
      Until.holds(() -> faults.failedReads > 1); // skipped one segment, tried the next
      faults.failRead = false;
      put(store, key(9), random(9, BLOCK));
      assertArrayEquals(random(9, BLOCK), read(store, key(9)));
      assertEquals(DiskState.UP, store.report().state());
    }
  }

  /** A temporary lack of file descriptors must not mark a segment as unreadable. */
  @Test
  void compactionGoesOnOnceThereAreDescriptors() throws IOException {
    faults.punching = false;
    List<BlockKey> gone = new ArrayList<>();
    try (DiskStore store = open()) {
      for (int i = 0; i < 20; i++) {
        put(store, key(i), random(i, BLOCK));
        if (i % 4 != 0) {
          gone.add(key(i));
        }
      }
    }
    TurnWorld world = new TurnWorld();
    try (DiskStore store = open(world, 2 << 20)) {
      faults.noDescriptors = true;
      CompletableFuture<?> deleted = store.delete(gone);
      turn(world, 5);
      get(deleted);
      assertTrue(onDisk() > 19L * BLOCK);
      faults.noDescriptors = false;
      turn(world, 5);
      assertTrue(onDisk() < 9L * BLOCK);
      for (int i = 0; i < 20; i += 4) {
        assertArrayEquals(random(i, BLOCK), read(store, key(i)));
      }
    }
  }

  /** Bytes appended since the last sync may not be in the file yet. */
  @Test
  void segmentSweptDuringAWriteIsStillFreed() throws IOException {
    faults.punching = false;
    byte[] part = random(5, 1 << 20);
    try (DiskStore store = open()) {
      put(store, key(1), random(1, BLOCK));
      get(store.write(write(key(2), 1, 0, 0, 0, part), direct(part)));
    }
    TurnWorld world = new TurnWorld();
    try (DiskStore store = open(world, 2 << 20)) {
      byte[] some = random(6, 10_000);
      CompletableFuture<?> unsynced = store.write(write(key(3), 0, 0, 0, 0, some), direct(some));
      turn(world, 5);
      get(unsynced);
      CompletableFuture<?> deleted = store.delete(List.of(key(1)));
      CompletableFuture<?> next =
          store.writeAndSeal(write(key(4), 1, 0, 0, 0, part), direct(part)); // in a new segment
      turn(world, 5);
      get(deleted);
      get(next);
      assertTrue(onDisk() < 5L << 18);
    }
  }

  /** Record headers dominate tiny blocks, but are not garbage: copying would free nothing. */
  @Test
  void segmentsOfTinyBlocksAreNotCopiedAgainAndAgain() throws IOException {
    TurnWorld world = new TurnWorld();
    try (DiskStore store = open(world, 64 << 10)) {
      faults.usable = 512L << 20; // little enough to make compaction eager
      List<CompletableFuture<?>> written = new ArrayList<>();
      for (int i = 0; i < 500; i++) {
        byte[] tiny = random(i, 100);
        written.add(store.writeAndSeal(write(key(i), 1, 0, 0, 0, tiny), direct(tiny)));
      }
      turn(world, 5);
      for (CompletableFuture<?> each : written) {
        get(each);
      }
      int changes = faults.changes.get();
      turn(world, 5);
      assertEquals(changes, faults.changes.get());
    }
  }

  /** Otherwise, no deletion could free space on it. */
  @Test
  void deadSegmentsAreFreedOnANearlyFullDisk() throws IOException {
    TurnWorld world = new TurnWorld();
    try (DiskStore store = open(world, 64 << 10)) {
      List<BlockKey> all = putSmall(world, store, 50);
      faults.usable = 20L << 20;
      CompletableFuture<?> deleted = store.delete(all);
      turn(world, 10);
      get(deleted);
      assertTrue(onDisk() < 150_000);
    }
  }

  /** Btrfs reports its use late, and other programs may write to the file system. */
  @Test
  void compactionGoesOnWhenMostOfTheReserveIsGone() throws IOException {
    TurnWorld world = new TurnWorld();
    try (DiskStore store = open(world, 4 << 20)) {
      List<BlockKey> all = putSmall(world, store, 2_000);
      long before = onDisk();
      faults.usable = 8L << 20;
      CompletableFuture<?> deleted =
          store.delete(all.stream().filter(b -> b.chunk() % 4 != 0).toList());
      turn(world, 60);
      get(deleted);
      assertTrue(onDisk() < before / 2);
    }
  }

  @Test
  void pendingHolesArePunchedAfterARestart() throws IOException {
    TurnWorld world = new TurnWorld();
    try (DiskStore store = open(world, 64 << 20)) {
      List<CompletableFuture<?>> answers = new ArrayList<>();
      for (int i = 0; i < 12; i++) {
        byte[] block = random(i, BLOCK);
        answers.add(store.writeAndSeal(write(key(i), 1, 0, 0, 0, block), direct(block)));
      }
      turn(world, 5);
      faults.punching = false;
      answers.add(store.delete(List.of(key(3), key(7))));
      turn(world, 5);
      for (CompletableFuture<?> each : answers) {
        get(each);
      }
      assertTrue(onDisk() > 12L * BLOCK);
    }
    faults.punching = true;
    try (DiskStore store = open(world, 64 << 20)) {
      turn(world, 5);
      assertTrue(onDisk() < 11L * BLOCK);
      assertEquals(10, store.report().blocks());
    }
  }

  /** If disks on one file system compacted at once, they would all run out of space. */
  @Test
  void diskWaitsForItsTurnWhenSpaceIsShort() throws IOException {
    TurnWorld world = new TurnWorld();
    try (DiskStore store = open(world, 16 << 20)) {
      long before = fillAndDeleteMost(world, store, 10);
      assertTrue(onDisk() >= before);
      turn(world, 60);
      assertTrue(onDisk() < before / 2);
    }
  }

  @Test
  void diskWithItsOwnFileSystemDoesNotWait() throws IOException {
    TurnWorld world = new TurnWorld();
    try (DiskStore store = open(world, 16 << 20)) {
      long before = fillAndDeleteMost(world, store, 1);
      assertTrue(onDisk() < before / 2);
    }
  }

  /**
   * Deletes three quarters of each segment and leaves little free space, just after this disk's
   * compaction turn has ended.
   *
   * @param disks the number of equally full disks on the file system
   * @return the bytes on disk before the deletion
   */
  private long fillAndDeleteMost(TurnWorld world, DiskStore store, int disks) throws IOException {
    List<BlockKey> all = putSmall(world, store, 4_000);
    while (world.nanoTime() / 6_000_000_000L % 16 != Math.floorMod(store.diskId() + 1, 16)) {
      turn(world, 1);
    }
    long before = onDisk();
    faults.usable = 40L << 20;
    faults.total = faults.usable + disks * before;
    CompletableFuture<?> deleted =
        store.delete(all.stream().filter(b -> b.chunk() % 4 != 0).toList());
    turn(world, 4);
    get(deleted);
    return before;
  }

  /** Writes blocks that are too small to be punched. */
  private static List<BlockKey> putSmall(TurnWorld world, DiskStore store, int count)
      throws IOException {
    List<BlockKey> all = new ArrayList<>();
    List<CompletableFuture<?>> written = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      byte[] b = random(i, 8 << 10);
      written.add(store.writeAndSeal(write(key(i), 1, 0, 0, 0, b), direct(b)));
      all.add(key(i));
    }
    turn(world, 5);
    for (CompletableFuture<?> each : written) {
      get(each);
    }
    return all;
  }

  @Test
  void unstagingAffectsOnlyStagedBlocks() throws IOException {
    byte[] part = random(5, 1 << 20);
    try (DiskStore store = open()) {
      put(store, key(1), random(1, BLOCK));
      get(store.unstage(key(1)));
      assertArrayEquals(random(1, BLOCK), read(store, key(1)));
      get(store.write(write(key(2), 1, 0, 0, 0, part), direct(part)));
      get(store.unstage(key(2)));
      get(store.unstage(key(3)));
      assertEquals(1, store.report().blocks());
      Until.holds(() -> onDiskBelow(BLOCK + 100_000));
    }
  }

  @Test
  void deletingAStagedBlockGivesItsSpaceBack() throws IOException {
    byte[] part = random(5, 1 << 20);
    try (DiskStore store = open()) {
      get(store.write(write(key(1), 1, 0, 0, 0, part), direct(part)));
      get(store.delete(List.of(key(1))));
      Until.holds(() -> onDiskBelow(100_000));
    }
  }
}
