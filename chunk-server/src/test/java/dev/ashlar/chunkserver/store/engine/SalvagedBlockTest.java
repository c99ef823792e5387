package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SalvagedBlockTest {
  private static final BlockKey KEY = new BlockKey(1, 1, 0);

  @TempDir Path dir;

  @Test
  void survivesAKillRightAfterItsAcknowledgement() throws IOException {
    byte[] bytes = Bytes.random(1, 4 * BlockLayout.SLICE_BYTES);
    int[] crcs = Checksums.slices(ByteBuffer.wrap(bytes));
    bytes[0]++;
    bytes[bytes.length - 1]++;
    try (DiskStore store = DiskStore.open(dir.resolve("live"), DiskOptions.DEFAULTS)) {
      var write = new BlockWrite(KEY, 1, 0, 0, 0, 0, crcs, false, true);
      store.writeAndSeal(write, Bytes.direct(bytes)).join();
      copy(dir.resolve("live"), dir.resolve("killed"));
    }
    try (DiskStore store = DiskStore.open(dir.resolve("killed"), DiskOptions.DEFAULTS)) {
      assertArrayEquals(crcs, store.stat(KEY).crcs());
      assertEquals(2, store.verify(List.of(KEY)).getFirst().wrongSlices());
    }
  }

  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file : files.toList()) {
        try {
          Files.copy(file, to.resolve(from.relativize(file)));
        } catch (NoSuchFileException _) {
          // The store has renamed a spare segment meanwhile.
        }
      }
    }
  }
}
