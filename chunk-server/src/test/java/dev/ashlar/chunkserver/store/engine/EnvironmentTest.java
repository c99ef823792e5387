package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.io.Mount;
import dev.ashlar.chunkserver.store.io.NoSpaceException;
import dev.ashlar.chunkserver.store.io.RealDiskIo;
import dev.ashlar.chunkserver.store.io.SegmentFile;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Disks under resource limits and on particular file systems. */
@Tag("extended")
class EnvironmentTest {
  @TempDir Path dir;

  @Test
  void mountIsTheDeepestThatContainsThePath() {
    String table =
        """
        1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
        2 1 0:40 / /my\\040disk rw - btrfs /dev/sdb rw
        3 1 0:41 / /z rw - zfs tank/a rw
        """;
    assertEquals(
        new Mount("/my disk", "btrfs", "0:40", "/"),
        Mount.find("/my disk/ashlar", MountEntry.parse(table)));
    assertEquals("/", Mount.find("/my disk2", MountEntry.parse(table)).point());
    assertEquals("tank", Mount.find("/z", MountEntry.parse(table)).pool());
  }

  @Test
  @Timeout(240)
  void fullBtrfsGivesDeletedSpaceBack() throws Exception {
    Path mount = mount("btrfs", "400M");
    int blockBytes = 300_000;
    try (DiskStore store = DiskStore.open(mount, DiskOptions.of(400 << 20))) {
      List<BlockKey> deleted = new ArrayList<>();
      int count = 0;
      try {
        for (; count < 2000; count++) {
          BlockKey key = new BlockKey(count, 1, 0);
          Bytes.put(store, key, Bytes.random(count, blockBytes));
          if (count % 2 == 1) {
            deleted.add(key);
          }
        }
      } catch (AshlarException full) {
        assertEquals(ErrorCode.NO_SPACE, full.code());
      }
      assertTrue(count > 300);
      Bytes.get(store.delete(deleted));
      Until.holds(() -> store.report().freeBytes() > 0.8 * deleted.size() * blockBytes);
      for (int i = 0; i < count; i += 2) {
        assertArrayEquals(Bytes.random(i, blockBytes), Bytes.read(store, new BlockKey(i, 1, 0)));
      }
    } finally {
      assertTrue(shell("umount mount"));
    }
  }

  @Test
  void aSegmentCanUseTheLastMebibytesOfItsFileSystem() throws Exception {
    Path mount = mount("ext4", "32M");
    try {
      assertTrue(
          shell(
              "fallocate -l 3M mount/spare; ! cat /dev/zero > mount/filler && rm mount/spare && sync -f mount"));
      try (RealDiskIo io = new RealDiskIo(mount);
          SegmentFile segment = io.create("segment")) {
        segment.write(0, ByteBuffer.wrap(Bytes.random(1, 2 << 20)));
        segment.sync();
        assertEquals(2 << 20, segment.size());
        assertThrows(
            NoSpaceException.class, () -> segment.write(2 << 20, ByteBuffer.allocate(4 << 20)));
      }
    } finally {
      assertTrue(shell("umount mount"));
    }
  }

  private Path mount(String type, String size) throws IOException, InterruptedException {
    Path mount = Files.createDirectory(dir.resolve("mount"));
    boolean mounted =
        shell(
            "truncate -s %s image && mkfs.%s -q image && mount -o loop,commit=1 image mount"
                .formatted(size, type));
    String needs = "needs root, loop devices and mkfs." + type;
    assertTrue(mounted || !"true".equals(System.getenv("CI")), needs);
    assumeTrue(mounted, needs);
    return mount;
  }

  private boolean shell(String command) throws IOException, InterruptedException {
    return new ProcessBuilder("sh", "-c", command)
            .directory(dir.toFile())
            .redirectErrorStream(true)
            .redirectOutput(dir.resolve("output").toFile())
            .start()
            .waitFor()
        == 0;
  }
}
