package dev.ashlar.chunkserver.store.io;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.chunkserver.store.engine.Bytes;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.chunkserver.store.engine.Until;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.chunkserver.store.log.SegmentScanner;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.RealWorld;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SpareSegmentsTest {
  private static final int SEGMENT = 2 << 20;
  private static final long ALL_SPARES = (long) SpareSegments.COUNT * SEGMENT;

  @TempDir Path dir;

  private static long bytes(Path dir) {
    return Stream.of(dir.toFile().listFiles()).mapToLong(File::length).sum();
  }

  private RealDiskIo prepared() throws IOException {
    RealDiskIo io = new RealDiskIo(dir, true);
    while (io.prepareFiles(SEGMENT)) {}
    assertEquals(ALL_SPARES, bytes(dir));
    return io;
  }

  @Test
  void newSegmentOverwritesASpareAndLosesItsZerosWhenItEnds() throws IOException {
    try (RealDiskIo io = prepared();
        SegmentFile file = io.create(SegmentName.of(1))) {
      assertEquals(List.of(SegmentName.of(1)), io.list());
      file.write(0, ByteBuffer.allocate(1 << 20));
      file.sync();
      assertEquals(SEGMENT, file.size());
      assertEquals(1 << 20, (double) file.allocated(), 8192);

      file.endWriting();
      assertEquals(1 << 20, file.size());
      assertTrue(io.prepareFiles(SEGMENT), "The spare is replaced");
    }
  }

  @Test
  void idleDiskPreparesSparesAndRecoversFromACrashInOne() throws IOException {
    DiskOptions options = DiskOptions.DEFAULTS.withSegment(SEGMENT);
    Path disk = dir.resolve("disk");
    Path crashed = dir.resolve("crashed");
    List<BlockKey> keys = new ArrayList<>();
    try (DiskStore store =
        DiskStore.open(
            DiskDirectory.open(disk, log -> new RealDiskIo(log, true)),
            options,
            RealWorld.INSTANCE)) {
      Until.holds(() -> bytes(disk.resolve("log")) == ALL_SPARES);
      for (int chunk = 1; chunk <= 5; chunk++) {
        keys.add(new BlockKey(chunk, 1, 0));
        Bytes.put(store, keys.getLast(), Bytes.random(chunk, 600_000));
      }
      assertEquals(SEGMENT, Files.size(disk.resolve("log").resolve(SegmentName.of(2))));
      Files.createDirectories(crashed.resolve("log"));
      for (String file :
          List.of("disk.identity", "log/" + SegmentName.of(1), "log/" + SegmentName.of(2))) {
        Files.copy(disk.resolve(file), crashed.resolve(file));
      }
    }
    // A spare that had just got its name.
    Files.write(crashed.resolve("log").resolve(SegmentName.of(3)), new byte[SEGMENT]);
    try (DiskStore store = DiskStore.open(crashed, options)) {
      assertEquals(5, store.report().blocks());
      assertEquals(List.of(), store.verify(keys));
      assertEquals(
          2 * 600_000,
          (double) Files.size(crashed.resolve("log").resolve(SegmentName.of(2))),
          20_000);
    }
  }

  @Test
  void logEndsAtAGapThatACrashLeftInASpare() throws IOException {
    DiskOptions options = DiskOptions.DEFAULTS.withSegment(SEGMENT);
    Path segment = dir.resolve("log").resolve(SegmentName.of(1));
    byte[] block = Bytes.random(1, (1 << 20) + 100_000);
    try (DiskStore store = DiskStore.open(dir.resolve("other"), options)) {
      Bytes.put(store, new BlockKey(1, 1, 0), new byte[1]);
      Bytes.put(store, new BlockKey(2, 1, 0), block);
    }
    // The disk's cache has stored the second write of the large block, but not its first.
    byte[] log =
        Arrays.copyOf(
            Files.readAllBytes(dir.resolve("other").resolve(dir.relativize(segment))), SEGMENT);
    String tail = new String(block, block.length - 32, 32, ISO_8859_1);
    int end = new String(log, ISO_8859_1).indexOf(tail) + 32;
    Arrays.fill(log, 500, 1 << 19, (byte) 0);
    Arrays.fill(log, end, SEGMENT, (byte) 0);
    Files.createDirectory(segment.getParent());
    Files.write(segment, log);
    Files.move(dir.resolve("other/disk.identity"), dir.resolve("disk.identity"));

    DiskStore.open(dir, options).close();
    assertTrue(Files.size(segment) <= 500, Files.size(segment) + " bytes are left");
  }

  /** Recovery takes zeros at the end of an earlier segment for damage. */
  @Test
  void bufferedSegmentKeepsNoZeros() throws IOException {
    try (RealDiskIo io = prepared()) {
      io.fileSystem().notDirect();
      try (SegmentFile file = io.create(SegmentName.of(1))) {
        file.write(0, ByteBuffer.allocate(64));
        assertEquals(64, file.size());
      }
    }
  }

  @Test
  void sparesResumeAfterAnIoError() throws IOException {
    SpareSegments spares = new SpareSegments(dir.resolve("log"));
    assertFalse(spares.step(SEGMENT, Long.MAX_VALUE, true), "The directory is missing");
    Files.createDirectory(dir.resolve("log"));
    for (int i = 0; i < 1_000; i++) {
      var _ = spares.step(SEGMENT, Long.MAX_VALUE, true);
    }
    assertEquals(ALL_SPARES, bytes(dir.resolve("log")));
  }

  @Test
  void recoveryScansTheZerosOfASpareInLargeReads() throws IOException {
    AtomicInteger reads = new AtomicInteger();
    try (RealDiskIo io = prepared();
        SegmentFile file = io.create(SegmentName.of(1))) {
      InvocationHandler counting =
          (_, method, arguments) -> {
            reads.incrementAndGet();
            return method.invoke(file, arguments);
          };
      SegmentFile counted =
          (SegmentFile)
              Proxy.newProxyInstance(
                  getClass().getClassLoader(), new Class<?>[] {SegmentFile.class}, counting);
      assertNull(new SegmentScanner(counted, 1, 1, 0, SEGMENT, 0).next());
    }
    assertTrue(reads.get() < SEGMENT / (16 << 10), reads + " reads");
  }

  @Test
  void sparesNeedAHardDiskAndAmpleSpace() throws IOException {
    try (RealDiskIo ssd = new RealDiskIo(dir, false)) {
      assertFalse(ssd.prepareFiles(SEGMENT));
    }
    SpareSegments spares = new SpareSegments(dir);
    assertFalse(spares.step(SEGMENT, 7 * ALL_SPARES, true));
    assertEquals(0, bytes(dir));

    prepared().close();
    assertFalse(spares.step(SEGMENT, 5 * ALL_SPARES, true));
    assertEquals(ALL_SPARES, bytes(dir));
    assertFalse(spares.step(SEGMENT, 3 * ALL_SPARES, true));
    assertEquals(0, bytes(dir));
  }
}
