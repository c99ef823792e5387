package dev.ashlar.bench;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.bench.DiskModel.Counters;
import dev.ashlar.linux.Libc;
import dev.ashlar.testing.JavaProcess;
import dev.ashlar.testing.Ports;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Counts the work of modelled hard disks. Counts depend far less on the machine than times. */
final class HardDiskTest {
  private static final int MIB = 1 << 20;
  private static final long VOLUME_BYTES = 64 * MIB;

  /**
   * @param seeks the maximum per operation, on all six disks together
   * @param bytes the maximum that they read and write per byte of the job
   */
  private record Bound(VolumeJob job, int operations, double seeks, double bytes) {}

  /**
   * At rs-4-2. The margins allow for hedged reads and timed commits on an overloaded machine, and
   * for the zeros that precede small syncs.
   */
  private static final List<Bound> BOUNDS =
      List.of(
          new Bound(VolumeJob.WRITE, 64, 10, 3),
          new Bound(VolumeJob.READ, 64, 4, 3),
          new Bound(VolumeJob.RANDOM_READ, 200, 2, 12),
          new Bound(VolumeJob.FLUSHED_SMALL_WRITE, 300, 5, 80),
          new Bound(VolumeJob.FLUSHED_LARGE_WRITE, 64, 13, 4.5));

  private static final List<Bound> BOUNDS_WITH_SPARES =
      List.of(
          new Bound(VolumeJob.FLUSHED_SMALL_WRITE, 300, 4, 80),
          new Bound(VolumeJob.FLUSHED_LARGE_WRITE, 64, 8, 4.5));

  private static void assumeSupported() {
    assumeTrue(
        (HardDiskCase.isSupported() && Fio.isInstalled()) || "true".equals(System.getenv("CI")),
        "needs root, FUSE, loop devices and fio");
  }

  private static Settings settings(Path dir) throws IOException {
    assumeSupported();
    // The probe times the disks, which an overloaded machine distorts.
    String program =
        JavaProcess.writeScript(dir.resolve("ashlar"), "-Dashlar.hardDisks=true").toString();
    return new Settings(
        program,
        dir.resolve("cluster"),
        1,
        3,
        "rs-4-2",
        Ports.forCluster(),
        VOLUME_BYTES,
        0,
        0,
        0,
        0,
        0,
        0);
  }

  /** The zeros are written sequentially, and a sync into them costs one seek per disk. */
  @Test
  @Tag("slow")
  @Timeout(900)
  void sparesLowerTheSeeksOfFlushedWrites(@TempDir Path dir) throws Exception {
    try (HardDiskCase disks = new HardDiskCase(settings(dir), /* ssd= */ false)) {
      disks.awaitIdleDisks();
      Counters idle = disks.counters();
      assertTrue(idle.writtenBytes() / idle.seeks() > MIB, idle::toString);
      assertWithin(BOUNDS_WITH_SPARES, disks);
    }
  }

  /** Disks of 4 GiB have no spare segments, which is the worse case. */
  @Test
  @Tag("slow")
  void volumeJobsStayWithinTheirSeeksAndBytes(@TempDir Path dir) throws Exception {
    Settings settings = settings(dir);
    try (HardDiskCase disks = new HardDiskCase(settings, /* ssd= */ false, 4L << 30)) {
      assertWithin(BOUNDS, disks);
    }
    assertFalse(Files.exists(settings.dir()));
  }

  @Test
  @Tag("slow")
  @Timeout(900)
  void aRebuildOfFullSizeChunksSeeksRarely(@TempDir Path dir) throws Exception {
    try (HardDiskCase disks = new HardDiskCase(settings(dir), /* ssd= */ false, 4L << 30)) {
      disks.putFiles(4, 1536L * MIB);
      Result result = disks.rebuildIdle();
      assertTrue(result.figure("seeks/MiB") <= 1.5, result.text());
    }
  }

  /** The images are in memory, which a long benchmark would otherwise use up. */
  @Test
  @Tag("slow")
  void aTrimFreesTheMemoryOfDeletedFiles(@TempDir Path dir) throws Exception {
    assumeSupported();
    try (Testbed owner =
        new Testbed(dir.resolve("testbed")) {
          @Override
          Map<String, String> environment() {
            return Map.of();
          }
        }) {
      Leftovers.add(owner);
      ModelledDisk disk =
          ModelledDisk.attach(owner, owner.dir.resolve("disk"), 1L << 30, /* ext4= */ true);
      String writeAndDelete =
          "cd \"$0\" && head -c 64M /dev/urandom >file && sync -f . && rm file && sync -f .";
      owner.execute(List.of("bash", "-c", writeAndDelete, disk.point().toString()));
      long sectorsBefore = Libc.stat(disk.image()).blocks();
      long writtenBefore = disk.model().counters().writtenBytes();

      disk.trim(owner);

      long freed = 512 * (sectorsBefore - Libc.stat(disk.image()).blocks());
      assertTrue(freed >= 60 * MIB, () -> freed + " bytes were freed");
      assertTrue(disk.model().counters().writtenBytes() - writtenBefore < MIB);
    }
  }

  private static void assertWithin(List<Bound> bounds, HardDiskCase disks) throws Exception {
    List<Executable> checks = new ArrayList<>();
    for (Bound bound : bounds) {
      Result result =
          disks.run(bound.job(), "--io_size=" + bound.operations() * bound.job().blockBytes());
      System.out.println(result.text());
      double seeks = result.figure("seeks/op");
      double bytes = result.figure("read-B/B") + result.figure("written-B/B");
      checks.add(() -> assertTrue(seeks > 0 && seeks <= bound.seeks(), result.text()));
      checks.add(() -> assertTrue(bytes > 0.5 && bytes <= bound.bytes(), result.text()));
    }
    assertAll(checks);
  }

  @Test
  void aDiscardCostsAWriteOfZerosExceptDuringATrim(@TempDir Path dir) throws Exception {
    Path file = Files.write(dir.resolve("image"), new byte[] {1, 2, 3, 4});
    List<List<Long>> holes = new ArrayList<>();
    try (FileChannel image =
        FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      DiskModel disk = new DiskModel(image, (offset, length) -> holes.add(List.of(offset, length)));
      disk.discard(1, 2);
      assertArrayEquals(new byte[] {1, 0, 0, 4}, Files.readAllBytes(file));
      Counters charged = disk.counters();
      assertEquals(2, charged.writtenBytes());
      assertEquals(List.of(), holes);

      disk.setTrimming(true);
      disk.discard(MIB, 3L * MIB);
      assertEquals(List.of(List.of((long) MIB, 3L * MIB)), holes);
      assertEquals(charged, disk.counters());
    }
  }

  @Test
  void distantReadsAndFlushedRegionsCostASeekEach(@TempDir Path dir) throws Exception {
    Path file = Files.createFile(dir.resolve("image"));
    try (FileChannel image =
        FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      DiskModel disk = new DiskModel(image, (_, _) -> fail("Unexpected discard"));
      for (int offset : new int[] {0, 10 * MIB, 180, 10 * MIB + 180}) {
        disk.write(offset, ByteBuffer.allocate(180));
      }
      assertEquals(new Counters(0, 0, 720, 4_000), disk.counters());
      disk.flush();
      disk.flush();
      assertEquals(new Counters(2, 0, 720, 16_004_000), disk.counters());
      disk.read(0, ByteBuffer.allocate(180));
      disk.read(360, ByteBuffer.allocate(180));
      assertEquals(new Counters(3, 360, 720, 24_007_000), disk.counters());
    }
  }
}
