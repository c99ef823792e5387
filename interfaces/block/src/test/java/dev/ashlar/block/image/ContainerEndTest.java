package dev.ashlar.block.image;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import java.util.Random;
import org.junit.jupiter.api.Test;

class ContainerEndTest {
  /** A guest chooses these bytes, and must not be able to break the export of its disk. */
  @Test
  void arbitraryTablesAreReadWithoutAFailure() {
    Random random = new Random(1);
    for (int round = 0; round < 300; round++) {
      byte[] bytes = new byte[1 + random.nextInt(300_000)];
      int density = 1 + random.nextInt(6);
      for (int i = 0; i < bytes.length; i++) {
        bytes[i] = (byte) (random.nextInt(density) == 0 ? random.nextInt() : 0);
      }
      var image =
          new ImageBytes(
              bytes.length,
              (offset, target) -> target.put(bytes, (int) offset, target.remaining()));
      for (ImageFormat format : ImageFormat.values()) {
        if (format.kind == ImageFormat.Kind.CONTAINER) {
          var _ =
              assertDoesNotThrow(
                  () -> ContainerEnd.isFollowedByMore(format, image), format + " " + round);
        }
      }
    }
  }
}
