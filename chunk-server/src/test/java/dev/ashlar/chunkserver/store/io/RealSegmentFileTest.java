package dev.ashlar.chunkserver.store.io;

import static dev.ashlar.chunkserver.store.engine.Bytes.direct;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Appending to a real file, with direct I/O if the file system supports it. */
class RealSegmentFileTest {
  private static final String NAME = SegmentName.of(1);

  @TempDir Path dir;
  private RealDiskIo io;

  @BeforeEach
  void open() throws IOException {
    io = new RealDiskIo(dir);
  }

  private static byte[] read(SegmentFile file, int length) throws IOException {
    ByteBuffer into = ByteBuffer.allocate(length);
    assertEquals(length, file.read(into, 0));
    return into.array();
  }

  private static byte[] random(Random random, int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    return bytes;
  }

  @Test
  void smallUnalignedEndIsReadWithoutThePageCache() throws IOException {
    byte[] content = random(Seed.random(), DirectAppender.UNCOPIED_BYTES + 50_000);
    try (SegmentFile file = io.create(NAME)) {
      file.write(0, ByteBuffer.wrap(content));
      file.sync();
      file.endWriting();
      ByteBuffer into =
          ByteBuffer.allocateDirect(2 * content.length).alignedSlice(DirectAppender.PAGE);
      assumeTrue(
          file.readUncached(into.limit(DirectAppender.UNCOPIED_BYTES), 0),
          "The file system has no direct I/O");
      assertTrue(file.readUncached(into.limit(into.position() + 49_900), content.length - 49_900));
      assertEquals(
          ByteBuffer.wrap(content, content.length - 49_900, 49_900),
          into.slice(DirectAppender.UNCOPIED_BYTES, 49_900));
      assertFalse(file.readUncached(into.clear().limit(101), content.length - 100));
    }
  }

  /** Random appends, syncs, truncations and reopenings, compared with a byte array. */
  @Test
  void syncedContentEqualsAppendedContent() throws IOException {
    long seed = Seed.value();
    Random random = new Random(seed);
    byte[] model = new byte[32 << 20];
    int length = 0;
    Files.deleteIfExists(dir.resolve(NAME));
    SegmentFile file = io.create(NAME);
    for (int step = 0; step < 400 && length < 12 << 20; step++) {
      switch (random.nextInt(10)) {
        case 0, 1, 2 -> {
          file.sync();
          assertTrue(file.size() >= length);
          assertArrayEquals(Arrays.copyOf(model, length), read(file, length));
        }
        case 3 -> {
          file.sync();
          file.endWriting();
          assertEquals(length, file.size(), "Nothing of the padding stays");
          if (random.nextBoolean()) {
            file.close();
            file = io.open(NAME);
          }
        }
        case 4 -> {
          length -= random.nextInt(Math.min(length, 10_000) + 1);
          file.truncate(length);
        }
        default -> {
          byte[] a = random(random, 1 + random.nextInt(random.nextBoolean() ? 100 : 70_000));
          byte[] b = random(random, random.nextInt(5_000));
          if (random.nextInt(4) == 0) { // large, and mostly page-aligned
            int toPage = Math.floorMod(-length, DirectAppender.PAGE);
            a = random(random, random.nextInt(4) == 0 ? a.length : toPage);
            b = random(random, DirectAppender.UNCOPIED_BYTES + random.nextInt(2) * b.length);
          }
          System.arraycopy(a, 0, model, length, a.length);
          System.arraycopy(b, 0, model, length + a.length, b.length);
          file.write(length, direct(a), direct(b));
          length += a.length + b.length;
        }
      }
    }
    file.sync();
    file.close();
    assertEquals(length, Files.size(dir.resolve(NAME)));
    assertArrayEquals(Arrays.copyOf(model, length), Files.readAllBytes(dir.resolve(NAME)));
  }

  @Test
  void crashLeavesAtMostOneZeroPageAfterSyncedData() throws IOException {
    byte[] bytes = random(new Random(1), 5_000);
    SegmentFile file = io.create(NAME);
    file.write(0, direct(bytes));
    file.sync();
    byte[] now = Files.readAllBytes(dir.resolve(NAME));
    assertArrayEquals(bytes, Arrays.copyOf(now, bytes.length));
    assertTrue(now.length - bytes.length < 4096);
    assertArrayEquals(
        new byte[now.length - bytes.length], Arrays.copyOfRange(now, bytes.length, now.length));
    file.close();
  }

  /** A sync that does not change the file's size or extents needs no commit of its metadata. */
  @Test
  void frequentSmallSyncsRarelyGrowTheFile() throws IOException {
    try (SegmentFile file = io.create(NAME)) {
      Set<Long> sizes = new HashSet<>();
      for (int i = 0; i < 200; i++) {
        file.write(i * 8192L, direct(new byte[8192]));
        file.sync();
        sizes.add(file.size());
      }
      assumeTrue(
          io.fileSystem().direct() && io.fileSystem().overwritesInPlace(),
          "needs overwrites in place");
      assertTrue(sizes.size() <= 20, "It had " + sizes.size() + " sizes");
      assertTrue(Math.abs(file.allocated() - 200 * 8192) < 64 << 10, "The zeros count as used");
    }
    assertEquals(200 * 8192, Files.size(dir.resolve(NAME)));
  }

  @Test
  void largeSyncsWriteNoZeros() throws IOException {
    try (SegmentFile file = io.create(NAME)) {
      ByteBuffer bytes = direct(new byte[3 << 20]);
      for (long end = 0; end < 16 << 20; ) {
        file.write(end, bytes.clear());
        file.sync();
        end += bytes.capacity();
        assertEquals(end, file.size());
      }
    }
  }

  @Test
  void preallocatedSpaceIsReleased() throws IOException {
    SegmentFile file = io.create(NAME);
    file.write(0, direct(new byte[8192]));
    file.sync();
    file.endWriting();
    assertTrue(file.allocated() < 1 << 20, "It takes " + file.allocated());
    file.close();
  }

  /** A restarted server appends to a segment in which holes were punched earlier. */
  @Test
  void freedSpaceStaysFreeWhenAppendingResumes() throws IOException {
    SegmentFile file = io.create(NAME);
    file.write(0, direct(new byte[2 << 20]));
    file.sync();
    file.punch(0, 1 << 20);
    file.close();
    SegmentFile again = io.open(NAME);
    again.write(2 << 20, direct(new byte[100]));
    again.sync();
    assertTrue(again.allocated() < 3 << 19, "It takes " + again.allocated());
    again.close();
  }

  /** A truncation that removed only the last record's padding is harmless. */
  @Test
  void aFileThatLostItsPaddingIsContinued() throws IOException {
    byte[] bytes = random(new Random(3), 104);
    SegmentFile file = io.create(NAME);
    file.write(0, direct(Arrays.copyOf(bytes, 99)));
    file.sync();
    file.close();
    SegmentFile again = io.open(NAME);
    again.write(104, direct(bytes));
    again.sync();
    again.close();
    byte[] all = Files.readAllBytes(dir.resolve(NAME));
    assertArrayEquals(Arrays.copyOf(Arrays.copyOf(bytes, 99), 104), Arrays.copyOf(all, 104));
    assertArrayEquals(bytes, Arrays.copyOfRange(all, 104, 208));
  }

  /** A kill loses any bytes that are only in the process's memory. */
  @Test
  void flushedBytesAreInTheFileWithoutASync() throws IOException {
    byte[] bytes = random(new Random(2), 100);
    SegmentFile file = io.create(NAME);
    file.write(0, direct(bytes));
    file.flush();
    assertArrayEquals(bytes, Arrays.copyOf(Files.readAllBytes(dir.resolve(NAME)), bytes.length));
    file.close();
  }

  /** Tries up to 100 times, because the kernel may evict cached pages at any time. */
  @Test
  @EnabledOnOs(OS.LINUX)
  void cachedPagesAreReadWithoutBlocking() throws IOException {
    byte[] bytes = random(new Random(5), 20_000);
    Files.write(dir.resolve(NAME), bytes);
    SegmentFile file = io.open(NAME);
    ByteBuffer into = ByteBuffer.allocateDirect(10_000);
    assertFalse(file.readCached(into, 100), "Nobody has read it yet");
    var _ = file.channel();
    boolean found = false;
    for (int i = 0; i < 100 && !found; i++) {
      assertArrayEquals(bytes, read(file, bytes.length));
      found = file.readCached(into, 100);
    }
    assertTrue(found);
    byte[] got = new byte[into.flip().remaining()];
    into.get(got);
    assertArrayEquals(Arrays.copyOfRange(bytes, 100, 10_100), got);
    assertFalse(file.readCached(into.clear(), 19_000), "The file ends before");
    assertEquals(0, into.position());
    file.release();
    file.close();
    assertFalse(file.readCached(into, 100), "Its descriptor may be another file's");
    assertEquals(List.of(), openSegmentNames());
  }

  /** Returns the name of each segment file that is open, once per descriptor. */
  private List<String> openSegmentNames() throws IOException {
    List<String> names = new ArrayList<>();
    try (DirectoryStream<Path> all = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
      for (Path each : all) {
        try {
          Path file = Files.readSymbolicLink(each);
          if (file.startsWith(dir.toRealPath()) && file.toString().endsWith(".seg")) {
            names.add(file.getFileName().toString());
          }
        } catch (NoSuchFileException e) {
          // Closed meanwhile.
        }
      }
    }
    return names;
  }

  /** A scrub reads a whole disk, which may have more segments than the open-file limit. */
  @Test
  @EnabledOnOs(OS.LINUX)
  void readingManyFilesKeepsFewOpen() throws IOException {
    byte[] bytes = random(new Random(4), 100);
    List<SegmentFile> files = new ArrayList<>();
    for (int i = 1; i <= SegmentFileSystem.OPEN_READERS * 2; i++) {
      Files.write(dir.resolve(SegmentName.of(i)), bytes);
      files.add(io.open(SegmentName.of(i)));
    }
    FileChannel sending = files.getFirst().channel();
    for (int round = 0; round < 2; round++) {
      for (SegmentFile file : files) {
        assertArrayEquals(bytes, read(file, bytes.length));
      }
      assertEquals(
          SegmentFileSystem.OPEN_READERS + 2,
          openSegmentNames().size(),
          "What is sent from is open twice");
    }
    assertTrue(sending.isOpen(), "A reply that is being sent needs its file");
    files.getFirst().release();
    assertEquals(SegmentFileSystem.OPEN_READERS + 1, openSegmentNames().size());
    assertTrue(sending.isOpen(), "It was used last");
    for (SegmentFile file : files) {
      file.close();
    }
    assertEquals(List.of(), openSegmentNames());
  }
}
