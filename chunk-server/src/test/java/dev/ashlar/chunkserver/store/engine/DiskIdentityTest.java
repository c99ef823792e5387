package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.testing.Fuzz;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A damaged identity file never yields a different disk id or cluster id. */
class DiskIdentityTest {
  private static final long CLUSTER = 5;

  @Test
  void anyDamageIsDetectedOrHarmless(@TempDir Path dir) throws IOException {
    long disk;
    try (DiskHome home = DiskHome.of(dir)) {
      home.adopt(CLUSTER);
      disk = home.disk();
    }
    Path file = dir.resolve("disk.identity");
    byte[] good = Files.readAllBytes(file);
    new Fuzz(256 << 10)
        .damage(
            good,
            bad -> {
              Files.write(file, bad);
              return same(dir, disk);
            },
            IOException.class);
    Files.write(file, good);
    assertTrue(same(dir, disk));
  }

  private static boolean same(Path dir, long disk) throws IOException {
    try (DiskHome home = DiskHome.of(dir)) {
      assertEquals(disk, home.disk());
      assertEquals(CLUSTER, home.cluster());
    }
    return true;
  }
}
