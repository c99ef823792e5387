package dev.ashlar.chunkserver.store.directory;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.chunkserver.store.io.RealDiskIo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class StampFileTest {
  @Test
  void stampOfTheSameLengthNeedsNoNewFile(@TempDir Path dir) throws IOException {
    Path file = dir.resolve("masters.stamp");
    try (DiskDirectory disk = DiskDirectory.open(dir, RealDiskIo::new)) {
      disk.writeStamp(new byte[] {1, 2});
      Object inode = Files.getAttribute(file, "unix:ino");
      disk.writeStamp(new byte[] {3, 4});
      assertEquals(inode, Files.getAttribute(file, "unix:ino"));
      assertArrayEquals(new byte[] {3, 4}, disk.readStamp());

      disk.writeStamp(new byte[] {5});
      assertArrayEquals(new byte[] {5}, disk.readStamp());
    }
  }
}
