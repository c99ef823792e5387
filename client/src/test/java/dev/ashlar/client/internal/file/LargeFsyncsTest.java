package dev.ashlar.client.internal.file;

import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class LargeFsyncsTest {
  /** How many of 1,000 fsyncs go to journals, which end after 64 records. */
  private static int journaled(long commitMs, long appendMs) {
    LargeFsyncs fsyncs = new LargeFsyncs();
    int records = 0;
    for (int i = 0; i < 1_000; i++) {
      if (!fsyncs.prefersJournal()) {
        fsyncs.committed(commitMs * 1_000_000);
        continue;
      }
      boolean stalls = i % 500 >= 495;
      fsyncs.appended((stalls ? 800 : appendMs) * 1_000_000);
      if (++records % 64 == 0) {
        fsyncs.journalEnded();
      }
    }
    return records;
  }

  @Test
  void hardDisksBehindAFastNetworkUseTheJournalDespiteStalls() {
    assertTrue(journaled(15, 4) > 950);
  }

  @Test
  void aSlowNetworkAvoidsTheJournal() {
    assertTrue(journaled(26, 28) < 50);
  }

  @Test
  void fastDisksAvoidTheJournal() {
    assertTrue(journaled(4, 4) < 50);
  }
}
