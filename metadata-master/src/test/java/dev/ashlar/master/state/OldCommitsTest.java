package dev.ashlar.master.state;

import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Replays random valid and invalid commits of all five commands, with the results of release 0.5.0.
 * Each log starts at level 1 and is upgraded on the way.
 */
final class OldCommitsTest {
  private static final int BUDGET = 16;

  @ParameterizedTest
  @ValueSource(ints = {3, 5})
  void oldCommitsGiveTheirOldRowsAndRefusals(int level) throws Exception {
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay(level + "-commit", new MetadataState(BUDGET), txn);
    }
  }
}
