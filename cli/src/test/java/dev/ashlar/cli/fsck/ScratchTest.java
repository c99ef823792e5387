package dev.ashlar.cli.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests fsck's collections that spill to a temporary file. */
final class ScratchTest {
  @Test
  void sparseArraysAndSetsMatchTheirModelsWhenSpilled(@TempDir Path dir) throws IOException {
    Random random = new Random(1);
    Map<Long, Long> model = new HashMap<>();
    try (ScratchSpace scratch = new ScratchSpace(dir, 3)) {
      SparseArray array = new SparseArray(scratch);
      IdSet set = new IdSet(scratch);
      for (int i = 0; i < 6_400; i++) {
        long index = random.nextLong() >>> (63 - random.nextInt(1 + i / 100));
        long value = random.nextLong();
        assertEquals(model.getOrDefault(index, 0L), array.get(index));
        assertEquals(model.put(index, value) == null, set.add(index));
        array.set(index, value);
      }
      model.forEach((index, value) -> assertEquals(value, array.get(index)));
      model.keySet().forEach(index -> assertTrue(set.contains(index)));
      assertEquals(
          0, dir.toFile().list().length, "the scratch file must be unlinked while it is open");
    }
  }
}
