package dev.ashlar.chunkserver.store.index;

import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.lmdb.LmdbFile;
import org.junit.jupiter.api.Test;

class IndexCheckTest {
  /** An empty key once kept a disk from opening (DiskSweepTest, seed 20447738385707). */
  @Test
  void emptyKeyIsDamage() {
    assertThrows(
        LmdbFile.Damaged.class,
        () -> new IndexCheck().entry(LmdbStore.TABLE, new byte[0], new byte[0]));
  }
}
