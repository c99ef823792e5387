package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.ProgressListener;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Clones, truncations and relocations of files with far more extents than one Raft entry can
 * change.
 */
@Tag("extended")
class LargeChangesTest {
  private static final int UNIT = 64;
  private static final int EXTENTS = 32_768;
  private static final long SIZE = (long) UNIT * EXTENTS;

  @TempDir Path dir;
  private final byte[] unit = FixtureFiles.bytes(1, UNIT);
  private InProcessCluster cluster;
  private AshlarFileSystem fs;
  private PosixFileSystem posix;
  private long inode;

  @BeforeEach
  void createFileByDoubling() throws IOException {
    cluster = new InProcessCluster(dir, 3, 3);
    cluster.start();
    fs = cluster.connect();
    posix = new PosixFileSystem(fs);
    try (OpenFile file = create("f")) {
      inode = file.inode();
      file.write(0, ByteBuffer.wrap(unit));
      for (long size = UNIT; size < SIZE; size *= 2) {
        assertEquals(size, file.cloneFrom(file, 0, size, size));
      }
    }
  }

  @AfterEach
  void stop() throws IOException {
    try (var _ = cluster;
        var _ = fs) {
      posix.close();
    }
  }

  private OpenFile create(String name) throws IOException {
    return posix.create(Attr.ROOT, name, 0644, new Owner(0, 0), true);
  }

  private long extents(long file) throws IOException {
    return fs.internal().usage(file).usage().extents();
  }

  private void assertUnitAt(long file, long offset) throws IOException {
    try (FileReader reader = fs.reader(file)) {
      ByteBuffer bytes = ByteBuffer.allocate(UNIT);
      reader.read(offset, bytes);
      assertArrayEquals(unit, bytes.array());
    }
  }

  @Test
  void truncationDoesNotBlockOtherCommandsAndSurvivesFailover() throws Exception {
    try (ExecutorService thread = Executors.newSingleThreadExecutor();
        FileReader before = fs.reader(inode)) {
      Future<Attr> truncated = thread.submit(() -> posix.truncate(inode, UNIT));
      long[] seen = {EXTENTS};
      for (int i = 0; seen[0] == EXTENTS; i++) {
        fs.mkdirs("/d" + i, 0755);
        ExtentReply.FileUsage now = fs.internal().usage(inode);
        seen[0] = now.usage().extents();
        assertEquals(SIZE, now.attr().size(), "no command ran between two steps");
      }
      cluster.stopMaster(cluster.leader());
      assertEquals(UNIT, truncated.get(2, TimeUnit.MINUTES).size());
      assertEquals(1, extents(inode));
      ByteBuffer last = ByteBuffer.allocate(UNIT);
      before.read(SIZE - UNIT, last);
      assertArrayEquals(unit, last.array());
    }
  }

  @Test
  @Tag("slow")
  void compactorLeavesRepeatedBytesAloneButReencodingMovesThem() throws IOException {
    assertEquals(0, new Compactor(fs).round(() -> true));
    fs.reencode(inode, "mirror-2", ProgressListener.NONE);
    assertEquals(0, fs.internal().usage(inode).usage().foreignBytes());
    assertUnitAt(inode, SIZE - UNIT);
  }

  @Test
  @Tag("slow")
  void copyContinuesAfterShortCounts() throws IOException {
    try (OpenFile source = posix.open(inode, OpenMode.READ);
        OpenFile copy = create("copy")) {
      long done = copy.clonePrefixFrom(source, 0, 0, SIZE);
      assertTrue(done > 0 && done < SIZE);
      while (done < SIZE) {
        done += copy.clonePrefixFrom(source, done, done, SIZE - done);
      }
      assertEquals(0, copy.clonePrefixFrom(source, done, done, SIZE));
      assertEquals(EXTENTS, extents(copy.inode()));
      assertUnitAt(copy.inode(), SIZE - UNIT);
    }
  }
}
